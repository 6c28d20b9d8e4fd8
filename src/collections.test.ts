import { expect, it } from 'vitest';
import { firstIndex } from './collections.js';

it('finds the first accepted index of every range, and reads nothing outside it', () => {
  for (const low of [0, 3, 2 ** 40])
    for (let high = low; high < low + 9; high++)
      for (let first = low; first <= high; first++) {
        const isPast = (at: number): boolean => (at < low || at >= high ? expect.unreachable() : at >= first);
        expect(firstIndex(low, high, isPast)).toBe(first);
      }
});
