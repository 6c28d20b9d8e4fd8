import { expect, it } from 'vitest';
import { selectSeeds } from './seeds.js';

it('selects a tenth of the fixed seeds by default, at least one, and the regression seeds', () => {
  expect(selectSeeds('', 30)).toEqual([1, 2, 3]);
  expect(selectSeeds('', [6, 21])).toEqual([6]);
  expect(selectSeeds('', 20, { first: 0, regressions: [77, 1] })).toEqual([77, 1, 0]);
});

it('selects each fixed seed and each regression seed once with "all"', () => {
  expect(selectSeeds('all', 3, { regressions: [77, 2] })).toEqual([77, 2, 1, 3]);
});

it('derives as many new seeds from N, the same in every run', () => {
  const drawn = selectSeeds('new:7', 3, { regressions: [77] });
  expect(new Set(drawn).size).toBe(4);
  expect(Math.min(...drawn)).toBeGreaterThanOrEqual(1_000_000);
  expect(selectSeeds('new:7', 4)).toEqual(drawn);
  expect(selectSeeds('new:8', 4).filter((seed) => drawn.includes(seed))).toEqual([]);
});

it('selects exactly the listed seeds', () => {
  expect(selectSeeds('17', 50, { regressions: [77] })).toEqual([17]);
  expect(selectSeeds('0,100-102', 1)).toEqual([0, 100, 101, 102]);
});

it.each(['some', 'new', 'new:', 'new:1.5', '9-3', '1,', '-1', '1e3', '1-9999999'])('rejects %j', (setting) => {
  expect(() => selectSeeds(setting, 1)).toThrow(/^HEXKEEP_SEEDS must be "all", .* not "/);
});
