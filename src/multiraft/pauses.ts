// Keeps a member that was paused from applying an old attempt of a write (rule G6 of docs/design/rules.md). The attempt
// has waited in a socket while its retry succeeded elsewhere, and the idempotency record of that may have expired.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { Clock } from '../runtime/ports.js';

export class Pauses {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When the next tick is due at the latest. */
  #dueAtMs = Number.POSITIVE_INFINITY;
  /** Counted in ticks, so that a long backlog, which makes them late, extends it. */
  #drainMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The process has run for `ranMs` since the last tick, and the next one is due within `nextMs`. */
  tick(ranMs: number, nextMs: number): void {
    this.#drainMs = this.#isOverdue ? limits.pauseDrainMs : Math.max(0, this.#drainMs - ranMs);
    this.#dueAtMs = this.#clock.monotonicMs() + nextMs;
  }

  /** A process that resumes may read its sockets before its timers fire. */
  get #isOverdue(): boolean {
    return this.#clock.monotonicMs() - this.#dueAtMs > limits.pauseMsMax;
  }

  /** Throws RpcError if a write that arrives now may have been sent long ago. */
  checkArrival(): void {
    if (this.#drainMs > 0 || this.#isOverdue) throw errors.memberResumed();
  }
}
