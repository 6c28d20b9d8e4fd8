// The parts of a snapshot's head that come from the system group, not from the partitions.

import type { RoutingTable } from '../../proto/gen/routing.js';
import type { SnapshotHead, SnapshotPlacement, SnapshotRouting } from '../../proto/gen/snapshot.js';
import { getOrAdd } from '../collections.js';
import type { MvccReads } from '../mvcc/read/state-reader.js';
import { usersForSnapshot } from '../mvcc/tables/user-table.js';
import { formatRule } from '../placement/routing/routing-rules.js';

type SystemState = Pick<MvccReads, 'users' | 'limits' | 'routing' | 'placement' | 'abandoned'>;

/** A placement rule counts from the moment at which it was acknowledged, although its keys may still be moving. */
export function routingOf(system: SystemState, table: RoutingTable = system.routing.table): SnapshotRouting {
  const placement = new Map<number, SnapshotPlacement>();
  for (const { prefix, partition } of table.pending ? table.nextPlaced : table.placed) {
    const restriction = system.placement.regions.get(partition);
    // Only the surviving replica of a system group can be behind the routing table.
    if (restriction === undefined) continue;
    const { regions, leaderRegion } = restriction;
    getOrAdd(placement, partition, () => ({ prefixes: [], regions, leaderRegion, partition })).prefixes.push(prefix);
  }
  return { rules: table.rules.map(formatRule), placement: [...placement.values()], slots: [], replicationFactor: 0 };
}

/** A head has no routing if there are no rules. */
export const unlessEmpty = (routing: SnapshotRouting): SnapshotRouting | undefined =>
  routing.rules.length + routing.placement.length > 0 ? routing : undefined;

export function headTablesOf(
  system: SystemState,
  table?: RoutingTable,
): Pick<SnapshotHead, 'users' | 'limits' | 'routing' | 'abandoned'> {
  const { users, limits, abandoned } = system;
  return {
    users: users.revision > 1 ? usersForSnapshot(users) : undefined,
    limits: limits.revision > 0 ? { revision: limits.revision, limits: [...limits.limits] } : undefined,
    routing: unlessEmpty(routingOf(system, table)),
    abandoned: [...abandoned.ranges],
  };
}
