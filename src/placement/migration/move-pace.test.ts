import { describe, expect, it } from 'vitest';
import { limits } from '../../limits.js';
import { MovePace } from './move-pace.js';

const { movePauseFactor, movePauseMsMax, movePauseStretchMax } = limits;

/** A MovePace after `pages` batches of keys that took `ms` each to move. */
function used(pages: number, ms: number): MovePace {
  const pace = new MovePace();
  for (let i = 0; i < pages; i++) pace.pauseMs(ms);
  return pace;
}

describe('the pause between two pages (batches) of moved keys', () => {
  it('is proportional to the duration of a page', () => {
    expect(new MovePace().pauseMs(10)).toBe(10 * movePauseFactor);
    expect(used(100, 5).pauseMs(5)).toBe(5 * movePauseFactor);
  });

  it('is capped when network latency makes every page slow', () => {
    expect(used(100, 400).pauseMs(400)).toBe(movePauseMsMax);
  });

  it('is longer while pages are slower than the baseline', () => {
    const pace = used(100, 5);
    expect(pace.pauseMs(10)).toBeGreaterThan(1.9 * 10 * movePauseFactor);
    expect(pace.pauseMs(10_000)).toBe(movePauseMsMax * movePauseStretchMax);
    expect(pace.pauseMs(5)).toBe(5 * movePauseFactor);
  });

  it('returns to its normal share when pages stay slower', () => {
    const pace = used(100, 4);
    for (let i = 0; i < 100; i++) pace.pauseMs(12);
    expect(pace.pauseMs(12)).toBe(12 * movePauseFactor);
  });

  it('does not keep the slow first pages of a process as the baseline', () => {
    const pace = used(1, 100);
    for (let i = 0; i < 80; i++) pace.pauseMs(5);
    expect(pace.pauseMs(10)).toBeGreaterThan(1.9 * 10 * movePauseFactor);
  });
});

describe('the number of keys moved per page', () => {
  it('is small at first, and when latency is low', () => {
    expect([new MovePace().keysMax, used(10, 3).keysMax]).toEqual([limits.movePageKeysMin, limits.movePageKeysMin]);
  });

  it('grows with latency, up to a limit', () => {
    expect([used(10, 15).keysMax, used(10, 400).keysMax]).toEqual([60, limits.movePageKeys]);
  });

  it('does not grow when pages are slow because members are busy', () => {
    const pace = used(10, 3);
    for (let i = 0; i < 1_000; i++) pace.pauseMs(100);
    expect(pace.keysMax).toBe(limits.movePageKeysMin);
  });
});
