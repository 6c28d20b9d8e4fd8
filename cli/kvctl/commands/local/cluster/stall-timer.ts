// Measures how long a wait has made no progress, so that a slow machine takes longer instead of failing.

/** A longer gap between two polls counts as this much, because this process may not have been running. */
const POLL_GAP_MS_MAX = 1_000;

export class StallTimer {
  readonly #nowMs: () => number;
  #polledMs: number;
  #stalledMs = 0;
  #highest = Number.NEGATIVE_INFINITY;

  constructor(nowMs = (): number => performance.now()) {
    this.#nowMs = nowMs;
    this.#polledMs = nowMs();
  }

  /**
   * Returns the milliseconds since `progress` last exceeded all its earlier values. A value that only goes up and down
   * is not progress, so a wait ends if `progress` has an upper bound.
   */
  poll(progress: number): number {
    const nowMs = this.#nowMs();
    const gapMs = Math.min(nowMs - this.#polledMs, POLL_GAP_MS_MAX);
    this.#stalledMs = progress > this.#highest ? 0 : this.#stalledMs + gapMs;
    this.#highest = Math.max(this.#highest, progress);
    this.#polledMs = nowMs;
    return this.#stalledMs;
  }
}
