import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { realRandom } from '../runtime/real.js';
import {
  automaticContinuation,
  Continuation,
  continuationAfter,
  highestRevisionIn,
  type KnownHistory,
} from './continuation.js';
import { catalogOf } from './repository/catalog.js';
import { MemoryStore } from './repository/memory-store.js';
import { fullKey, logObjectKey, NO_RUN } from './repository/names.js';
import { Repository } from './repository/repository.js';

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

const NOW_MS = Date.UTC(2027, 0);
const DAY_MS = 86_400_000;
const automatic = (revision: number, timeMs: number, wallMs: number) =>
  automaticContinuation({ revision, timeMs }, wallMs, (at) => `--at=${at}`);

it('with correct clocks, auto is above all issued revisions, from any earlier copy and without any record', () => {
  const random = new SimRandom(1);
  let [wallMs, issued] = [NOW_MS, 5];
  const copies = [{ revision: issued, timeMs: wallMs }];
  for (let i = 0; i < 1_000; i++) {
    const elapsedMs = 1 + random.below(10 ** random.below(8));
    wallMs += elapsedMs;
    issued += random.below(elapsedMs * 500);
    if (random.float() < 0.5) {
      copies.push({ revision: issued, timeMs: wallMs });
      continue;
    }
    const copy = copies.at(-1 - random.below(Math.min(3, copies.length))) as KnownHistory;
    const { revision, warning } = automatic(copy.revision, copy.timeMs, wallMs);
    expect([revision > issued, warning]).toEqual([true, undefined]);
    issued = revision;
  }
});

it.each([0, NOW_MS - DAY_MS, NOW_MS + 400 * DAY_MS, Date.UTC(2090, 0)])(
  "auto refuses the clock %i, which contradicts the data's time",
  (wallMs) => expect(() => automatic(5, NOW_MS, wallMs)).toThrow(/the data is from 2027-01-01.*use --at=\d+$/),
);

it('auto warns, and still rises, if the data is ahead of the clock', () => {
  const ahead = automatic(5, NOW_MS, NOW_MS + 300 * DAY_MS).revision;
  const first = automatic(ahead, NOW_MS, NOW_MS - 1_000);
  expect(first.warning).toMatch(/no usable revision/);
  expect(first.revision).toBeGreaterThan(ahead + 1_000_000_000);
  expect(automatic(ahead, NOW_MS, NOW_MS).revision).toBe(first.revision + 1_000_000);
});

it.each([0, Date.UTC(2026, 0) + 1_000, Date.UTC(2100, 0)])(
  'auto ignores the clock %i if the data has no time',
  (wallMs) => expect(automatic(5, 0, wallMs)).toEqual({ revision: 1_000_000_005, warning: expect.any(String) }),
);
