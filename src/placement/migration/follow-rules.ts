// The part of a routing change that runs on a partition's leader.

import { RoutingFollow, RoutingFollowed, type RoutingFollowedInit, RoutingTable } from '../../../proto/gen/routing.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { fromOneReplica, ReplicaView } from '../../multiraft/remote/replica-view.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import { stampOf } from '../../mvcc/tables/routing-stamp.js';
import { findConflictingKeys } from './conflicting-keys.js';
import { usedLeasePrefixes } from './lease-spreading.js';

/**
 * Registers the handler with which a partition's leader follows routing changes. `partitions` is the number of
 * partitions.
 */
export function followRules(group: GroupHandle, partitions: number): void {
  const respond = async (body: Uint8Array): Promise<Uint8Array> => {
    const { table, countsOnly, page, checksLeases } = RoutingFollow.decode(body);
    invariant(table !== undefined, 'routing request without a routing table');
    if (!countsOnly) await follow(group, table);
    if (!table.pending && !checksLeases) return EMPTY;
    // H2, I11: another leader may have applied the table instead of this replica. The request must then go to that
    // leader.
    const replica = ReplicaView.of(group, { routingRank: countsOnly ? 0 : rankOf(table) });
    if (replica === undefined) throw errors.leaderChanged();
    const isScanned = table.pending && !table.moving;
    const found = isScanned ? await findConflictingKeys(group, partitions, table, page) : undefined;
    const stamp = stampOf(replica.store.routing.table, group.leadership.term);
    const leasePrefixes = checksLeases ? usedLeasePrefixes(replica) : [];
    return RoutingFollowed.encode({ ...found, ...revisionsOf(replica), stamp, leasePrefixes });
  };
  group.setLeaderHandler(PeerMethod.routingFollow, fromOneReplica(group, respond));
}

/**
 * Resolves when the table, or a newer one, is applied. It is applied locally unless this replica was discarded
 * meanwhile.
 */
async function follow(group: GroupHandle, table: RoutingTable): Promise<void> {
  if (rankOf(group.store.routing.table) >= rankOf(table)) return;
  const payload = RoutingTable.encode(table);
  const { error } = await group.propose(CommandKind.route, payload, limits.leaderCallTimeoutMs);
  if (error !== undefined) throw error;
}

const revisionsOf = ({ store }: Pick<GroupHandle, 'store'>): RoutingFollowedInit => ({
  revision: store.revision,
  compactRevision: Math.max(0, store.compactRevision),
});
