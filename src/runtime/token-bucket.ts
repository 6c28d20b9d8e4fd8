// A token bucket. Times are on the monotonic clock.

export class TokenBucket {
  readonly #perSecond: number;
  readonly burst: number;
  #tokens: number;
  #filledMs: number;

  /** It starts with `burst` tokens, and never holds more. */
  constructor(perSecond: number, burst: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.burst = burst;
    this.#tokens = burst;
    this.#filledMs = nowMs;
  }

  /** Adds the tokens that have accrued, and returns the number of whole tokens. */
  refill(nowMs: number): number {
    this.#tokens = Math.min(this.burst, this.#tokens + ((nowMs - this.#filledMs) * this.#perSecond) / 1_000);
    this.#filledMs = nowMs;
    return Math.floor(this.#tokens);
  }

  /** Taking more than the bucket holds leaves a debt. */
  take(count: number): void {
    this.#tokens -= count;
  }

  /** The time from the last refill until the bucket holds `tokens`; 0 if it does. */
  waitMs(tokens: number): number {
    return Math.max(0, ((tokens - this.#tokens) * 1_000) / this.#perSecond);
  }
}
