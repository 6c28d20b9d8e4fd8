import { expect, it } from 'vitest';
import { continuationAfter, highestRevisionIn } from './continuation.js';
import { catalogOf } from './repository/catalog.js';
import { fullKey, NO_RUN, segmentKey } from './repository/names.js';

it('finds the highest revision in any history, also behind a gap', () => {
  const run = { id: '1.a', start: 0, parent: NO_RUN };
  const catalog = (history: string, full: number, end: number) => {
    const keys = [
      fullKey(history, { timeMs: 1, revision: full, runId: run.id, seq: 0 }),
      segmentKey(history, { run, first: 5, last: 5, after: end - 1, revision: end, fromMs: 2, toMs: 2 }),
    ];
    return catalogOf(
      history,
      keys.map((key) => ({ key, bytes: 1 })),
    );
  };
  expect(highestRevisionIn([catalog('v1-a-1', 3, 90), catalog('v1-b-1', 5, 7)])).toBe(90);
  expect(highestRevisionIn([catalog('v1-a-1', 3, 90), catalog('v1-b-1', 200, 7)])).toBe(200);
});

it('leaves the margin, and gives the same revision while the backup grows a little', () => {
  expect([1, 5_000, 999_999_999, 2e9, 2e9 + 1].map(continuationAfter)).toEqual([2e9, 2e9, 2e9, 4e9, 4e9]);
});
