import { describe, expect, it } from 'vitest';
import { checkPast } from './past.js';
import { fail, judge, ok, type Step } from './testing/script.js';

const wrote = (atMs: number, revision: number, key = 'x'): Step =>
  ok('write', atMs, atMs + 5, { key }, { key, revision });
const saw = (atMs: number, at: number, shown: Record<string, number>): Step =>
  ok('read', atMs, atMs + 5, { at }, { at, shown });

describe('historical reads', () => {
  it.each<[shows: string, steps: readonly Step[]]>([
    ['the last change at or below the revision', [wrote(0, 2), wrote(10, 4), saw(20, 3, { x: 2 })]],
    ['a key that was not there yet', [wrote(0, 5), saw(10, 3, {})]],
    ['an unacknowledged write', [wrote(0, 2), saw(10, 3, { x: 3 })]],
    ['a read of a compacted revision', [wrote(0, 2), fail('read', 10, 15, { at: 2 }, 'compacted')]],
  ])('accepts: %s', (_, steps) => {
    expect(judge(checkPast, steps).verdict).toMatchObject({ valid: true, anomalies: [] });
  });

  it.each<[shows: string, steps: readonly Step[], found: [string, number[]][]]>([
    ['a key is missing', [wrote(0, 2), saw(10, 3, { y: 2 })], [['change-missing', [0, 1]]]],
    ['an older change is shown', [wrote(0, 2), wrote(10, 3), saw(20, 3, { x: 2 })], [['change-missing', [1, 2]]]],
    ['a later change is shown', [wrote(0, 5), saw(10, 3, { x: 5 })], [['from-the-future', [1]]]],
  ])('finds: %s', (_, steps, found) => {
    expect(judge(checkPast, steps).found).toEqual(found);
  });
});
