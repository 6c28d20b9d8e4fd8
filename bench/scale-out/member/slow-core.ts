// Calculates how long an event loop must sleep to run as if it had a slow core to itself.

/** Totals of the event loop's thread, in real milliseconds. */
export interface LoopTimes {
  readonly atMs: number;
  readonly cpuMs: number;
  /** The time spent waiting for events. */
  readonly idleMs: number;
}

/** A thread that had to wait for a real core may catch up by running this long without a sleep. */
const CATCH_UP_CPU_MS = 2;

export class SlowCore {
  /** Real time that the thread has lost for good, because it got no real core. */
  lateMs = 0;
  readonly slowdown: number;
  #last: LoopTimes;
  /** How long the slow core would still need for the work so far. It is negative if the thread is behind that core. */
  #aheadMs = 0;

  constructor(slowdown: number, times: LoopTimes) {
    this.slowdown = slowdown;
    this.#last = times;
  }

  /** Returns the time until the slow core would have finished the work that the thread has done. */
  sleepMs(times: LoopTimes): number {
    const since = (name: keyof LoopTimes): number => times[name] - this.#last[name];
    // Idle time finishes earlier work, but cannot be saved for later work.
    if (this.#aheadMs > 0) this.#aheadMs = Math.max(0, this.#aheadMs - since('idleMs'));
    const aheadMs = this.#aheadMs + this.slowdown * since('cpuMs') - (since('atMs') - since('idleMs'));
    this.#aheadMs = Math.max(aheadMs, -CATCH_UP_CPU_MS * this.slowdown);
    this.lateMs += this.#aheadMs - aheadMs;
    this.#last = times;
    return Math.max(0, this.#aheadMs);
  }

  /** Records the real duration of a sleep, which has just ended. */
  slept(ms: number): void {
    this.#aheadMs -= ms;
    this.#last = { ...this.#last, atMs: this.#last.atMs + ms };
  }
}
