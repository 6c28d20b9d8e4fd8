// Limits how many client writes this node has in consensus at a time. The rest queue locally, because a log full of
// client writes would delay more urgent work: lease renewals and reads.

import { limits } from '../../limits.js';

export class PlacementWindow {
  readonly #now: () => number;
  /**
   * The lowest measured latency from sending a write to its result. On a slow network this approximates the round-trip
   * time.
   */
  #leastMs = 0;
  #measured: { readonly request: number; readonly sinceMs: number } | undefined;

  /** `now` returns monotonic ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Starts timing this write unless another is being timed. `isLost` says whether a write will never complete. */
  placed(request: number, isLost: (request: number) => boolean): void {
    if (this.#measured === undefined || isLost(this.#measured.request))
      this.#measured = { request, sinceMs: this.#now() };
  }

  /** Returns the write's latency in ms if it is the one being timed. */
  completed(request: number): number | undefined {
    if (this.#measured?.request !== request) return undefined;
    const ms = this.#now() - this.#measured.sinceMs;
    this.#measured = undefined;
    this.#leastMs = this.#leastMs === 0 ? ms : Math.min(this.#leastMs, ms);
    return ms;
  }

  /** Discards the measurements, because a new leader has a different round-trip time. */
  restart(): void {
    this.#leastMs = 0;
    this.#measured = undefined;
  }

  /**
   * The number of writes allowed in flight at `perMs` writes per ms: twice the bandwidth-delay product, so that
   * throughput can still grow, and at least limits.proposalWindowMin.
   */
  size(perMs: number): number {
    return Math.max(limits.proposalWindowMin, 2 * perMs * this.#leastMs);
  }
}
