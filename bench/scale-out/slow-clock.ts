// Slows this process's monotonic clock and its `setTimeout`. The wall clock and `node:timers/promises` keep real time.

const DELAY_MS_MAX = 2 ** 31 - 1;

export const realMs: () => number = performance.now.bind(performance);
const realSetTimeout = globalThis.setTimeout;

/** From now on, a millisecond takes `slowdown` real ones. The clock does not jump, and running timers keep their delay. */
export function slowClock(slowdown: number): void {
  const [shownMs, sinceMs] = [performance.now(), realMs()];
  performance.now = () => shownMs + (realMs() - sinceMs) / slowdown;
  const slowed = (callback: (...args: unknown[]) => void, ms = 1, ...args: unknown[]): NodeJS.Timeout =>
    realSetTimeout(callback, Math.min(DELAY_MS_MAX, slowdown * Math.max(1, ms)), ...args);
  globalThis.setTimeout = slowed as typeof setTimeout;
}
