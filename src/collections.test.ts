import { expect, it } from 'vitest';
import { firstIndex, getOrAdd } from './collections.js';

it('finds the first accepted index of every range, and reads nothing outside it', () => {
  for (const low of [0, 3, 2 ** 40])
    for (let high = low; high < low + 9; high++)
      for (let first = low; first <= high; first++) {
        const isPast = (at: number): boolean => (at < low || at >= high ? expect.unreachable() : at >= first);
        expect(firstIndex(low, high, isPast)).toBe(first);
      }
});

it('creates the value of a key once', () => {
  const map = new Map<string, number>();
  let created = 0;
  expect(['a', 'b', 'a'].map((key) => getOrAdd(map, key, () => created++))).toEqual([0, 1, 0]);
});
