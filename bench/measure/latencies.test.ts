import { describe, expect, it } from 'vitest';
import { median, percentiles } from './latencies.js';

describe('percentiles', () => {
  it('use the nearest-rank method', () => {
    const values = Array.from({ length: 100 }, (_, i) => 100 - i);
    expect(percentiles(values)).toEqual({ p50: 50, p99: 99 });
    expect(percentiles([7])).toEqual({ p50: 7, p99: 7 });
    expect(median([3, 1, 2])).toBe(2);
    expect(percentiles([]).p50).toBeNaN();
  });
});
