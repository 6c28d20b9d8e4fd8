import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../raft/raft-types.js';
import { SpaceLedger } from '../space/space-rule.js';
import { type Place, type TargetOptions, targetOf } from './assignment.js';

type Assigned = Map<number, NodeId[]>;

const NOTHING: Assigned = new Map();
const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);
const id = (n: number): NodeId => (BigInt(n) * 0x9e3779b97f4a7c15n) & 0xffffffffffffffffn;
const places = (count: number, zones = 0): Place[] =>
  range(count).map((n) => ({ id: id(n), zone: zones === 0 ? '' : `z${n % zones}` }));

const target = (nodes: Place[], partitions: number, replicationFactor: number, more: Partial<TargetOptions> = {}) =>
  targetOf({ places: nodes, partitions: range(partitions), replicationFactor, current: NOTHING, ...more });

function loads(assigned: Assigned, nodes: Place[]): number[] {
  return nodes.map((place) => [...assigned.values()].filter((ids) => ids.includes(place.id)).length);
}
const spread = (all: number[]): number => Math.max(...all) - Math.min(...all);

/** Number of replicas that are on a different member than before. */
function moved(before: Assigned, after: Assigned): number {
  let count = 0;
  for (const [partition, ids] of after) count += ids.filter((n) => before.get(partition)?.includes(n) !== true).length;
  return count;
}

/**
 * Number of replicas that must move to restore the balance after `gone` is lost: its own, plus some for members that
 * cannot take enough of those because they already hold the same partitions.
 */
function due(before: Assigned, gone: NodeId, nodes: Place[]): number {
  const lost = [...before.values()].filter((ids) => ids.includes(gone));
  const even = Math.floor([...before.values()].flat().length / nodes.length);
  const lacking = nodes.map((place, i) => {
    const free = lost.filter((ids) => !ids.includes(place.id)).length;
    return Math.max(0, even - (loads(before, nodes)[i] as number) - free);
  });
  return lost.length + lacking.reduce((all, one) => all + one, 0);
}
const setsOf = (assigned: Assigned): number => new Set([...assigned.values()].map((ids) => ids.join())).size;

const CASES = [3, 4, 5, 7, 12].flatMap((nodes) =>
  [1, 8, 64, 100].flatMap((partitions) => [1, 2, 3].map((factor) => [nodes, partitions, factor] as const)),
);

