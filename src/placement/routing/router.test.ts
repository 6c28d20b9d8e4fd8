import { expect, it } from 'vitest';
import { RoutingTable, type RoutingTableInit } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { ClosedRevisionTracker } from '../../multiraft/replica/closed-revision.js';
import { SeenRevision } from '../../multiraft/seen-revision.js';
import { Numbering } from '../../mvcc/tables/routing-record.js';
import { areClosedRevisionsUsable, createRouter, withGroupsInUse } from './router.js';
import type { Routes } from './router-types.js';
import { RoutingView } from './routing-view.js';

const P = 3;
const first = { version: 3, slots: [{ first: 0, partition: 1 }], holdersKnown: true, hasMoved: true };
const past = [{ until: 20, partitions: [2] }];
const viewOf = (table: RoutingTableInit) => new RoutingView(P, RoutingTable.decode(RoutingTable.encode(table)));

/**
 * Runs `areClosedRevisionsUsable` on the given closed revisions and returns the new ones, or false. `knows` is the table that all
 * partitions have applied.
 */
function closed(table: RoutingTableInit, knows: RoutingTableInit, ...revisions: readonly number[]) {
  const groups = revisions.map((revision, i) => {
    const ownsKeys = viewOf(knows).belongingTo(i + 1)?.isOwner;
    const store = { revision, appliedIndex: 1, routing: { ownsKeys } };
    return { id: i + 1, isHere: true, store, closed: new ClosedRevisionTracker(store) } as unknown as GroupHandle;
  });
  const isUsable = areClosedRevisionsUsable({ view: viewOf(table), ownsSince: new Map() } as unknown as Routes, groups);
  return isUsable && groups.map((group) => group.closed.revision);
}

it('H8: a partition that has lost its keys takes the closed revision of the owners once it has applied all its writes', () => {
  const merged = { ...first, past };
  expect(closed(merged, merged, 50, 20)).toEqual([50, 50]);
  expect(closed(merged, merged, 50, 19)).toEqual([50, 19]);
});

it('H8: closed revisions are unusable until the local replica knows that it gets its first keys', () => {
  const pending = { ...first, version: 4, pending: true, moving: true, nextSlots: [{ first: 0, partition: 3 }] };
  expect(closed(pending, first, 50, 1, 1)).toBe(false);
  expect(closed(pending, pending, 50, 1, 49)).toEqual([50, 49, 49]);
});

it('H8: before the first key move, partitions without keys take the closed revision of the owner', () => {
  const settled = { ...first, leaseHomes: 1, holdersKnown: false, hasMoved: false };
  expect(closed(settled, settled, 50, 1, 1)).toEqual([50, 50, 50]);
});

it('with a table from an older release, all partitions are queried and close their own revisions', () => {
  const earlier = { ...first, holdersKnown: false, past: [{ until: 20 }] };
  expect(closed(earlier, earlier, 50, 49, 48)).toEqual([50, 49, 48]);
  expect(viewOf(earlier).belongingTo(2)?.isAsked).toBe(true);
});

/** A cluster that began with one partition, which has since moved all its keys to the third. */
function setup() {
  const tableOf = (version: number, ...partitions: readonly number[]) =>
    RoutingTable.decode(
      RoutingTable.encode({
        version,
        slots: partitions.map((partition, first) => ({ first, partition })),
        leaseHomes: 1,
        holdersKnown: true,
        numbering: Numbering.settled,
      }),
    );
  let changed = (): void => {};
  const onChange = (fn: () => void): void => {
    changed = fn;
  };
  const routing = { table: tableOf(1, 3), onChange, ownsKeys: true };
  const requested: number[] = [];
  const groups = [1, 2, 3].map((id) => {
    const reader = { closedRevision: async () => requested.push(id) };
    return { id, isHere: true, store: { routing }, reader, closed: { revision: 0 } } as unknown as GroupHandle;
  });
  const router = createRouter(groups);
  const follow = (version: number, ...partitions: readonly number[]): void => {
    routing.table = tableOf(version, ...partitions);
    changed();
  };
  return { router, follow, requested };
}

it('H6: later reads use a revision at or after all completed key moves', () => {
  const table = RoutingTable.decode(RoutingTable.encode({ ...first, past: [{ until: 30 }, { until: 20 }] }));
  const store = { routing: { table, onChange: () => {} } };
  const seen = new SeenRevision();
  createRouter(
    [1, 2, 3].map((id) => ({ id, store }) as unknown as GroupHandle),
    undefined,
    seen,
  );
  expect(seen.revision).toBe(30);
});

const idsOf = (groups: readonly GroupHandle[]): number[] => groups.map(({ id }) => id);

it('H8: the partitions in use are those that own keys or store leases', () => {
  const { router, follow } = setup();
  expect(idsOf(router.inUse)).toEqual([1, 3]);
  follow(2, 2);
  expect(idsOf(router.inUse)).toEqual([1, 2]);
});

it('H8: a new key owner is usable once its closed revision reaches what the other owners had when the node learned of it, even after further changes', () => {
  const { router, follow } = setup();
  const [, heir, giver] = router.groups as [GroupHandle, GroupHandle, GroupHandle];
  const isUsableAt = (revision: number): boolean => {
    Object.assign(heir.closed, { revision });
    return areClosedRevisionsUsable(router.routes, [heir]);
  };
  Object.assign(giver.closed, { revision: 50 });
  follow(2, 2);
  expect([1, 49, 50].map(isUsableAt)).toEqual([false, false, true]);
  Object.assign(giver.closed, { revision: 70 });
  follow(3, 2);
  expect([49, 50].map(isUsableAt)).toEqual([false, true]);
});

it('H8: a new owner must reach the highest closed revision of the previous owners', () => {
  const { router, follow } = setup();
  const [behind, heir, ahead] = router.groups as [GroupHandle, GroupHandle, GroupHandle];
  follow(2, 1, 3);
  Object.assign(behind.closed, { revision: 10 });
  Object.assign(ahead.closed, { revision: 50 });
  follow(3, 1, 3, 2);
  const isUsableAt = (revision: number): boolean => {
    Object.assign(heir.closed, { revision });
    return areClosedRevisionsUsable(router.routes, [heir, ahead]);
  };
  expect([10, 49, 50].map(isUsableAt)).toEqual([false, false, true]);
});

it('H8: work on all partitions in use is accepted only if an owner knows of no newer table afterwards', async () => {
  const { router, follow, requested } = setup();
  const rerouting = { run: <T>(attempt: (leftMs: number) => Promise<T>) => attempt(1) };
  const work = async (groups: readonly GroupHandle[]) => idsOf(groups);
  expect(await withGroupsInUse({ router, rerouting }, work)).toEqual([1, 3]);
  expect(requested).toEqual([3]);
  const overtaken = withGroupsInUse({ router, rerouting }, async () => follow(2, 2));
  await expect(overtaken).rejects.toThrow(errors.misrouted().message);
});
