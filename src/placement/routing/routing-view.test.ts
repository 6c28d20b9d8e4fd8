import { describe, expect, it } from 'vitest';
import { RoutingTable, type RoutingTableInit, type SlotMove } from '../../../proto/gen/routing.js';
import { SLOTS, SlotMap } from '../../../proto/slots.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { rangeContains } from '../../mvcc/format/key-range.js';
import { movedSlots, pastOf, sourcePartitions, tableAfterChange } from '../migration/key-move.js';
import { parseRules } from './routing-rules.js';
import { RoutingView } from './routing-view.js';

const P = 8;
const ALL = Array.from({ length: P }, (_, i) => i + 1);
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const NO_END = Buffer.alloc(0);
const viewOf = (init: RoutingTableInit, partitions = P): RoutingView =>
  new RoutingView(partitions, { ...RoutingTable.empty(), ...init } as RoutingTable);

const [none, cells] = [new SlotMap(P), new SlotMap(P, parseRules('cells/ +1'))];
const key = bytes('cells/c1/x');
const [old, next] = [none.partitionOf(key), cells.partitionOf(key)];
const both = [old, next].sort((a, b) => a - b);
const pending = viewOf({ version: 1, pending: true, next: parseRules('cells/ +1') });
const decided = viewOf({
  version: 1,
  rules: parseRules('cells/ +1'),
  past: [{ prefix: bytes('cells/'), until: 50, slots: [] }],
});

describe('while a change is pending', () => {
  it('H4: an affected key is read from both its old and its new partition, and cannot be put', () => {
    expect(old).not.toBe(next);
    expect(pending.partitionsOf(key, NO_END)).toEqual(both);
    expect(pending.partitionsOf(bytes('cells/c1/'), bytes('cells/c10'))).toEqual(both);
    expect(pending.partitionsOf(bytes('cells/'), bytes('cells0'))).toEqual(ALL);
    expect([pending.isMoving(key), pending.isMoving(bytes('other/x'))]).toEqual([true, false]);
    for (const partition of both) {
      const belonging = pending.belongingTo(partition);
      expect([belonging?.mayPut(key), belonging?.holds(key, NO_END, 0)]).toEqual([false, false]);
    }
  });

  it('other keys are unaffected', () => {
    const other = bytes('other/x');
    expect(pending.partitionsOf(other, NO_END)).toEqual([none.partitionOf(other)]);
    expect(pending.belongingTo(none.partitionOf(other))?.mayPut(other)).toBe(true);
  });
});

describe('after a change', () => {
  it('keys belong to one partition', () => {
    expect(decided.partitionsOf(key, NO_END)).toEqual([next]);
    expect([decided.belongingTo(next)?.mayPut(key), decided.belongingTo(old)?.mayPut(key)]).toEqual([true, false]);
  });

  it.each<[string, string, number, boolean]>([
    ['cells/c1/x', '', 50, true],
    ['cells/c1/x', '', 51, false],
    ['cells/c1/', 'cells/c10', 50, true],
    ['cells/c1/', 'cells/c10', 51, false],
    ['other/x', '', 50, false],
    ['other/', 'other0', 50, false],
  ])('H6: old revisions of [%s, %s) since %i may be in any partition: %s', (from, to, revision, anywhere) => {
    expect(decided.partitionsOf(bytes(from), bytes(to), revision).length === P).toBe(anywhere);
  });
});

it('H4: slots that a pending change reassigns are read from both partitions', () => {
  const runs = (partition: number) => [{ first: 0, partition }];
  const view = viewOf({ version: 1, pending: true, slots: runs(5), nextSlots: runs(2) });
  expect(view.partitionsOf(key, NO_END)).toEqual([2, 5]);
  expect([view.slots.partitionOf(key), view.isMoving(key)]).toEqual([5, true]);
});

it.each([
  ['before the cursor', 'b', 2],
  ['at the cursor, where the next page begins', 'c', 5],
  ['after the cursor', 'd', 5],
])('I2: during a key move, a key %s has the correct owner', (_, name, partition) => {
  const runs = (owner: number) => [{ first: 0, partition: owner }];
  const pending = { version: 1, pending: true, moving: true, moved: bytes('c') };
  const view = viewOf({ ...pending, slots: runs(5), nextSlots: runs(2) });
  expect(view.ownerOf(bytes(name))).toBe(partition);
});

