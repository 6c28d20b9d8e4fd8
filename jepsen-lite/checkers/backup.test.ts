import { describe, expect, it } from 'vitest';
import { checkBackup } from './backup.js';
import { fail, info, judge, ok, type Step } from './testing/script.js';

const moved = (atMs: number, revision: number): Step => ok('transfer', atMs, atMs + 5, {}, { revision });
const saved = (atMs: number, revision: number): Step => ok('backup', atMs, atMs + 5, null, { revision, balances: {} });
const compared = (atMs: number, revision: number, differing: readonly string[] = []): Step =>
  ok('compare', atMs, atMs + 5, revision, { revision, differing });

const GOOD: readonly [shows: string, steps: readonly Step[]][] = [
  ['nothing happens', []],
  ['a snapshot of everything', [moved(0, 5), saved(10, 5)]],
  ['a newer snapshot: revisions can advance without a write', [moved(0, 5), saved(10, 9)]],
  ['a snapshot without a concurrent transfer', [moved(2, 5), saved(0, 4)]],
  ['a snapshot with a concurrent transfer', [moved(2, 5), saved(0, 5)]],
  ['a later transfer', [saved(0, 4), moved(10, 5)]],
  ['an unacknowledged transfer', [info('transfer', 0, 5, {}), saved(10, 3)]],
  ['a snapshot that failed', [moved(0, 5), fail('backup', 10, 15, null, 'no leader')]],
  [
    'a stale snapshot from a member without quorum',
    [moved(0, 5), ok('backup', 10, 15, null, { revision: 4, unconfirmed: true, balances: {} })],
  ],
  ['a snapshot that matches the cluster', [saved(0, 4), compared(10, 4)]],
  ['a comparison that could not be made', [saved(0, 4), fail('compare', 10, 15, 4, 'compacted')]],
];

const BAD: readonly [shows: string, steps: readonly Step[], found: [string, number[]][]][] = [
  ['an acknowledged transfer is missing', [moved(0, 5), saved(10, 4)], [['stale-backup', [0, 1]]]],
  ['one of several transfers is missing', [moved(0, 3), moved(0, 5), saved(10, 4)], [['stale-backup', [1, 2]]]],
  ['the second snapshot is older', [moved(0, 5), saved(10, 5), saved(20, 4)], [['stale-backup', [0, 2]]]],
  ['the snapshot differs from the cluster', [saved(0, 4), compared(10, 4, ['a'])], [['other-history', [1]]]],
];

describe('backup', () => {
  it.each(GOOD)('accepts: %s', (_, steps) => {
    expect(judge(checkBackup, steps).verdict).toMatchObject({ valid: true, anomalies: [] });
  });

  it.each(BAD)('finds: %s', (_, steps, found) => {
    const judged = judge(checkBackup, steps);
    expect(judged.verdict.valid).toBe(false);
    expect(judged.found).toEqual(found);
  });
});
