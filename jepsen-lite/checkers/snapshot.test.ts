import { describe, expect, it } from 'vitest';
import type { History, Json } from '../history/types.js';
import { SimRandom } from '../runtime/random.js';
import { checkSnapshots, type SnapshotOptions } from './snapshot.js';
import { concurrent } from './testing/concurrent.js';
import { type Found, history, judge } from './testing/history.js';

/** A write of several keys, one per letter of `keys`. */
const write = (keys: string, revision: number, member = 'm'): string =>
  `0 write ${JSON.stringify({ keys: [...keys] })} -> ${JSON.stringify({ revision, member })}`;

interface ReadOptions {
  readonly keys?: string;
  readonly ageMsMax?: number | null;
  readonly txn?: boolean;
  readonly member?: string;
}

const asked = ({ keys = 'ab', ageMsMax = 0, txn = false }: ReadOptions): string =>
  JSON.stringify({ keys: [...keys], ageMsMax, txn });

/**
 * A read's result. In `shown` (e.g. `a2 b3ab`), each entry is a key, its revision, and all keys of that write if there
 * were several.
 */
function resultOf(revision: number, shown: string, { member = 'm' }: ReadOptions): string {
  const entries = shown.split(' ').filter((entry) => entry !== '');
  const list = entries.map((entry): Json => {
    const [, key = '', changed = '', together = ''] = /^(\w)(\d+)(\w*)$/.exec(entry) ?? [];
    return [key, Number(changed), [...(together || key)]];
  });
  return JSON.stringify({ revision, member, shown: list });
}

const read = (revision: number, shown: string, options: ReadOptions = {}): string =>
  `1 read ${asked(options)} -> ${resultOf(revision, shown, options)}`;

const OWN = { ageMsMax: null };
/** Events are 1 ms apart, and each operation has two events. */
const aged = (ageMsMax: number): ReadOptions => ({ ageMsMax });

type Lines = readonly string[];

const GOOD: readonly (readonly [shows: string, lines: Lines])[] = [
  ['nothing at all', []],
  ['an empty store', [read(1, ''), read(1, '', OWN)]],
  ['what was written', [write('a', 2), write('b', 3), read(3, 'a2 b3')]],
  ['a transaction, whole', [write('ab', 2), read(2, 'a2ab b2ab')]],
  ['one key of a transaction', [write('ab', 2), read(2, 'a2ab', { keys: 'a' })]],
  ['half of a transaction that was overwritten', [write('ab', 2), write('b', 3), read(3, 'a2ab b3')]],
  ['a serializable read of the past, whole', [write('ab', 2), write('ab', 3), read(2, 'a2ab b2ab', OWN)]],
  ['a serializable read of nothing', [write('ab', 2), read(1, '', OWN)]],
  ['an old read that may be so old', [write('a', 2), write('a', 3), read(2, 'a2', aged(3))]],
  ['a read during a write that does not see it', [`0 invoke write {"keys":["a"]}`, read(1, '')]],
  [
    'a read that begins before a write ends',
    [`1 invoke read ${asked({})}`, write('a', 2), `1 ok ${resultOf(1, '', {})}`],
  ],
  ['a write of unknown outcome', ['3 write {"keys":["a","b"]} !info', read(2, 'a2ab b2ab')]],
  ['members that know different things', [write('a', 9, 'x'), read(3, '', { keys: 'b', member: 'y' })]],
  [
    'serializable reads of one key and of several that differ',
    [write('a', 5), read(5, 'a5', { ...OWN, keys: 'a' }), read(2, '', OWN)],
  ],
  [
    'serializable reads as ranges and as transactions that differ',
    [write('a', 5), read(5, 'a5', { ...OWN, txn: true }), read(2, '', OWN)],
  ],
];

const BAD: readonly (readonly [shows: string, found: readonly Found[], lines: Lines])[] = [
  ['half of a transaction', [['half-a-transaction', [1]]], [write('a', 2), read(4, 'a4ab', OWN)]],
  [
    'half of a transaction of unknown outcome',
    [['half-a-transaction', [1]]],
    ['3 write {"keys":["a","b"]} !info', read(2, 'b2ab', OWN)],
  ],
  ['a change of the future', [['from-the-future', [0]]], [read(3, 'a4')]],
  ['a serializable read that lacks a write', [['incomplete-read', [0, 1]]], [write('a', 2), read(3, '', OWN)]],
  [
    'the same with a write that is acknowledged later',
    [['incomplete-read', [1, 0]]],
    [`1 invoke read ${asked(OWN)}`, write('a', 2), `1 ok ${resultOf(3, '', OWN)}`],
  ],
  [
    'partitions at different moments',
    [['incomplete-read', [1, 3]]],
    [write('a', 2), write('b', 3), write('a', 4), read(4, 'a4', OWN)],
  ],
  [
    'a linearizable read that lacks what was acknowledged',
    [['stale-read', [1, 2]]],
    [write('a', 2, 'x'), write('a', 3, 'x'), read(2, 'a2')],
  ],
  [
    'an old read that may not be so old',
    [['stale-read', [1, 4]]],
    [write('a', 2), write('a', 3), write('c', 4, 'x'), write('c', 5, 'x'), read(2, 'a2', aged(3))],
  ],
  ['a member that goes back', [['revision-goes-back', [0, 1]]], [write('a', 5), read(4, '', { keys: 'b' })]],
  ['a serializable read that goes back', [['revision-goes-back', [0, 1]]], [read(5, '', OWN), read(4, '', OWN)]],
];

