// Orders the overlapping calls of one object.

import { type WaitLimits, waitForShared } from './cancellation.js';
import type { ClientEnvironment } from './environment.js';

/** Returns a function that gives each request of a call the rest of the call's timeout. */
export function sharingTimeout(environment: ClientEnvironment, options: WaitLimits): () => WaitLimits {
  if (options.timeoutMs === undefined) return () => options;
  const deadlineMs = environment.nowMs() + options.timeoutMs;
  return () => ({ ...options, timeoutMs: deadlineMs - environment.nowMs() });
}

/** Runs actions one at a time, in the order of the calls. */
export class Serial {
  readonly #environment: ClientEnvironment;
  readonly #timeoutText: string;
  /** Resolves when all calls so far have ended. */
  #ended: Promise<unknown> | undefined;
  #calls = 0;

  constructor(environment: ClientEnvironment, timeoutText = 'an earlier call is still in progress') {
    this.#environment = environment;
    this.#timeoutText = timeoutText;
  }

  get isIdle(): boolean {
    return this.#calls === 0;
  }

  /** `options` limit the wait for earlier calls. If they end it, `action` does not run. */
  run<T>(options: WaitLimits, action: () => Promise<T>): Promise<T> {
    const earlier = this.#calls++ === 0 ? undefined : this.#ended;
    const inOrder = async (): Promise<T> => {
      try {
        if (earlier !== undefined) await waitForShared(this.#environment, earlier, options, this.#timeoutText);
        return await action();
      } finally {
        this.#calls--;
      }
    };
    const result = inOrder();
    this.#ended = Promise.allSettled([earlier, result]).then(() => {});
    return result;
  }
}
