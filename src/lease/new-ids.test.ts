import { expect, it } from 'vitest';
import { Dice } from '../../jepsen-lite/search/model/profile.js';
import { RoutingTable, type RoutingTableInit } from '../../proto/gen/routing.js';
import { seeds } from '../../test/support/seeds.js';
import { leaseRangeOf } from '../mvcc/tables/lease-ranges.js';
import type { Router } from '../placement/routing/router-types.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import { NO_NODE } from '../raft/raft-types.js';
import { pickLeaseId } from './new-ids.js';

const PARTITIONS = [1, 2, 3, 4];

const runsOf = (partitions: readonly number[]) => partitions.map((partition, first) => ({ first, partition }));
const rangeOf = (partition: number, active: boolean) => ({ prefix: 100 + partition, partition, active });
const prefixOf = (partition: number) => ({ prefix: Buffer.from(`${partition}/`), partition });

/** The partitions that get any of 100 new leases. */
function homesOf(init: RoutingTableInit, leaderless: readonly number[], dice: Dice): number[] {
  const table = RoutingTable.decode(RoutingTable.encode({ leaseHomes: 1, ...init }));
  const router = {
    routes: { view: new RoutingView(PARTITIONS.length, table) },
    groups: PARTITIONS.map((partition) => ({ leadership: { leader: leaderless.includes(partition) ? NO_NODE : 1n } })),
    forLease: () => ({ store: { lease: () => undefined } }),
  } as unknown as Router;
  const ids = Array.from({ length: 100 }, () => pickLeaseId(router, dice));
  return [...new Set(ids.map((id) => leaseRangeOf(table, id)?.partition ?? 1))].sort();
}

it('uses the first partition while slots move back to it from a partition that has no IDs yet', () => {
  const table = { slots: runsOf([2]), pending: true, nextSlots: runsOf([1, 2]), leaseRanges: [rangeOf(2, false)] };
  expect(homesOf(table, [], new Dice(1))).toEqual([1]);
});

it.each(seeds(20))('finds the best homes under any routing table (seed %i)', (seed) => {
  const dice = new Dice(seed);
  const someOf = (list: readonly number[]): number[] => list.filter(() => dice.chance(0.4));
  const drawOwners = (): number[] => [...new Set([dice.pick(PARTITIONS), ...someOf(PARTITIONS)])];
  for (let round = 0; round < 50; round++) {
    const owners = drawOwners();
    const pending = dice.chance(0.5);
    const nextOwners = pending ? drawOwners() : [];
    const withoutSlots = PARTITIONS.filter((partition) => ![...owners, ...nextOwners].includes(partition));
    const placed = someOf(withoutSlots);
    const nextPlaced = pending ? someOf(withoutSlots) : [];
    const leaseRanges = PARTITIONS.slice(1).map((partition) => rangeOf(partition, dice.chance(0.5)));
    const leaderless = someOf(PARTITIONS);
    const table = {
      slots: runsOf(owners),
      placed: placed.map(prefixOf),
      pending,
      nextSlots: runsOf(nextOwners),
      nextPlaced: nextPlaced.map(prefixOf),
      leaseRanges,
    };

    // Owning slots counts most, then being free of a placement rule, and then having a leader.
    const rank = (partition: number): number =>
      (owners.includes(partition) ? 4 : 0) +
      ([...placed, ...nextPlaced].includes(partition) ? 0 : 2) +
      (leaderless.includes(partition) ? 0 : 1);
    const withIds = [1, ...leaseRanges.filter(({ active }) => active).map(({ partition }) => partition)];
    const best = Math.max(...withIds.map(rank));
    expect(homesOf(table, leaderless, dice)).toEqual(withIds.filter((partition) => rank(partition) === best));
  }
});
