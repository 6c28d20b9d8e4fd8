import { expect, it } from 'vitest';
import type { Count } from '../counts.js';
import { findingOf, REPETITIONS, type Series } from './findings.js';
import { formatGrowth } from './report.js';

const count = (total: number): Count => ({ total, byFunction: new Map([['scan', total]]) });

/** `costs` are thousands of blocks for each request. */
const seriesOf = (costs: readonly number[], messageBytes: readonly number[], knownCause?: string): Series => ({
  dimension: 'keys',
  request: 'page',
  knownCause,
  points: costs.map((cost, i) => ({
    size: 10 ** i,
    messageBytes: messageBytes[i] as number,
    counts: { blocks: count(REPETITIONS * 1_000 * cost), heap: count(0), buffers: count(0), io: count(0) },
  })),
});

it.each([
  ['a logarithmic cost', [10, 15, 20], [1, 1, 1], undefined],
  ['a tiny cost', [0.01, 0.1, 1], [1, 1, 1], undefined],
  ['a cost that follows the messages', [10, 110, 1_200], [1, 10, 100], undefined],
  ['a linear cost', [10, 19, 109], [1, 1, 1], 'growth'],
  ['a linear cost without messages', [10, 19, 109], [0, 0, 0], 'growth'],
  ['a quadratic cost', [10, 140, 5_000], [1, 10, 100], 'growth'],
  ['a step', [10, 50, 52], [1, 1, 1], 'jump'],
])('judges %s', (_, costs, messageBytes, kind) => {
  expect(findingOf(seriesOf(costs, messageBytes))?.kind).toBe(kind);
});

it.each([
  [undefined, '- scan: 10,000 -> 90,000\n\n1 of 1 costs rose faster than their messages, 1 without'],
  ['It scans.', '- Known cause: It scans.\n\n1 of 1 costs rose faster than their messages, 0 without'],
])('reports a rise whose known cause is %s', (cause, text) => {
  const series = seriesOf([10, 90], [1, 1], cause);
  expect(formatGrowth([series], [findingOf(series)!])).toContain(
    `growth of page with keys 1 -> 10: blocks 10,000 -> 90,000\n${text}`,
  );
});

it.each([
  ['explains a cost in proportion to the dimension', [10, 100, 1_000], 'It scans.'],
  ['does not explain a steeper step', [10, 500, 5_000], undefined],
])('a known cause %s', (_, costs, knownCause) => {
  expect(findingOf(seriesOf(costs, [1, 1, 1], 'It scans.'))).toMatchObject({ knownCause });
});

it.each([
  ['explains the bytes that are read', [10, 10], 'It reads.'],
  ['does not explain more work', [10, 50], undefined],
])('a cache miss %s', (_, costs, knownCause) => {
  const series = seriesOf(costs, [1, 1]);
  const points = series.points.map((one, i) => ({ ...one, counts: { ...one.counts, io: count(i * 10_000_000) } }));
  expect(findingOf({ ...series, points })?.knownCause).toBeUndefined();
  expect(findingOf({ ...series, points, cacheMiss: 'It reads.' })).toMatchObject({ knownCause });
});
