import { expect, it } from 'vitest';
import { realRandom } from '../runtime/real.js';
import { automaticContinuation, Continuation, continuationAfter, highestRevisionIn } from './continuation.js';
import { catalogOf } from './repository/catalog.js';
import { MemoryStore } from './repository/memory-store.js';
import { fullKey, NO_RUN, segmentKey } from './repository/names.js';
import { Repository } from './repository/repository.js';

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

/** A target that no restored cluster writes to. */
function target() {
  const { signal } = new AbortController();
  const repository = new Repository(new MemoryStore(), { random: realRandom });
  const read = (plan: string, member: string) => Continuation.read(repository, { plan, member }, signal);
  /** Restores the members in turn, and returns their revisions in billions. */
  const restore = async (plan: string, members: string): Promise<number[]> => {
    const revisions = [];
    for (const member of members) {
      const continuation = await read(plan, member);
      await continuation.record(continuation.revision, signal);
      revisions.push(continuation.revision / 1e9);
    }
    return revisions;
  };
  return { read, restore };
}

it('gives the members of a restore one revision, and the next restore a higher one', async () => {
  const { restore } = target();
  expect(await restore('noon', 'abc')).toEqual([2, 2, 2]);
  expect(await restore('noon', 'cab')).toEqual([4, 4, 4]);
  expect(await restore('morning', 'abc')).toEqual([6, 6, 6]);
});

it('does not complete an unfinished restore that another one has followed', async () => {
  const { restore } = target();
  await restore('noon', 'a');
  expect(await restore('morning', 'abc')).toEqual([4, 4, 4]);
  expect(await restore('noon', 'bca')).toEqual([6, 6, 6]);
});

it('reports a chosen revision that an earlier restore has used', async () => {
  const { read, restore } = target();
  await restore('noon', 'a');
  const [joining, again] = [await read('noon', 'b'), await read('noon', 'a')];
  expect([joining.overlapAt(2e9), joining.repeated]).toEqual([undefined, undefined]);
  expect([again.overlapAt(2e9), again.repeated]).toEqual([
    'an earlier restore has continued at revision 2000000000',
    2e9,
  ]);
  expect(again.overlapAt(again.revision)).toBeUndefined();
});

it('an automatic continuation rises with the clock, and keeps its margin with any clock', () => {
  const nowMs = Date.UTC(2027, 0);
  expect(automaticContinuation(5, nowMs + 1_000) - automaticContinuation(5, nowMs)).toBe(1_000_000);
  for (const wallMs of [0, Date.UTC(2100, 0), Number.NaN]) expect(automaticContinuation(5, wallMs)).toBe(1_000_000_005);
  const restored = automaticContinuation(5, Date.UTC(2090, 0));
  expect(automaticContinuation(restored, nowMs)).toBe(restored + 1_000_000_000);
  expect(restored).toBeLessThan(2 ** 51);
});
