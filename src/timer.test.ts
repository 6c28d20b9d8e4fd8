import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { startTimer } from './timer.js';

const DAY_MS = 86_400_000;

describe('a timer', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it.each([1, 2 ** 31 - 1, 2 ** 31, 30 * DAY_MS, 365 * DAY_MS])('fires once, after %d ms', (ms) => {
    const fn = vi.fn();
    startTimer(ms, fn);
    vi.advanceTimersByTime(ms - 1);
    expect(fn).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1);
    expect(fn).toHaveBeenCalledOnce();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('can be cancelled at any point of a chain of timers', () => {
    const fn = vi.fn();
    const timer = startTimer(60 * DAY_MS, fn);
    vi.advanceTimersByTime(40 * DAY_MS);
    timer.cancel();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('of Infinity creates no Node timer', () => {
    startTimer(Number.POSITIVE_INFINITY, () => {}).cancel();
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each([Number.NaN, undefined, '5'])('of %s ms is refused', (ms) => {
    expect(() => startTimer(ms as number, () => {})).toThrow(RangeError);
  });
});
