// The waits of one defragmentation. The first that lasts too long is its obstacle. Later steps then skip their waits, and
// still free what they can.

import { errors, messageOf, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Runtime } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';
import { within } from '../../runtime/within.js';

export class Obstacles {
  /** Completes the sentence of `errors.notErased`. Undefined while nothing has been in the way. */
  cause: string | undefined;
  readonly waitMs: number;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #stopped: AbortSignal;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, waitMs: number, stopped: AbortSignal) {
    this.#runtime = runtime;
    this.waitMs = waitMs;
    this.#stopped = stopped;
  }

  add(cause: string): void {
    this.cause ??= cause;
  }

  /** Waits until `isGone`. Rejects if the node stops. */
  async waitOut(
    cause: string,
    isGone: () => boolean | Promise<boolean>,
    everyMs: number = limits.defragmentCheckMs,
  ): Promise<void> {
    const { clock, timers } = this.#runtime;
    let deadlineMs: number | undefined;
    while (this.cause === undefined && !(await isGone())) {
      if (this.#stopped.aborted) throw errors.stopped();
      deadlineMs ??= clock.monotonicMs() + this.waitMs;
      if (clock.monotonicMs() >= deadlineMs) this.add(cause);
      else await sleep(timers, everyMs);
    }
  }

  /** Runs a request to a group's leader. Its refusal or timeout is an obstacle. */
  async ask(group: number, request: () => Promise<unknown>): Promise<void> {
    if (this.cause !== undefined) return;
    try {
      await within(request(), this.waitMs, this.#runtime.timers);
    } catch (error) {
      if (!(error instanceof RpcError) || errors.stopped.is(error)) throw error;
      this.add(`it cannot catch up with the leader of group ${group} (${messageOf(error)})`);
    }
  }
}
