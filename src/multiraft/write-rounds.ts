// Where a leader has little time to spare, writes of clients go in rounds: those of all partitions of a node together, to their
// leaders and to the sequencer. A write over several partitions passes up to eight messages, and each member that is quick enough
// to hand on what comes at once makes them many and small. Waiting here takes the place of waiting for a leader that reads those.

import { limits } from '../limits.js';
import type { Runtime, Timer } from '../runtime/ports.js';

/** Up to the first nothing waits. From the second on rounds are as long as they get. */
const [BUSY_MIN, BUSY_FULL] = [0.5, 0.8];
/**
 * Rounds save time, and while one leader stands still the others have some: that is no reason to make messages small again. So for a
 * while after the second was reached, everybody counts as so much busier.
 */
const BUSIER = { by: 0.25, forMs: 10_000 };
/** A round lasts so much of what a write takes, at most: the next one begins before it has ended, so that nobody runs out of work. */
const ROUND_OF_WRITE = 0.75;
/** Timers are not more exact. */
const ROUND_MS_MIN = 1;
/** Of each new measurement in the mean. Those of one round are alike, and there are as many as groups. */
const WEIGHT = 1 / 32;
/** A leader measures nothing of what its followers hand on: a slow time long ago must not hold those up for good. */
const MEASURED_FOR_MS = 1_000;

export class WriteRounds {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'workload'>;
  /** From being sent to the answer, lately. */
  #writeMs = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #beganMs = Number.NEGATIVE_INFINITY;
  /** When somebody last had no time to spare. */
  #fullMs = Number.NEGATIVE_INFINITY;
  /** A round has begun in this turn of the event loop. */
  #isOpen = false;
  /** Invariant: while there are any, the timer runs, and for no longer than limits.writeRoundMsMax. */
  #waiting = new Set<() => void>();
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers' | 'workload'>) {
    this.#runtime = runtime;
  }

  /** What a write has taken. One that waited for an election says no more than any slow one. */
  took(ms: number): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const meanMs = this.#writeMsAt(nowMs);
    this.#writeMs = meanMs + WEIGHT * (Math.min(ms, limits.writeRoundMsMax / ROUND_OF_WRITE) - meanMs);
    this.#measuredMs = nowMs;
  }

  #writeMsAt(nowMs: number): number {
    return nowMs - this.#measuredMs > MEASURED_FOR_MS ? 0 : this.#writeMs;
  }

  /**
   * Whether writes may go now. If not, `wake` is called when they may: in that turn of the event loop, and in what it defers.
   * `leaderBusy`: the share of time for which their leader works, if that is another node.
   */
  admits(wake: () => void, leaderBusy = 0): boolean {
    if (this.#isOpen) return true;
    const { clock, timers, workload } = this.#runtime;
    const nowMs = clock.monotonicMs();
    const pressure = this.#pressureAt(nowMs, Math.max(leaderBusy, workload.busy));
    const roundMs = pressure * ROUND_OF_WRITE * this.#writeMsAt(nowMs);
    if (roundMs < ROUND_MS_MIN) return true;
    const leftMs = this.#beganMs + roundMs - nowMs;
    if (leftMs < ROUND_MS_MIN) {
      this.#begin();
      return true;
    }
    this.#waiting.add(wake);
    this.#timer ??= timers.after(Math.floor(leftMs), () => this.#begin());
    return false;
  }

  /** At most 1. */
  #pressureAt(nowMs: number, busy: number): number {
    if (busy >= BUSY_FULL) this.#fullMs = nowMs;
    const counted = nowMs - this.#fullMs < BUSIER.forMs ? busy + BUSIER.by : busy;
    return Math.min(1, (counted - BUSY_MIN) / (BUSY_FULL - BUSY_MIN));
  }

  close(): void {
    this.#timer?.cancel();
    this.#waiting.clear();
  }

  #begin(): void {
    const { clock, timers } = this.#runtime;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#beganMs = clock.monotonicMs();
    this.#isOpen = true;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const wake of waiting) wake();
    // Behind what those have deferred.
    timers.defer(() => {
      this.#isOpen = false;
    });
  }
}
