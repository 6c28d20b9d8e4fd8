import { describe, expect, it } from 'vitest';
import { checkHeaders, type HeaderPromise } from './headers.js';
import { judge, ok, type Step } from './testing/script.js';

const got = (atMs: number, promise: HeaderPromise, revision: number, more = {}): Step =>
  ok('Rpc', atMs, atMs + 5, null, { promise, revision, ...more });
const changed = (promise: HeaderPromise, kind: string, before: number, at: number): Step =>
  got(0, promise, 9, { change: { kind, before, at } });

describe('header revisions', () => {
  it.each<[shows: string, steps: readonly Step[]]>([
    ['a read at the revision of a write', [got(0, 'exact', 5), got(10, 'current', 5)]],
    ['a member that lags', [got(0, 'exact', 5), got(10, 'known', 3)]],
    ['an event at the revision', [got(0, 'known', 5, { shown: 5 })]],
    ['concurrent writes in any order', [got(0, 'exact', 6), got(1, 'exact', 5)]],
    ['changes at the revision', [changed('exact', 'put', 0, 9), changed('exact', 'delete', 4, 0)]],
    ['a revocation over several partitions after its deletion', [changed('current', 'delete', 0, 0)]],
  ])('accepts: %s', (_, steps) => {
    expect(judge(checkHeaders, steps).verdict).toMatchObject({ valid: true, anomalies: [] });
  });

  it.each<[shows: string, steps: readonly Step[], found: [string, number[]][]]>([
    ['a stale read', [got(0, 'exact', 5), got(10, 'current', 4)], [['header-order', [0, 1]]]],
    ['a revision that was not assigned yet', [got(0, 'known', 5), got(10, 'exact', 5)], [['header-order', [0, 1]]]],
    ['a revocation after its deletion', [changed('exact', 'delete', 0, 0)], [['header-late', [0]]]],
    ['a put after its change', [changed('exact', 'put', 8, 8)], [['header-late', [0]]]],
    ['a revision before the deletion', [changed('current', 'delete', 4, 4)], [['header-early', [0]]]],
    ['an event after the revision', [got(0, 'known', 5, { shown: 6 })], [['header-early', [0]]]],
    ['no revision', [got(0, 'known', 0)], [['header-missing', [0]]]],
  ])('finds: %s', (_, steps, found) => {
    expect(judge(checkHeaders, steps).found).toEqual(found);
  });
});
