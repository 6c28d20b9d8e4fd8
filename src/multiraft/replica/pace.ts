// Estimates from recent throughput how long a new write will queue. A write that would outlast its caller's deadline is
// rejected at once, because processing it would only delay the others.

import { limits } from '../../limits.js';

/** Throughput is measured over the last one to two windows of this length. */
const COUNTED_MS = 500;
const TOGETHER_MS = 1;
/** After this long without a completed write the estimate is not used, since the stall may end at any moment. */
const SILENT_MS = 1_000;

/**
 * Measures throughput only while the queue is long. Writes complete in batches that grow with the queue, so at other
 * times the rate reflects demand, not capacity.
 */
export class Pace {
  readonly #now: () => number;
  /** Start of the period with a long queue that is not yet counted; undefined while the queue is short. */
  #crowdedMs: number | undefined;
  /** The current window: total time with a long queue, and the writes completed in that time. */
  #count = { ms: 0, completed: 0 };
  #former = { ms: 0, completed: 0 };
  #lastMs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records a completed write. `waiting` is the number still pending. */
  completed(waiting: number): void {
    if (this.#crowdedMs === undefined) return;
    const nowMs = this.#now();
    const ms = nowMs - this.#crowdedMs;
    // Do not start a new window in the middle of a batch: the time before its first completion belongs to the whole
    // batch.
    if (this.#count.ms >= COUNTED_MS && ms >= TOGETHER_MS) {
      this.#former = this.#count;
      this.#count = { ms: 0, completed: 0 };
    }
    this.#count.ms += ms;
    this.#count.completed++;
    this.#lastMs = nowMs;
    this.#crowdedMs = waiting < limits.proposalsQueueMin ? undefined : nowMs;
  }

  /** Discards the measurements, for example because writes waited for a leader, which says nothing about throughput. */
  restart(): void {
    this.#crowdedMs = undefined;
    this.#count = { ms: 0, completed: 0 };
    this.#former = this.#count;
  }

  /** Writes completed per millisecond while the queue is long; 0 if unknown. */
  get perMs(): number {
    const ms = this.#former.ms + this.#count.ms;
    return ms === 0 ? 0 : (this.#former.completed + this.#count.completed) / ms;
  }

  /**
   * Call only while the queue is long. Returns a retry delay in ms if `waiting` earlier writes would make this one miss
   * its deadline; undefined admits the write.
   */
  refuses(waiting: number, deadlineMs: number): number | undefined {
    const nowMs = this.#now();
    const isSilent = nowMs - this.#lastMs > SILENT_MS;
    if (this.#crowdedMs === undefined) {
      if (isSilent) this.restart();
      this.#crowdedMs = nowMs;
    }
    const completed = this.#former.completed + this.#count.completed;
    if (isSilent || completed < limits.proposalsQueueMin) return undefined;
    const waitMs = (waiting * (this.#former.ms + this.#count.ms)) / completed;
    const patienceMs = limits.shedTimeoutFraction * (deadlineMs - nowMs);
    return waitMs > patienceMs ? Math.ceil(waitMs - patienceMs / 2) : undefined;
  }
}
