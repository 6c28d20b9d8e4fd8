// Write rounds. When a leader is busy, a node batches the client writes of all its partitions and releases them
// together, to their leaders and to the sequencer. With several partitions a write takes up to eight messages, and
// members that forward each write at once send many small ones. Waiting for a round replaces waiting for the leader to
// read those messages.

import { limits } from '../limits.js';
import type { Runtime, Timer } from '../runtime/ports.js';

/**
 * Utilization thresholds. Below BUSY_MIN writes are not delayed for batching, and from BUSY_FULL on the batching
 * interval (round) has its maximum length.
 */
const [BUSY_MIN, BUSY_FULL] = [0.5, 0.8];
/**
 * Hysteresis: for `forMs` after BUSY_FULL was reached, utilization counts as higher by `by`. Rounds themselves lower
 * utilization, as does a stall of another leader, and neither should switch batching off.
 */
const BUSIER = { by: 0.25, forMs: 10_000 };
/**
 * The longest batching interval (round) as a fraction of write latency. The next round starts before the last one's
 * writes finish, so no node runs out of work.
 */
const ROUND_OF_WRITE = 0.75;
/** The resolution of timers. */
const ROUND_MS_MIN = 1;
/** Weight of a new sample in the mean latency. It is small because each round yields one similar sample per group. */
const WEIGHT = 1 / 32;
/**
 * How long the mean stays valid. A leader takes no samples of forwarded writes, so an old slow period must not delay
 * them forever.
 */
const MEASURED_FOR_MS = 1_000;

export class WriteRounds {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'workload'>;
  /** Recent mean latency of a write, from sending to result. */
  #writeMs = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #beganMs = Number.NEGATIVE_INFINITY;
  /** When utilization last reached BUSY_FULL. */
  #fullMs = Number.NEGATIVE_INFINITY;
  /**
   * Whether a batch of writes has been released in this event-loop tick. Further writes then join it without waiting.
   */
  #isOpen = false;
  /**
   * Callbacks that wait for the next round. Invariant: while there are any, the timer is set for at most
   * limits.writeRoundMsMax.
   */
  #waiting = new Set<() => void>();
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers' | 'workload'>) {
    this.#runtime = runtime;
  }

  /**
   * Records a write's latency. It is capped, so a write that waited for an election counts no more than any slow one.
   */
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
   * Whether writes may be sent now. If not, `wake` is called when the next round begins; the round stays open for that
   * event-loop tick and the work it defers. `leaderBusy` is the utilization of the writes' leader, if that is another
   * node.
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

  /** The fraction of the maximum batching interval to use: at most 1, and 0 or less for no batching. */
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
    // Close the round after the work that the callbacks have deferred.
    timers.defer(() => {
      this.#isOpen = false;
    });
  }
}
