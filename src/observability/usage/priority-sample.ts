// A weighted sample of recent requests, by priority sampling (Duffield, Lund and Thorup, 2007). A request's priority is
// its load divided by a uniform random number, and each interval keeps the highest priorities. A request whose load
// reaches the interval's threshold is always kept, so a rare huge response is never missed.

import { limits } from '../../limits.js';

export interface Sampled {
  /** Monotonic time. */
  readonly atMs: number;
  readonly load: number;
}

interface Interval<T> {
  readonly endMs: number;
  /** Invariant: `kept` has exactly the interval's requests with a priority above this. */
  threshold: number;
  kept: { readonly priority: number; readonly item: T }[];
}

export class PrioritySample<T extends Sampled> {
  readonly #size: number;
  readonly #windowMs: number;
  #intervals: Interval<T>[] = [];
  #current: Interval<T> = { endMs: Number.NEGATIVE_INFINITY, threshold: 0, kept: [] };
  /** A generator of its own (xorshift32): draws from the runtime's would change what a simulation seed replays. */
  #state: number;

  /** Keeps `size` requests per interval, for `windowMs`. */
  constructor(size: number, windowMs: number, seed: number) {
    this.#size = size;
    this.#windowMs = windowMs;
    this.#state = Math.imul(seed, 0x9e3779b1) | 1;
  }

  /** When the newest interval ends. */
  get endMs(): number {
    return this.#current.endMs;
  }

  /** The number of requests in memory. */
  get size(): number {
    return this.#intervals.reduce((sum, { kept }) => sum + kept.length, 0);
  }

  /** Returns the priority with which to `add` the request, or 0 if it is not sampled. Allocates nothing in that case. */
  draw(load: number, nowMs: number): number {
    if (nowMs >= this.#current.endMs) this.#beginInterval(nowMs);
    let state = this.#state;
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    this.#state = state;
    const priority = (load * 2 ** 32) / (state >>> 0);
    return priority > this.#current.threshold ? priority : 0;
  }

  add(priority: number, item: T): void {
    if (this.#current.kept.push({ priority, item }) >= 2 * this.#size) this.#thin();
  }

  #thin(): void {
    const interval = this.#current;
    if (interval.kept.length <= this.#size) return;
    const sorted = interval.kept.toSorted((a, b) => b.priority - a.priority);
    interval.threshold = sorted[this.#size]?.priority ?? 0;
    interval.kept = sorted.slice(0, this.#size);
  }

  #beginInterval(nowMs: number): void {
    this.#thin();
    this.#current = { endMs: nowMs + limits.trafficIntervalMs, threshold: 0, kept: [] };
    this.#intervals = [...this.#intervals.filter(({ endMs }) => endMs > nowMs - this.#windowMs), this.#current];
  }

  /**
   * The sampled requests after `sinceMs`, each with the number of requests that it stands for. Sums that are weighted by
   * this number are unbiased, over any subset. Requests may be added while the iteration is suspended.
   */
  *since(sinceMs: number): Generator<[item: T, weight: number]> {
    for (const { endMs, threshold, kept } of this.#intervals) {
      if (endMs <= sinceMs) continue;
      for (const { item } of [...kept]) if (item.atMs > sinceMs) yield [item, Math.max(1, threshold / item.load)];
    }
  }
}
