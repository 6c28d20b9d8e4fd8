import { expect, it } from 'vitest';
import { type Column, cellsTable } from './table.js';

const columnOf = (title: string, runs: Column['runs']): Column => ({
  system: { title, protocol: 'http', start: async () => '' },
  runs,
});
const figures = (n: number) => ({ perSecond: 1_000 * n, p50Ms: n, cpuUs: 100 * n });

it('shows medians with their ranges, and a dash for a row that a system lacks', () => {
  const ours = [3, 1, 2].map((n) => ({ lone: figures(n), sends: figures(n) }));
  const theirs = [4, 4, 4].map((n) => ({ lone: figures(n) }));
  expect(cellsTable([columnOf('A 1.0', ours), columnOf('B 2.0', theirs)], 3).split('\n')).toEqual(
    expect.arrayContaining([
      '| median (range) of 3 runs of 3 s | A 1.0 | B 2.0 |',
      '| a lone call: median ms | 2.00 (1.00–3.00) | 4.00 |',
      '| sends to 1,000 cells until they take effect, 64 callers: per second | 2,000 (1,000–3,000) | – |',
      '| a lone call: CPU µs per call, all processes | 200 (100–300) | 400 |',
    ]),
  );
});
