import { describe, expect, it } from 'vitest';
import { flatness, type Sample } from './flatness.js';

const ALLOWANCE = { fromQuarter: 3, share: 0.1, amount: 5 } as const;

const series = (valueAt: (minute: number) => number, minutes = 120): Sample[] =>
  Array.from({ length: minutes }, (_, i) => ({ atMs: (i + 1) * 60_000, value: valueAt(i + 1) }));

describe('flatness', () => {
  it.each<[string, string, (minute: number) => number]>([
    ['a constant', 'flat', () => 100],
    ['growth in the first half only', 'flat', (minute) => 10 * Math.min(minute, 60)],
    ['a decline', 'flat', (minute) => 1_000 - 5 * minute],
    ['a sawtooth', 'flat', (minute) => 100 + 20 * (minute % 7)],
    ['spikes at the end', 'flat', (minute) => (minute > 115 ? 900 : 100)],
    ['a rise by the allowed share', 'flat', (minute) => (minute > 90 ? 110 : 100)],
    ['a rise by the allowed amount', 'flat', (minute) => (minute > 90 ? 15 : 10)],
    ['a rise beyond the allowed share', 'grows', (minute) => (minute > 90 ? 111 : 100)],
    ['a rise beyond the allowed amount', 'grows', (minute) => (minute > 90 ? 16 : 10)],
    ['a steady leak', 'grows', (minute) => 100 + minute],
    ['a leak under a sawtooth', 'grows', (minute) => 100 + 2 * minute + 20 * (minute % 7)],
    ['a leak that ends with a low sample', 'grows', (minute) => (minute === 120 ? 0 : 100 + minute)],
  ])('judges %s: %s', (_, verdict, valueAt) => {
    expect(flatness(series(valueAt), ALLOWANCE).verdict).toBe(verdict);
  });

  it('reports the medians of the quarters, and the bound', () => {
    const samples = series((minute) => minute);
    expect(flatness(samples, ALLOWANCE)).toEqual({
      verdict: 'grows',
      medians: [15.5, 45.5, 75.5, 105.5],
      bound: 83.05,
    });
  });

  it('needs eight samples in each quarter that it compares', () => {
    const verdictOf = (samples: readonly Sample[]): string => flatness(samples, ALLOWANCE).verdict;
    expect(verdictOf(series(() => 1, 32))).toBe('flat');
    expect(verdictOf(series(() => 1, 28))).toBe('unknown');
    expect(verdictOf(series(() => 1).toSpliced(60, 25))).toBe('unknown');
    expect(verdictOf([])).toBe('unknown');
  });
});
