import { expect, test } from 'vitest';
import { StallTimer } from './stall-timer.js';

function stalls(gapMs: number, progress: readonly number[]): number[] {
  let nowMs = 0;
  const timer = new StallTimer(() => nowMs);
  return progress.map((value) => {
    nowMs += gapMs;
    return timer.poll(value);
  });
}

test('starts again whenever there is progress', () => {
  expect(stalls(100, [0, 0, 0, 1, 1, 2])).toEqual([0, 100, 200, 0, 100, 0]);
});

test('does not take a return to an earlier value for progress', () => {
  expect(stalls(100, [5, 3, 5, 4, 6])).toEqual([0, 100, 200, 300, 0]);
});

test('counts at most a second for a time in which the process did not poll', () => {
  expect(stalls(60_000, [0, 0, 0])).toEqual([0, 1_000, 2_000]);
});
