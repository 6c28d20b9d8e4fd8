import { expect, it } from 'vitest';
import { meanCost } from './mean-cost.js';

const first = { cpuSeconds: 1, wallSeconds: 6, peakBytes: 300, blockMs: 10 };
const second = { cpuSeconds: 4, wallSeconds: 2, peakBytes: 100, blockMs: 40 };

it('takes the mean of the times and the maximum of the peaks', () => {
  expect(meanCost([first, second])).toEqual({ cpuSeconds: 2.5, wallSeconds: 4, peakBytes: 300, blockMs: 40 });
});

it('reports no event-loop block for a server that has no probe', () => {
  const unprobed = { ...first, blockMs: undefined };
  expect(meanCost([unprobed])).toEqual(unprobed);
});

it('does not hide a failed run behind those that passed', () => {
  expect(meanCost([first, { error: 'timed out' }, second])).toEqual({ error: 'timed out' });
});
