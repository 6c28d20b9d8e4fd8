// Lowers the concurrency of a worker that has lost a session to a blocked event loop. Turns (turns.ts) separate only the
// starts of handlers. What they do after an `await` of I/O or a timer can meet in one tick, and would do so in every session.

import { workerErrors } from '../../../errors/worker.js';
import { unlessAborted, whenAborted, withEither } from '../../base/cancellation.js';
import type { ClientEnvironment, ClientTimer } from '../../base/environment.js';
import type { Session } from '../../lease/session.js';

/** A session survives ticks of up to this part of its TTL. A longer one counts as a block. */
const BLOCK_OF_TTL = 0.3;
const CHECK_OF_TTL = 0.1;
const DIVISOR = 4;
/** The limit doubles after this long without a block. */
const CALM_MS = 60_000;

export class Throttle {
  readonly #environment: ClientEnvironment;
  readonly #concurrency: number;
  readonly #report: (error: unknown) => void;
  /** Invariant: from 1 to `#concurrency`. It falls only when a session ends, so no running loop is above it. */
  #limit: number;
  /** Wakes the latest loop that has waited with each index. */
  readonly #waiting = new Map<number, () => void>();

  constructor(environment: ClientEnvironment, concurrency: number, report: (error: unknown) => void) {
    this.#environment = environment;
    this.#concurrency = concurrency;
    this.#report = report;
    this.#limit = concurrency;
  }

  /** Measures how late a timer fires, until `session` ends. If `closing` has aborted by then, the end is no loss. */
  observe(session: Session, closing: AbortSignal): void {
    if (this.#concurrency === 1 || session.signal.aborted) return;
    const environment = this.#environment;
    const ttlMs = session.ttlSeconds * 1_000;
    let checkedMs = environment.nowMs();
    let calmSinceMs = checkedMs;
    let blockedMs = Number.NEGATIVE_INFINITY;
    let timer: ClientTimer;
    const measure = (): void => {
      const nowMs = environment.nowMs();
      if (nowMs - checkedMs > ttlMs * (CHECK_OF_TTL + BLOCK_OF_TTL)) {
        blockedMs = nowMs;
        calmSinceMs = nowMs;
      }
      checkedMs = nowMs;
    };
    const check = (): void => {
      measure();
      if (checkedMs - calmSinceMs >= CALM_MS) {
        calmSinceMs = checkedMs;
        this.#raise();
      }
      timer = environment.after(ttlMs * CHECK_OF_TTL, check);
    };
    check();
    whenAborted(session.signal, () => {
      timer.cancel();
      measure();
      if (!closing.aborted && checkedMs - blockedMs < ttlMs) this.#lower();
    });
  }

  #lower(): void {
    if (this.#limit === 1) return;
    this.#limit = Math.ceil(this.#limit / DIVISOR);
    this.#report(workerErrors.throttled(this.#limit));
  }

  #raise(): void {
    this.#limit = Math.min(this.#concurrency, 2 * this.#limit);
    for (const [index, wake] of this.#waiting) if (index < this.#limit) wake();
  }

  /** Calls `loop` once the limit is above `index`, or `session` has ended, or `stop` has aborted. */
  async admit(
    index: number,
    session: Session,
    stop: AbortSignal | undefined,
    loop: () => Promise<void>,
  ): Promise<void> {
    if (index >= this.#limit) {
      const admitted = new Promise<void>((wake) => this.#waiting.set(index, wake));
      await withEither(stop, session.signal, (signal) => unlessAborted(admitted, signal)).catch(() => {});
    }
    return loop();
  }
}
