import { describe, expect, it } from 'vitest';
import { limits } from '../../limits.js';
import { NO_CONF } from '../../raft/conf-change.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import { nextPlacement, oneStep, type PlaceState, type PlannerView } from './planner.js';

const voters = (...ids: number[]): NodeId[] => ids.map(BigInt);
const conf = (...ids: number[]): ConfState => ({ ...NO_CONF, voters: voters(...ids) });
const place = (id: number, more: Partial<PlaceState> = {}): PlaceState => ({
  id: BigInt(id),
  zone: '',
  down: false,
  ...more,
});
const places = (count: number): PlaceState[] => Array.from({ length: count }, (_, i) => place(i + 1));

/** A cluster in which every group's configuration matches the table. */
function settled(table: Record<number, number[]>, members: PlaceState[], replicationFactor = 3): PlannerView {
  const entries = Object.entries(table).map(([number, ids]) => [Number(number), ids] as const);
  return {
    table: { replicationFactor, voters: new Map(entries.map(([n, ids]) => [n, voters(...ids)])), pinned: new Set() },
    places: members,
    present: new Set(members.filter((m) => !m.down).map((m) => m.id)),
    partitions: entries.map(([number, ids]) => ({ number, conf: conf(...ids) })),
    replicationFactor: 3,
  };
}

describe('the planner', () => {
  it('first sets the replication factor, then places the replicas', () => {
    const view = { ...settled({ 1: [1, 2, 3, 4, 5], 2: [1, 2, 3, 4, 5] }, places(5)), replicationFactor: 2 };
    const fresh = { ...view, table: { replicationFactor: 0, voters: new Map(), pinned: new Set<number>() } };
    expect(nextPlacement(fresh)).toEqual({ replicationFactor: 2, partitions: [] });
    const decided = nextPlacement({
      ...fresh,
      table: { replicationFactor: 2, voters: new Map(), pinned: new Set<number>() },
    });
    expect(decided?.partitions?.map((p) => p.voters?.length)).toEqual([2, 2]);
  });

  it('does nothing when all replicas are at their target', () => {
    expect(nextPlacement(settled({ 1: [1, 2, 3], 2: [1, 2, 3] }, places(3)))).toBeUndefined();
    expect(nextPlacement(settled({ 1: [1, 2], 2: [1, 2] }, places(2)))).toBeUndefined();
  });

  it('moves one replica of a partition at a time to a new member', () => {
    const change = nextPlacement(settled({ 1: [1, 2, 3], 2: [1, 2, 3], 3: [1, 2, 3], 4: [1, 2, 3] }, places(6)));
    const moved = change?.partitions ?? [];
    expect(moved.length).toBeGreaterThan(0);
    for (const p of moved) {
      expect(p.voters?.length).toBe(3);
      expect(p.voters?.filter((id) => id <= 3n).length).toBe(2);
    }
  });

  it.each([
    [[1], [0, 0, 1, 1, 1]],
    [
      [1, 2, 4],
      [1, 2, 2, 2, 2],
    ],
    [
      [1, 2, 3, 4, 5],
      [3, 3, 3, 3, 3],
    ],
  ])('spreads the partitions that own keys, %j, and then the empty ones', (owners, expected) => {
    const table = Object.fromEntries(Array.from({ length: 10 }, (_, i) => [i + 1, [1, 2, 3]]));
    for (let polls = 0; ; polls++) {
      const change = nextPlacement({ ...settled(table, places(5)), owners });
      if (change === undefined) break;
      expect(polls).toBeLessThan(10);
      for (const p of change.partitions ?? []) table[p.partition ?? 0] = (p.voters ?? []).map(Number);
    }
    const held = (numbers: readonly number[]): number[] =>
      [1, 2, 3, 4, 5].map((id) => numbers.filter((number) => table[number]?.includes(id)).length).sort();
    expect(held(owners)).toEqual(expected);
    expect(held(Object.keys(table).map(Number))).toEqual([6, 6, 6, 6, 6]);
  });

  it('limits concurrent moves, counting those in progress', () => {
    const table = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [i + 1, [1, 2, 3]]));
    const view = settled(table, places(6));
    expect(nextPlacement(view)?.partitions).toHaveLength(limits.replicaMovesMax);
    const moving = view.partitions.map((p) => (p.number <= limits.replicaMovesMax ? { ...p, conf: conf(1, 2, 4) } : p));
    expect(nextPlacement({ ...view, partitions: moving })).toBeUndefined();
    const one = view.partitions.map((p) =>
      p.number === 7 ? { ...p, conf: { ...p.conf, votersOutgoing: voters(1) } } : p,
    );
    const due = nextPlacement({ ...view, partitions: one })?.partitions ?? [];
    expect(due).toHaveLength(limits.replicaMovesMax - 1);
    expect(due.map((p) => p.partition)).not.toContain(7);
  });

  it('replaces a down member where another is available, and moves its replicas first', () => {
    const members = [place(1), place(2), place(3, { down: true }), place(4)];
    const change = nextPlacement(settled({ 1: [1, 2, 4], 2: [1, 2, 4], 3: [1, 2, 3], 4: [1, 3, 4] }, members));
    expect(change?.partitions).toEqual([
      { partition: 3, voters: voters(1, 2, 4) },
      { partition: 4, voters: voters(1, 2, 4) },
    ]);
    expect(nextPlacement(settled({ 1: [1, 2, 3] }, members.slice(0, 3)))).toBeUndefined();
  });

  it('drops replicas of an unreachable member first, and gives it no new ones', () => {
    const view = settled({ 1: [1, 2, 3], 2: [1, 2, 3], 3: [1, 2, 3] }, places(3), 2);
    for (const silent of [1n, 2n, 3n]) {
      const avoid = (_: number, member: NodeId): boolean => member === silent;
      const left = [1n, 2n, 3n].filter((id) => id !== silent);
      const fewer = nextPlacement({ ...view, avoid })?.partitions ?? [];
      expect(fewer.map((p) => p.voters)).toEqual([left, left, left]);
      const done = settled({ 1: left.map(Number), 2: left.map(Number), 3: left.map(Number) }, places(3), 2);
      expect(nextPlacement({ ...done, avoid })).toBeUndefined();
      expect(nextPlacement(done)?.partitions?.some((p) => p.voters?.includes(silent))).toBe(true);
    }
  });

  it('removes a leaving member even if there is no replacement', () => {
    expect(nextPlacement(settled({ 1: [1, 2, 3] }, [place(1), place(3)]))?.partitions).toEqual([
      { partition: 1, voters: voters(1, 3) },
    ]);
  });

  it('does not wait for an incoming member that has since been removed', () => {
    const view = settled({ 1: [1, 2, 9], 2: [1, 2, 3] }, places(3));
    const partitions = view.partitions.map((p) => (p.number === 1 ? { ...p, conf: conf(1, 2) } : p));
    expect(nextPlacement({ ...view, partitions })).toEqual({ partitions: [{ partition: 1, voters: voters(1, 2) }] });
    // If no other member was planned, the current voter stays. The next round plans from there.
    const only = settled({ 1: [9] }, places(3), 1);
    const there = only.partitions.map((p) => ({ ...p, conf: conf(2) }));
    expect(nextPlacement({ ...only, partitions: there })?.partitions).toEqual([{ partition: 1, voters: voters(2) }]);
    // A removed member that already votes is replaced by a normal move.
    expect(nextPlacement(view)?.partitions).toEqual([{ partition: 1, voters: voters(1, 2, 3) }]);
  });

  it('plans again if too few of the planned voters are present for a quorum', () => {
    // The partition was to shrink to two voters, and then one of them died or began to leave.
    const shrinking = (members: PlaceState[]): PlannerView => {
      const view = settled({ 1: [1, 3] }, members, 2);
      return { ...view, partitions: view.partitions.map((p) => ({ ...p, conf: conf(1, 2, 3) })) };
    };
    expect(nextPlacement(shrinking(places(3)))).toBeUndefined();
    const anew = [{ partition: 1, voters: voters(1, 2) }];
    expect(nextPlacement(shrinking([place(1), place(2), place(3, { down: true })]))?.partitions).toEqual(anew);
    expect(nextPlacement(shrinking(places(2)))?.partitions).toEqual(anew);
  });

  it('does not retry a placement that must be avoided', () => {
    const view = settled({ 1: [1, 2, 3] }, [place(1), place(2), place(3, { down: true }), place(4), place(5)]);
    const avoid = (_: number, member: NodeId): boolean => member === 4n;
    expect(nextPlacement({ ...view, avoid })?.partitions).toEqual([{ partition: 1, voters: voters(1, 2, 5) }]);
  });
});