describe('H8: in a cluster that began with one partition', () => {
  const EVERYTHING = [bytes('\0'), bytes('\0')] as const;
  /** The table after a key move that completed at `revision`. */
  const moved = (table: RoutingTable, pending: Partial<RoutingTable>, revision: number): RoutingTable => {
    const next = { next: table.rules, nextSlots: table.slots, ...pending };
    const change = { ...table, ...next, version: table.version + 1, pending: true, moving: true };
    const { slots, next: then } = new RoutingView(P, change);
    return tableAfterChange(change, pastOf(change, slots, then, revision));
  };
  const split = (table: RoutingTable, move: SlotMove, revision: number): RoutingTable =>
    moved(table, { nextSlots: movedSlots(new SlotMap(P, table.rules, table.slots), move) }, revision);
  const first = { ...RoutingTable.empty(), version: 1, slots: [{ first: 0, partition: 1 }], holdersKnown: true };

  it('queries only partitions that own keys, or owned some at the revision', () => {
    const two = split(first, { from: 1, to: 3, all: false, firstSlot: 0, endSlot: 0 }, 10);
    const one = split(two, { from: 1, to: 3, all: true, firstSlot: 0, endSlot: 0 }, 20);
    const partitionsAt = (table: RoutingTable, revision?: number) =>
      viewOf(table).partitionsOf(...EVERYTHING, revision);
    expect([partitionsAt(first), partitionsAt(two), partitionsAt(two, 5), partitionsAt(one)]).toEqual([
      [1],
      [1, 3],
      [1, 3],
      [3],
    ]);
    expect([partitionsAt(one, 21), partitionsAt(one, 20), viewOf(one).holdersSince(0)]).toEqual([[3], [1, 3], [1, 3]]);
    expect([21, 20].map((revision) => viewOf(one).holdersSince(revision))).toEqual([[3], [1, 3]]);
    // Check the first and the last of the moved slots.
    const { slots } = viewOf(two);
    for (const slot of [SLOTS / 2, SLOTS - 1]) {
      let n = 0;
      while (slots.slotOf(bytes(`k${n}`)) !== slot) n++;
      expect(viewOf(two).partitionsOf(bytes(`k${n}`), NO_END, 5)).toEqual([1, 3]);
    }
    // A table written by an older release does not record which partitions store keys.
    expect(partitionsAt({ ...two, holdersKnown: false })).toEqual(ALL);
  });

  it("queries a placement rule's partition only for ranges that overlap its prefixes", () => {
    const two = split(first, { from: 1, to: 3, all: false, firstSlot: 0, endSlot: 0 }, 10);
    const [b, d] = [
      { prefix: bytes('b/'), partition: 2 },
      { prefix: bytes('d/'), partition: 4 },
    ];
    const partitionsIn = (table: RoutingTable): (readonly number[])[] =>
      ['ab', 'ac', 'cd', 'ce', 'ae'].map(([from = '', to = '']) => viewOf(table).partitionsOf(bytes(from), bytes(to)));
    const both = [
      [1, 3],
      [1, 2, 3],
      [1, 3],
      [1, 3, 4],
      [1, 2, 3, 4],
    ];
    expect(partitionsIn({ ...two, placed: [b, d] })).toEqual(both);
    // While a rule is being added or removed, its keys may be on either side.
    const pending = { ...two, pending: true, moving: true, nextSlots: two.slots };
    expect(partitionsIn({ ...pending, placed: [b], nextPlaced: [b, d] })).toEqual(both);
    expect(partitionsIn({ ...pending, placed: [b, d], nextPlaced: [b] })).toEqual(both);
  });

  it('queries the partition that held a key at a revision, whatever has moved since', () => {
    const random = seeded(3);
    const keys = Array.from({ length: 40 }, (_, i) => bytes(`a/${i % 5}/${i}`)).concat(bytes('b/x'), bytes('c'));
    for (let round = 0; round < 15; round++) {
      let table: RoutingTable = first;
      const owners: SlotMap[] = [];
      for (let revision = 1; revision < 12; revision++) {
        const now = new SlotMap(P, table.rules, table.slots);
        owners.push(now);
        const from = now.owners[random.below(now.owners.length)] as number;
        const to = 1 + random.below(4);
        if (random.below(4) === 0) {
          table = moved(table, { next: table.rules.length > 0 ? [] : parseRules('a/ +1') }, revision);
        } else if (from !== to && now.slotsOf(from) > 1) {
          table = split(table, { from, to, all: random.below(2) === 0, firstSlot: 0, endSlot: 0 }, revision);
        }
        const view = viewOf(table);
        for (const [i, map] of owners.entries()) {
          const missed = keys.filter((one) => !view.partitionsOf(one, NO_END, i + 1).includes(map.partitionOf(one)));
          expect(missed.map(String)).toEqual([]);
          expect(view.partitionsOf(...EVERYTHING, i + 1)).toEqual(expect.arrayContaining([...map.owners]));
        }
        expect(view.holdersSince(0).filter((partition) => partition > 4)).toEqual([]);
      }
    }
  });
});

