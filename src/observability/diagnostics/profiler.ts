// CPU profiles on demand.

import { errors } from '../../errors.js';
import type { Logger, ProcessInspector, Timers } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';

const DURATION_MS_DEFAULT = 10_000;
export const PROFILE_MS_MAX = 60_000;

export class Profiler {
  readonly #inspector: ProcessInspector | undefined;
  readonly #timers: Timers;
  readonly #logger: Logger;
  /** Ends the running profile early. Invariant: defined while the inspector is in use, which one profile at a time may. */
  #stop: (() => void) | undefined;

  constructor(inspector: ProcessInspector | undefined, { timers, logger }: { timers: Timers; logger: Logger }) {
    this.#inspector = inspector;
    this.#timers = timers;
    this.#logger = logger;
  }

  /** `onCancel` registers a function that stops the profile. */
  async profile(requestedMs: number, onCancel: (stop: () => void) => void): Promise<Uint8Array> {
    if (requestedMs > PROFILE_MS_MAX) throw errors.profileTooLong(PROFILE_MS_MAX);
    if (this.#inspector === undefined) throw errors.profileUnsupported();
    if (this.#stop !== undefined) throw errors.profileRunning();
    const durationMs = requestedMs || DURATION_MS_DEFAULT;
    const cancel = new AbortController();
    const stop = (): void => cancel.abort();
    this.#stop = stop;
    onCancel(stop);
    this.#logger.info({ durationMs }, 'recording a CPU profile');
    try {
      return await this.#inspector.profileCpu(sleep(this.#timers, durationMs, cancel.signal));
    } finally {
      stop();
      this.#stop = undefined;
    }
  }

  close(): void {
    this.#stop?.();
  }
}
