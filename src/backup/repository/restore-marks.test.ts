import { expect, it } from 'vitest';
import { realRandom } from '../../runtime/real.js';
import { catalogOf } from './catalog.js';
import { MemoryStore } from './memory-store.js';
import { fullKey, logObjectKey, NO_RUN } from './names.js';
import { Repository } from './repository.js';
import { highestRevisionIn, highestRevisionUsed, markRestored } from './restore-marks.js';

it('finds the highest revision in any history, also behind a gap', () => {
  const run = { id: '1.a', start: 0, parent: NO_RUN };
  const catalog = (history: string, full: number, end: number) => {
    const keys = [
      fullKey(history, { timeMs: 1, revision: full, runId: run.id, seq: 0 }),
      logObjectKey(history, { run, first: 5, last: 5, after: end - 1, revision: end, fromMs: 2, toMs: 2 }),
    ];
    return catalogOf(
      history,
      keys.map((key) => ({ key, bytes: 1 })),
    );
  };
  expect(highestRevisionIn([catalog('v1-a-1', 3, 90), catalog('v1-b-1', 5, 7)])).toBe(90);
  expect(highestRevisionIn([catalog('v1-a-1', 3, 90), catalog('v1-b-1', 200, 7)])).toBe(200);
});

it('remembers the highest revision at which a restore has continued', async () => {
  const { signal } = new AbortController();
  const repository = new Repository(new MemoryStore(), { random: realRandom });
  expect(await highestRevisionUsed(repository, signal)).toBe(0);
  for (const revision of [9e13, 4e9]) await markRestored(repository, revision, { clusterId: 1n, memberId: 2n }, signal);
  expect(await highestRevisionUsed(repository, signal)).toBe(9e13);
});
