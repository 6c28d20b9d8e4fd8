// The parts of a snapshot's head that come from the system group, not from the partitions.

import { FactorSource } from '../../proto/gen/placement.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import {
  type SnapshotHead,
  type SnapshotMember,
  type SnapshotPlacement,
  SnapshotRouting,
} from '../../proto/gen/snapshot.js';
import { FIRST_PARTITION, SlotMap } from '../../proto/slots.js';
import type { MvccReads } from '../mvcc/read/state-reader.js';
import type { MvccStore } from '../mvcc/state-machine.js';
import { usersForSnapshot } from '../mvcc/tables/user-table.js';
import { formatRule } from '../placement/routing/routing-rules.js';
import { pairClusterIdsOf, primaryUrlHashesOf } from './standby/pairs.js';

type SystemState = Pick<
  MvccStore,
  'users' | 'limits' | 'routing' | 'placement' | 'abandoned' | 'memberTable' | 'standby'
>;

function locatedMembers({ memberTable: { members, zones, regions } }: SystemState): SnapshotMember[] {
  return [...members.values()]
    .map(({ ID, name }) => ({ name, zone: zones.get(ID) ?? '', region: regions.get(ID) ?? '' }))
    .filter(({ zone, region }) => zone !== '' || region !== '')
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * A change counts from the moment at which it was acknowledged, although its keys may still be moving. `partitions` is
 * the most that the cluster can have.
 */
export function routingOf(
  system: SystemState,
  partitions: number,
  table: RoutingTable = system.routing.table,
): SnapshotRouting {
  const placement = new Map<number, SnapshotPlacement>();
  for (const { prefix, partition } of table.pending ? table.nextPlaced : table.placed) {
    const restriction = system.placement.regions.get(partition);
    // Only the surviving replica of a system group can be behind the routing table.
    if (restriction === undefined) continue;
    const { regions, leaderRegion } = restriction;
    placement
      .getOrInsertComputed(partition, () => ({ prefixes: [], regions, leaderRegion, partition }))
      .prefixes.push(prefix);
  }
  const isMoving = table.pending && table.moving;
  const { runs } = new SlotMap(partitions, [], isMoving ? table.nextSlots : table.slots);
  const startedWithOne = partitions === 1 || table.leaseHomes > 0;
  const isUndivided = startedWithOne && runs.every(({ partition }) => partition === FIRST_PARTITION);
  const { factorSource, replicationFactor, sequencerRegion } = system.placement;
  const isFixed = factorSource === FactorSource.OPERATOR || factorSource === FactorSource.RESTORED;
  return {
    rules: (isMoving ? table.next : table.rules).map(formatRule),
    placement: [...placement.values()],
    slots: isUndivided ? [] : [...runs],
    replicationFactor: isFixed ? replicationFactor : 0,
    leaseRanges: table.leaseRanges
      .filter(({ active }) => active)
      .map(({ prefix, partition }) => ({ prefix, partition })),
    sequencerRegion,
    members: locatedMembers(system),
  };
}

export const unlessEmpty = (routing: SnapshotRouting): SnapshotRouting | undefined =>
  SnapshotRouting.encode(routing).length > 0 ? routing : undefined;

/** The space quota of a running member, as a head records it. */
export const headQuotaOf = ({ quotaBytes }: Pick<MvccReads, 'quotaBytes'>): number => quotaBytes || -1;

export function headTablesOf(
  system: SystemState,
  partitions: number,
  table?: RoutingTable,
): Pick<SnapshotHead, 'users' | 'limits' | 'routing' | 'abandoned' | 'epoch' | 'pairClusterIds' | 'primaryUrlHashes'> {
  const { users, limits, abandoned, standby } = system;
  return {
    users: users.revision > 1 ? usersForSnapshot(users) : undefined,
    limits: limits.revision > 0 ? { revision: limits.revision, limits: [...limits.limits] } : undefined,
    routing: unlessEmpty(routingOf(system, partitions, table)),
    abandoned: [...abandoned.ranges],
    epoch: standby.failover.epoch,
    pairClusterIds: pairClusterIdsOf(standby.failover),
    primaryUrlHashes: primaryUrlHashesOf(system),
  };
}
