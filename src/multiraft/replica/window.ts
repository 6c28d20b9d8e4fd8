// How many writes of clients this node lets wait for consensus at a time. The others wait here, where nobody stands behind them: a log
// full of them would delay what is to go before, renewals of leases and reads.

import { limits } from '../../limits.js';

export class PlacementWindow {
  readonly #now: () => number;
  /** The shortest time from the log to the answer. It is the distance to the others, where that is what takes time. */
  #leastMs = 0;
  #measured: { readonly request: number; readonly sinceMs: number } | undefined;

  /** `now`: monotonic ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** `isLost`: whether a write will not be answered. */
  placed(request: number, isLost: (request: number) => boolean): void {
    if (this.#measured === undefined || isLost(this.#measured.request))
      this.#measured = { request, sinceMs: this.#now() };
  }

  /** How long it has taken, if it is the one that is measured. */
  answered(request: number): number | undefined {
    if (this.#measured?.request !== request) return undefined;
    const ms = this.#now() - this.#measured.sinceMs;
    this.#measured = undefined;
    this.#leastMs = this.#leastMs === 0 ? ms : Math.min(this.#leastMs, ms);
    return ms;
  }

  /** Another leader has another distance. */
  restart(): void {
    this.#leastMs = 0;
    this.#measured = undefined;
  }

  /** `perMs`: how many are answered. Twice what is under way over the distance, so that it finds out whether more would be. */
  size(perMs: number): number {
    return Math.max(limits.proposalsPlacedMax, 2 * perMs * this.#leastMs);
  }
}
