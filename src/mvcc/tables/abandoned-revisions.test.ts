import { expect, it } from 'vitest';
import { AbandonedRevisions, withRange } from './abandoned-revisions.js';

const table = new AbandonedRevisions();
table.ranges = [
  { after: 10, until: 100 },
  { after: 105, until: 200 },
];

it('finds the next revision that is not abandoned', () => {
  const revisions = [0, 10, 11, 99, 100, 105, 106, 200, 201];
  expect(revisions.map((revision) => table.next(revision))).toEqual([0, 10, 100, 100, 100, 105, 200, 200, 201]);
});

it('counts back over the revisions that had changes', () => {
  expect([0, 2, 3, 7, 8, 12].map((count) => table.before(202, count))).toEqual([202, 200, 104, 100, 9, 5]);
  expect(table.before(103, 1)).toBe(102);
});

it.each([
  [200, 300, '10-100 105-200 200-300'],
  [105, 200, '10-100 105-200'],
  [150, 300, '10-100 105-300'],
  [5, 300, '5-300'],
  [101, 103, '10-100 101-103 105-200'],
  [300, 300, '10-100 105-200'],
])('adds the range from %i to %i', (after, until, expected) => {
  const ranges = withRange(table.ranges, { after, until });
  expect(ranges.map((range) => `${range.after}-${range.until}`).join(' ')).toBe(expected);
});
