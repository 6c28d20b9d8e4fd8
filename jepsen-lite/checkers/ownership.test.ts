import { expect, it } from 'vitest';
import { checkOwnership, type GroupState } from './ownership.js';
import { fail, judge, ok, type Step, seen } from './testing/script.js';

const at =
  (f: string) =>
  (atMs: number, token: number, resource = 'a'): Step =>
    seen(f, atMs, { resource, token, address: 'x:80' });
const [acquire, release, lost] = [at('acquire'), at('release'), at('lost')];
const write = (atMs: number, token: number, revision: number): Step =>
  ok('write', atMs, atMs + 1, { resource: 'a', token }, { revision });
const final = (owners: GroupState['owners'], running: GroupState['running'], more: Partial<GroupState> = {}): Step =>
  seen('final', 100, { owners, running, ...more });
const lookup = (token: number, address: string): Step => seen('lookup', 50, { resource: 'a', token, address });

const CASES: readonly [shows: string, steps: readonly Step[], found: [string, number[]][]][] = [
  ['a handover', [acquire(0, 5), write(1, 5, 6), release(3, 5), acquire(4, 9), write(5, 9, 10)], []],
  ['a takeover after a lost session', [acquire(0, 5), lost(1, 5), acquire(2, 9), release(3, 5)], []],
  ['owners of two resources', [acquire(0, 5), acquire(1, 9, 'b'), write(2, 5, 10)], []],
  ['a late response to a valid write', [acquire(0, 5), lost(1, 5), acquire(2, 9), write(3, 5, 8)], []],
  ['a refused write', [acquire(0, 9), fail('write', 1, 2, { resource: 'a', token: 5 }, 'stale token')], []],
  ['shares that differ by one', [final({ a: 'x', b: 'x', c: 'y' }, { x: ['a', 'b'], y: ['c'] })], []],
  ['a stale write', [acquire(0, 5), lost(1, 5), acquire(2, 9), write(3, 5, 10)], [['stale-write', [2, 3]]]],
  ['overlapping handlers', [acquire(0, 5), acquire(1, 9), release(2, 5)], [['two-owners', [0, 1, 2]]]],
  ['a token that is used twice', [acquire(0, 5), release(1, 5), acquire(2, 5)], [['token-reused', [0, 2]]]],
  ['a token that decreases', [acquire(0, 9), release(1, 9), acquire(2, 5)], [['token-order', [0, 2]]]],
  ['a resource without an owner', [final({ a: null }, { x: [] })], [['unowned', [0]]]],
  ['an owner key without a handler', [final({ a: 'x' }, { x: [] })], [['unowned', [0]]]],
  ['a handler of a removed resource', [final({}, { x: ['a'] })], [['not-stopped', [0]]]],
  ['a stale lookup', [acquire(0, 5), release(1, 5), acquire(2, 9), lookup(5, 'x:80')], []],
  ['a lookup of a token that nobody had', [acquire(0, 5), lookup(6, 'x:80')], [['wrong-route', [1]]]],
  ['a lookup of another address', [acquire(0, 5), lookup(5, 'y:80')], [['wrong-route', [1]]]],
  ['a worker at its cap', [seen('count', 0, { owned: 3, resourcesMax: 3 })], []],
  ['a worker above its cap', [seen('count', 0, { owned: 4, resourcesMax: 3 })], [['above-cap', [0]]]],
  ['a wasted preparation', [seen('waste', 0, { resource: 'a', why: 'was discarded' })], [['wasted-preparation', [0]]]],
  ['a drained worker', [final({ a: 'x', b: 'x' }, { x: ['a', 'b'], y: [] }, { drained: ['y'] })], []],
  ['a drained owner', [final({ a: 'y' }, { x: [], y: ['a'] }, { drained: ['y'] })], [['not-drained', [0]]]],
  [
    'a directory that stays behind',
    [final({ a: 'x' }, { x: ['a'] }, { tokens: { a: { key: 9, directory: 5 } } })],
    [['stale-owner', [0]]],
  ],
  ['an idle worker', [final({ a: 'x', b: 'x' }, { x: ['a', 'b'], y: [] })], [['unbalanced', [0]]]],
];

it.each(CASES)('judges %s', (_, steps, found) => {
  expect(judge(checkOwnership({ exclusion: true }), steps).found).toEqual(found);
});

it('allows overlapping handlers, but no stale write, when processes may pause', () => {
  const steps = [acquire(0, 5), acquire(1, 9), write(2, 5, 10)];
  expect(judge(checkOwnership({ exclusion: false }), steps).found).toEqual([['stale-write', [1, 2]]]);
});