const judged = (lines: Lines, options: SnapshotOptions = {}) =>
  judge((events: History) => checkSnapshots(events, options), lines);

describe('the snapshot checker', () => {
  it.each(GOOD)('accepts %s', (_, lines) => {
    expect(judged(lines).verdict).toMatchObject({ checker: 'snapshot', valid: true, anomalies: [] });
  });

  it.each(BAD)('finds %s', (_, expected, lines) => {
    const { verdict, found } = judged(lines);
    expect(found.map(([name, of]) => [name, [...of].sort()])).toEqual(expected.map(([n, of]) => [n, [...of].sort()]));
    expect(verdict.valid).toBe(false);
  });

  it('skips the checks that need bounded clock drift or members that never restart', () => {
    const old = [write('a', 2), write('a', 3), write('c', 4, 'x'), write('c', 5, 'x'), read(2, 'a2', aged(3))];
    expect(judged(old, { clocksHold: false }).found).toEqual([]);
    expect(judged([read(5, '', OWN), read(4, '', OWN)], { membersStay: false }).found).toEqual([]);
  });

  it.each([
    '0 write {"keys":["a"]}',
    '0 write {} -> {"revision":1,"member":"m"}',
    '0 read {"keys":["a"],"ageMsMax":0} -> {"revision":1,"member":"m"}',
    '0 delete {"keys":["a"]}',
  ])('rejects a malformed operation: %s', (line) => {
    expect(() => checkSnapshots(history(line))).toThrow();
  });
});

const KEYS = ['a', 'b', 'c'];
const SEEDS = Array.from({ length: 60 }, (_, i) => i + 1);

interface Moment {
  readonly revision: number;
  readonly shown: ReadonlyMap<string, readonly [number, readonly string[]]>;
}

/**
 * Simulates a store whose serializable reads may return any past state. `spoil` can corrupt the state that a read
 * returns.
 */
function runOf(
  seed: number,
  unknown = 0.08,
  spoil = (moment: Moment, _all: readonly Moment[]): Moment => moment,
): History {
  const random = new SimRandom(seed);
  const moments: Moment[] = [{ revision: 1, shown: new Map() }];
  const keys = (): string[] => KEYS.filter(() => random.float() < 0.5);
  return concurrent(random, {
    operations: 150,
    clients: 5,
    failed: 0.05,
    unknown,
    next: () => {
      if (random.float() < 0.5) return { f: 'write', input: { keys: keys() } };
      return { f: 'read', input: { keys: KEYS, ageMsMax: random.float() < 0.5 ? 0 : null } };
    },
    apply({ f, input }) {
      const now = moments.at(-1) as Moment;
      if (f === 'write') {
        const { keys: written } = input as { keys: string[] };
        const revision = now.revision + 1 + random.below(3);
        const changes = written.map((key) => [key, [revision, written]] as const);
        moments.push({ revision, shown: new Map([...now.shown, ...changes]) });
        return { type: 'ok', output: { revision, member: 'm' } };
      }
      const { ageMsMax } = input as { ageMsMax: number | null };
      const { revision, shown } = spoil(
        ageMsMax === 0 ? now : (moments[random.below(moments.length)] as Moment),
        moments,
      );
      const list = [...shown].map(([key, [changed, together]]): Json => [key, changed, together]);
      return { type: 'ok', output: { revision, member: 'm', shown: list } };
    },
  });
}

describe('generated histories of snapshots', () => {
  it.each(SEEDS)('are accepted when each read is a consistent snapshot (seed %i)', (seed) => {
    expect(checkSnapshots(runOf(seed), { membersStay: false }).anomalies).toEqual([]);
  });

  it('are rejected when a read mixes in a key from another revision', () => {
    let tried = 0;
    for (const seed of SEEDS) {
      let reads = 0;
      let spoiled = false;
      const wrong = runOf(seed, 0, (moment, all) => {
        const older = all.findLast(({ shown }) => shown.get('a')?.[0] !== moment.shown.get('a')?.[0]);
        const [changed] = moment.shown.get('a') ?? [0];
        const before = older?.shown.get('a');
        if (spoiled || ++reads < 20 || before === undefined || before[0] > changed) return moment;
        spoiled = true;
        return { ...moment, shown: new Map([...moment.shown, ['a', before]]) };
      });
      const { valid } = checkSnapshots(wrong, { membersStay: false });
      if (spoiled) tried++;
      expect([seed, valid]).toEqual([seed, !spoiled]);
    }
    expect(tried).toBeGreaterThan(SEEDS.length / 2);
  });
});
