// Keeps a cell serving its calls while its sends or timers need keys that are unavailable, such as those of a lost partition. Each of
// their commits or reads would otherwise occupy the cell for a whole timeout.

/** An outage counts as lasting for this long after a send or a timer has met it. */
const LASTS_MS = 60_000;
/** During that time, the requests of sends and timers get this timeout. */
const REQUEST_TIMEOUT_MS = 2_000;
/** After each further outage, calls go first for this long. */
const CALLS_FIRST_MS = 2_000;
/** The send or the timer itself waits for a time that doubles up to this. */
const WAIT_MS_MAX = 8_000;

export class Stalls {
  #latestMs = Number.NEGATIVE_INFINITY;
  #inRow = 0;
  #callsFirstUntilMs = Number.NEGATIVE_INFINITY;
  /** No send has its first attempt before this time, and calls do not wait for them. */
  sendsHeldUntilMs = Number.NEGATIVE_INFINITY;

  /**
   * A send or a timer has met an outage, and the cell's own keys could be read afterwards. Returns how long it should wait. That is
   * 0 the first time, because the outage may have been one of the whole store, which is no reason to change the order.
   */
  record(nowMs: number): number {
    this.#inRow = nowMs - this.#latestMs < LASTS_MS ? this.#inRow + 1 : 0;
    this.#latestMs = nowMs;
    if (this.#inRow === 0) return 0;
    this.#callsFirstUntilMs = nowMs + CALLS_FIRST_MS;
    return Math.min(WAIT_MS_MAX, CALLS_FIRST_MS * 2 ** (this.#inRow - 1));
  }

  areCallsFirst(nowMs: number): boolean {
    return nowMs < this.#callsFirstUntilMs;
  }

  /** For the reads of a send or a timer, and its commit if that uses keys outside the lane. Undefined stands for the usual timeout. */
  requestTimeoutMs(nowMs: number): number | undefined {
    return nowMs - this.#latestMs < LASTS_MS ? REQUEST_TIMEOUT_MS : undefined;
  }
}
