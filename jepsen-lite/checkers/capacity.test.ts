import { describe, expect, it } from 'vitest';
import { checkCapacity } from './lock.js';
import { fail, info, judge, ok, type Step, seen } from './testing/script.js';

const ALL = 100;
const acquire = (startMs: number, endMs: number, token: number, takes = 1, room = 2, lock = 'a'): Step =>
  ok('acquire', startMs, endMs, { lock, takes, room }, { lock, token });
const read = (startMs: number, endMs: number, token: number): Step => acquire(startMs, endMs, token, 1, ALL);
const write = (startMs: number, endMs: number, token: number): Step => acquire(startMs, endMs, token, ALL, ALL);
const release = (startMs: number, endMs: number, token: number, lock = 'a'): Step =>
  ok('release', startMs, endMs, { lock, token }, { lock, token });
const lost = (atMs: number, token: number): Step => seen('lost', atMs, { lock: 'a', token });

const GOOD: readonly [shows: string, steps: readonly Step[]][] = [
  ['as many holders as there are permits', [acquire(0, 1, 5), acquire(0, 1, 6)]],
  ['a holder releases and another acquires', [acquire(0, 1, 5), acquire(0, 1, 6), release(4, 5, 5), acquire(2, 6, 7)]],
  [
    'the next holder before the release is acknowledged',
    [acquire(0, 1, 5), acquire(0, 1, 6), release(4, 9, 6), acquire(2, 5, 7)],
  ],
  [
    'the next holder at the moment of the release',
    [acquire(0, 1, 5), acquire(0, 1, 6), release(4, 9, 6), acquire(2, 4, 7)],
  ],
  [
    'a holder that was notified of its loss',
    [acquire(0, 1, 5), acquire(0, 1, 6), lost(3, 5), acquire(2, 4, 7), release(8, 9, 5)],
  ],
  ['many readers', [read(0, 1, 5), read(0, 2, 6), read(0, 3, 7), read(0, 4, 8)]],
  ['a writer after all readers', [read(0, 1, 5), read(0, 2, 6), release(3, 9, 5), release(4, 9, 6), write(1, 5, 7)]],
  ['readers after a writer', [write(0, 1, 5), release(3, 4, 5), read(1, 5, 6), read(1, 5, 7)]],
  ['one writer after another', [write(0, 1, 5), release(3, 4, 5), write(1, 5, 6), release(6, 7, 6), write(1, 8, 7)]],
  ['two locks', [acquire(0, 1, 5), acquire(0, 1, 6), acquire(0, 1, 5, 1, 2, 'b'), acquire(0, 1, 6, 1, 2, 'b')]],
  [
    'a rejected acquisition',
    [acquire(0, 1, 5), acquire(0, 1, 6), fail('acquire', 2, 3, { lock: 'a', takes: 1, room: 2 }, 'taken')],
  ],
  [
    'an acquisition of unknown outcome',
    [acquire(0, 1, 5), acquire(0, 1, 6), info('acquire', 2, 3, { lock: 'a', takes: 1, room: 2 })],
  ],
];

const BAD: readonly [shows: string, by: number[], steps: readonly Step[]][] = [
  ['more holders than permits', [0, 1, 2], [acquire(0, 1, 5), acquire(0, 2, 6), acquire(0, 3, 7)]],
  [
    'one holder too many for a moment',
    [0, 1, 3],
    [acquire(0, 1, 5), acquire(0, 1, 6), release(5, 6, 5), acquire(2, 4, 7)],
  ],
  [
    'a new holder after a release by a non-holder',
    [0, 1, 3],
    [acquire(0, 1, 5), acquire(0, 1, 6), release(2, 3, 9), acquire(2, 4, 7)],
  ],
  [
    'a holder that was notified of its loss too late',
    [0, 1, 3],
    [acquire(0, 1, 5), acquire(0, 1, 6), lost(5, 5), acquire(2, 4, 7)],
  ],
  ['a reader beside a writer', [0, 1], [write(0, 1, 5), read(0, 2, 6)]],
  ['a writer beside a reader', [0, 1], [read(0, 1, 5), write(0, 2, 6)]],
  ['two writers', [0, 1], [write(0, 1, 5), write(0, 2, 6)]],
  [
    'a writer before the last reader has gone',
    [1, 3],
    [read(0, 1, 5), read(0, 2, 6), release(3, 4, 5), write(1, 5, 7)],
  ],
  [
    'a reader that came while one writer followed another',
    [2, 3],
    [write(0, 1, 5), release(3, 4, 5), write(1, 5, 6), read(1, 6, 7)],
  ],
  [
    'too many holders of a second lock',
    [1, 2, 3],
    [acquire(0, 1, 5), acquire(0, 1, 5, 1, 2, 'b'), acquire(0, 2, 6, 1, 2, 'b'), acquire(0, 3, 7, 1, 2, 'b')],
  ],
  [
    'a release whose outcome is not known, begun too late',
    [0, 1, 3],
    [acquire(0, 1, 5), acquire(0, 1, 6), info('release', 5, 6, { lock: 'a', token: 5 }), acquire(2, 4, 7)],
  ],
];

describe('the shared-lock checker', () => {
  it.each(GOOD)('accepts: %s', (_, steps) => {
    expect(judge(checkCapacity, steps).found).toEqual([]);
  });

  it.each(BAD)('finds: %s', (_, by, steps) => {
    expect(judge(checkCapacity, steps).found).toEqual([['too-many-holders', by]]);
  });

  it('rejects histories of other workloads', () => {
    expect(() => judge(checkCapacity, [seen('write', 0, { lock: 'a' })])).toThrow('not a shared-lock operation');
  });
});