describe('one step', () => {
  it.each([
    [[1, 2, 3], [1, 2, 3, 4], [], [1, 2, 3, 4]],
    [[1, 2, 3], [1, 2], [], [1, 2]],
    [[1, 2, 3], [3, 4, 5], [], [2, 3, 4]],
    [[1, 2, 3], [3, 4, 5], [2], [1, 3, 4]],
  ])('from %j to %j, where %j are down, leads to %j', (from, to, down, next) => {
    const may = new Set(voters(1, 2, 3, 4, 5).filter((id) => !down.includes(Number(id))));
    expect(oneStep(voters(...from), voters(...to), may)).toEqual(voters(...next));
  });
});

it('gives a replica back to a member only after it has deleted an old copy that leaves no space for a snapshot', () => {
  const ids = voters(1, 2, 3);
  const planFor = (replicas: number[], volumeBytes: number) =>
    nextPlacement({
      table: { replicationFactor: 4, voters: new Map([[1, ids]]), pinned: new Set() },
      places: [...ids, 4n].map((id) => ({ id, zone: '', down: false })),
      present: new Set([...ids, 4n]),
      partitions: [{ number: 1, conf: conf(1, 2, 3) }],
      replicationFactor: 4,
      space: {
        members: new Map([[4n, { quotaBytes: 100, volumeBytes, replicas }]]),
        sizes: new Map([[1, { countedBytes: 40, copiesBytes: 0 }]]),
      },
    });
  const added = { partitions: [{ partition: 1, voters: [...ids, 4n] }] };
  expect([planFor([1], 70), planFor([], 70), planFor([1], 90)]).toEqual([undefined, added, added]);
});