describe('the target', () => {
  it.each(CASES)('of %i members, %i partitions, factor %i is balanced and stable', (count, partitions, factor) => {
    const nodes = places(count);
    const first = target(nodes, partitions, factor);
    for (const ids of first.values()) expect(new Set(ids).size).toBe(Math.min(factor, count));
    expect(spread(loads(first, nodes))).toBeLessThanOrEqual(1);
    expect(target(nodes, partitions, factor, { current: first })).toEqual(first);
    // The result does not depend on the order of the members.
    expect(target([...nodes].reverse(), partitions, factor)).toEqual(first);
  });

  it.each(CASES)(
    'of %i members, %i partitions, factor %i moves only its share to a new member',
    (count, partitions, factor) => {
      const before = target(places(count), partitions, factor);
      const nodes = places(count + 1);
      const after = target(nodes, partitions, factor, { current: before });
      const comer = nodes.at(-1) as Place;
      const share = (partitions * Math.min(factor, count + 1)) / (count + 1);
      // With fewer members than the factor, each partition gains a replica.
      const gained = partitions * (Math.min(factor, count + 1) - Math.min(factor, count));
      expect(moved(before, after)).toBeLessThanOrEqual(Math.max(gained, Math.ceil(share) + 1));
      for (const [partition, ids] of after) {
        const others = ids.filter((n) => n !== comer.id);
        for (const n of others) expect(before.get(partition)).toContain(n);
      }
      expect(spread(loads(after, nodes))).toBeLessThanOrEqual(1);
    },
  );

  it.each(CASES)(
    'of %i members, %i partitions, factor %i moves only the necessary replicas after a member is lost',
    (count, partitions, factor) => {
      const before = target(places(count), partitions, factor);
      const nodes = places(count).slice(1);
      const after = target(nodes, partitions, factor, { current: before });
      expect(moved(before, after)).toBeLessThanOrEqual(due(before, id(1), nodes) + 1);
      expect(spread(loads(after, nodes))).toBeLessThanOrEqual(1);
    },
  );

  it.each([
    [3, 3, 3],
    [6, 3, 3],
    [6, 2, 3],
    [9, 3, 2],
    [5, 2, 2],
    [7, 3, 3],
  ])(
    'of %i members in %i zones with factor %i spreads replicas over as many zones as possible',
    (count, zones, factor) => {
      const nodes = places(count, zones);
      const zoneOf = new Map(nodes.map((n) => [n.id, n.zone]));
      for (const current of [NOTHING, target(places(count), 40, factor)]) {
        const assigned = target(nodes, 40, factor, { current });
        for (const ids of assigned.values()) {
          expect(new Set(ids.map((n) => zoneOf.get(n))).size).toBe(Math.min(zones, factor));
        }
      }
    },
  );

  it.each([
    [4, 2, 0],
    [6, 3, 0],
    [9, 3, 0],
    [9, 3, 3],
    [12, 3, 0],
    [12, 3, 4],
  ])('of %i members with factor %i in %i zones uses as few copysets as possible', (count, factor, zones) => {
    const nodes = places(count, zones);
    const everywhere = new Map(range(24).map((partition) => [partition, nodes.map((n) => n.id)]));
    for (const current of [NOTHING, everywhere]) {
      expect(setsOf(target(nodes, 24, factor, { current }))).toBe(count / factor);
    }
  });

  it('forms two copysets without extra moves when three members become six', () => {
    const before = target(places(3), 24, 3);
    const after = target(places(6), 24, 3, { current: before });
    expect([setsOf(after), moved(before, after)]).toEqual([2, 36]);
  });

  it('does not move balanced partitions merely to reduce the number of copysets', () => {
    const nodes = places(9);
    const at = (n: number): NodeId => (nodes[n % 9] as Place).id;
    const current = new Map(range(27).map((n) => [n, [at(n), at(n + 1), at(n + 3)]]));
    expect(moved(current, target(nodes, 27, 3, { current }))).toBe(0);
  });

  it('spreads replicas over zones even at the cost of balance', () => {
    const nodes = [...places(4).map((p) => ({ ...p, zone: 'a' })), { id: id(9), zone: 'b' }];
    const assigned = target(nodes, 20, 2);
    expect([...assigned.values()].every((ids) => ids.includes(id(9)))).toBe(true);
    expect(spread(loads(assigned, nodes.slice(0, 4)))).toBeLessThanOrEqual(1);
  });

  it('follows a changed factor with the fewest moves', () => {
    const nodes = places(5);
    const two = target(nodes, 20, 2);
    const three = target(nodes, 20, 3, { current: two });
    expect(moved(two, three)).toBe(20);
    const one = target(nodes, 20, 1, { current: three });
    expect(moved(three, one)).toBe(0);
    expect(spread(loads(one, nodes))).toBeLessThanOrEqual(1);
  });

  it('leaves pinned partitions in place and balances with the others', () => {
    const nodes = places(4);
    const even = target(nodes, 8, 1);
    const [[partition, [from]] = [0, []]] = [...even];
    const to = nodes.find((n) => n.id !== from) as Place;
    const current = new Map([...even, [partition, [to.id]] as const]);
    const after = target(nodes, 8, 1, { current, pinned: new Set([partition]) });
    expect(after.get(partition)).toEqual([to.id]);
    expect(moved(current, after)).toBe(1);
    expect(spread(loads(after, nodes))).toBeLessThanOrEqual(1);
  });

  it('uses an avoided member only if there is no other', () => {
    const nodes = places(4);
    const avoid = (partition: number, member: NodeId): boolean => partition === 3 && member === id(2);
    expect(target(nodes, 8, 3, { avoid }).get(3)).not.toContain(id(2));
    expect(target(nodes, 8, 4, { avoid }).get(3)).toContain(id(2));
  });
});

it('repairs two partitions if only one choice leaves space for both', () => {
  // Members 1 and 2 have space for one more replica. The last partition is on one of them already.
  for (const [taken, free] of [
    [1, 2],
    [2, 1],
  ] as const) {
    const holders = [
      [3, 4],
      [3, 4, 5],
      [free, 5, 6],
      [taken, 6],
    ];
    const current = new Map(holders.map((ids, i) => [i + 1, ids.map(id)]));
    const members = new Map(range(6).map((n) => [id(n), { quotaBytes: 100 }]));
    const sizes = new Map(range(4).map((partition) => [partition, { countedBytes: 35, copiesBytes: 0 }]));
    const repaired = target(places(6), 4, 3, {
      current,
      ledger: new SpaceLedger({ members, sizes }, current),
      allowance: { fill: 0.8, fillLikeHolder: 0.9 },
    });
    expect([...repaired.values()].map((ids) => ids.length)).toEqual([3, 3, 3, 3]);
    expect(moved(current, repaired)).toBe(2);
  }
});