it('lists a partition once even if it loses several slot runs', () => {
  const now = new SlotMap(
    P,
    [],
    [1, 3, 2, 3].map((partition, i) => ({ first: 100 * i, partition })),
  );
  const then = new SlotMap(P, [], movedSlots(now, { from: 3, to: 1, all: true }));
  expect(sourcePartitions(RoutingTable.empty(), now, then)).toEqual([3]);
});

it('rules have no effect with one partition', () => {
  const one = viewOf({ version: 1, pending: true, next: parseRules('cells/ +1') }, 1);
  expect([one.partitionsOf(key, NO_END), one.isMoving(key), one.belongingTo(1)]).toEqual([[1], false, undefined]);
});

it('returns every partition that may hold a key of a range, under any rules', () => {
  const random = seeded(7);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
  const parts = ['a', 'b', 'ab', '{t}', 'a{t}b'];
  const path = (): string => Array.from({ length: 1 + random.below(4) }, () => pick(parts)).join('/');
  const rules = () =>
    parseRules(
      [...new Set(Array.from({ length: random.below(4) }, path))].map((p) => `${p}/ +${1 + random.below(2)}`).join(),
    );
  const keys = Array.from({ length: 300 }, () => bytes(path()));
  for (let round = 0; round < 300; round++) {
    const table = { version: 1, pending: true, rules: rules(), next: rules() };
    const view = viewOf(table);
    const maps = [table.rules, table.next].map((list) => new SlotMap(P, list));
    const [from, to] = [bytes(path()), bytes(pick([`${path()}/`, `${path()}0`, '\0', '']))];
    const named = view.partitionsOf(from, to);
    const wrong = keys.filter((inside) => {
      if (!rangeContains(from, to, inside)) return false;
      const [now, then] = maps.map((map) => map.partitionOf(inside)) as [number, number];
      const isNamed = (partition: number): boolean => named?.includes(partition) ?? true;
      return !isNamed(now) || !isNamed(then) || view.isMoving(inside) !== (now !== then);
    });
    expect({ table, from: `${from}`, to: `${to}`, wrong }).toEqual({ table, from: `${from}`, to: `${to}`, wrong: [] });
  }
});

it('moves a range of slots, but only those of the source partition', () => {
  const now = new SlotMap(
    3,
    [],
    [
      { first: 0, partition: 1 },
      { first: 100, partition: 2 },
      { first: 200, partition: 1 },
    ],
  );
  const move = (firstSlot: number, endSlot: number): string[] =>
    movedSlots(now, { from: 1, to: 3, all: false, firstSlot, endSlot }).map((run) => `${run.first}:${run.partition}`);
  expect(move(0, 250)).toEqual(['0:3', '100:2', '200:3', '250:1']);
  expect(move(50, 16_384)).toEqual(['0:1', '50:3', '100:2', '200:3']);
  expect(() => move(100, 200)).toThrow();
});
