import { describe, expect, it } from 'vitest';
import { limits } from '../limits.js';
import { MovePace } from './move-pace.js';

const { movePauseOfPage, movePauseMsMax, movePauseStretchMax } = limits;

/** After so many pages that take `ms` each. */
function used(pages: number, ms: number): MovePace {
  const pace = new MovePace();
  for (let i = 0; i < pages; i++) pace.pauseMs(ms);
  return pace;
}

describe('the pause between two pages', () => {
  it('is in proportion to what a page takes', () => {
    expect(new MovePace().pauseMs(10)).toBe(10 * movePauseOfPage);
    expect(used(100, 5).pauseMs(5)).toBe(5 * movePauseOfPage);
  });

  it('is bounded where every page takes long because members are far away', () => {
    expect(used(100, 400).pauseMs(400)).toBe(movePauseMsMax);
  });

  it('is longer while pages take longer than they did', () => {
    const pace = used(100, 5);
    expect(pace.pauseMs(10)).toBeGreaterThan(1.9 * 10 * movePauseOfPage);
    expect(pace.pauseMs(10_000)).toBe(movePauseMsMax * movePauseStretchMax);
    expect(pace.pauseMs(5)).toBe(5 * movePauseOfPage);
  });

  it('comes back to its share when pages take longer for good', () => {
    const pace = used(100, 4);
    for (let i = 0; i < 100; i++) pace.pauseMs(12);
    expect(pace.pauseMs(12)).toBe(12 * movePauseOfPage);
  });

  it('does not take the first pages of a process, which are slow, for the usual ones', () => {
    const pace = used(1, 100);
    for (let i = 0; i < 80; i++) pace.pauseMs(5);
    expect(pace.pauseMs(10)).toBeGreaterThan(1.9 * 10 * movePauseOfPage);
  });
});

describe('the keys of a page', () => {
  it('are few at first, and where members are close', () => {
    expect([new MovePace().keysMax, used(10, 3).keysMax]).toEqual([limits.movePageKeysMin, limits.movePageKeysMin]);
  });

  it('are more where every page takes long, up to a bound', () => {
    expect([used(10, 15).keysMax, used(10, 400).keysMax]).toEqual([60, limits.movePageKeys]);
  });

  it('are not more because members have become busy', () => {
    const pace = used(10, 3);
    for (let i = 0; i < 1_000; i++) pace.pauseMs(100);
    expect(pace.keysMax).toBe(limits.movePageKeysMin);
  });
});
