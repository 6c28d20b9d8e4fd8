import { expect, it } from 'vitest';
import { seeds } from '../../support/seeds.js';
import { afterJump, BOUND, coldStart, deploy, movingPeak, type Setup } from './ownership-scenarios.js';

/** The hottest cell alone exceeds the bound. */
const SETUP: Setup = { seed: 1, cells: 600, workers: 10, skew: 1, rate: 4_000 };

it('keeps the workers near the mean while the peak shifts, and moves few cells while it stays', () => {
  const { steady, shift, jump } = movingPeak(SETUP, 300_000, 300_000);
  expect(Math.max(steady.shared, steady.alone, shift.shared, shift.alone)).toBeLessThan(BOUND);
  expect(steady.movesPerMinute).toBeLessThan(0.01);
  expect(jump.settledMs).toSatisfy((ms: number) => ms > 0 && ms <= 20_000);
});

it('does not follow the noise of a few requests', () => {
  expect(movingPeak({ ...SETUP, skew: 0, rate: 20 }, 600_000, 1_000).steady.movesPerMinute).toBeLessThan(0.01);
});

it.each(seeds(3))('follows a jump of the peak within a minute at 200 requests a second (seed %i)', (seed) => {
  expect(afterJump({ ...SETUP, seed, rate: 200 }, 1.3)).toBeLessThan(1.3);
});

it('moves hardly any cell while the peak stays at 200 requests a second', () => {
  expect(movingPeak({ ...SETUP, rate: 200 }, 300_000, 1_000).steady.movesPerMinute).toBeLessThan(0.005);
});

it('moves cells twice in a deploy, about once with a join delay, and hardly at all with a restart delay', () => {
  const setup = { ...SETUP, skew: 0.5 };
  expect(deploy(setup, 'plain')).toBeGreaterThan(1.5);
  expect(deploy(setup, 'surge')).toBeLessThan(1.1);
  expect(deploy(setup, 'restart')).toBeLessThan(0.05);
});

it('moves hardly any cell in a cold start with a join delay', () => {
  expect(coldStart(SETUP, 0)).toBeGreaterThan(1);
  expect(coldStart(SETUP, 15_000)).toBeLessThan(0.05);
});
