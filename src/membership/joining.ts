// Decides when a joining member or a promoted learner is ready. The system group is small, so a member catches up with
// it long before it has the keys. A member that reports ready should provide the same failure tolerance as in etcd.

import { mayHold } from '../mvcc/tables/region-checks.js';
import type { PlacementOperations } from '../placement/operator-requests.js';
import { spareVotersOf } from '../placement/replicas/system-voters.js';
import type { Router } from '../placement/routing/router-types.js';
import type { ClusterSpace } from '../placement/space/cluster-space.js';
import { membersOf } from '../raft/conf-change.js';
import type { NodeId } from '../raft/raft-types.js';
import { poll } from '../runtime/poll.js';
import type { Runtime } from '../runtime/ports.js';

/** A learner may be promoted once it has this fraction of the leader's log (the same threshold as etcd). */
const READY_SHARE = 0.9;
const POLL_MS = 20;

export const isInSync = (matchIndex: number, leaderIndex: number): boolean => matchIndex >= leaderIndex * READY_SHARE;

type Space = Pick<ClusterSpace, 'canHoldAll'>;

/** Whether a learner has caught up with the partitions that it holds. Rejects with RpcError if a partition has no leader. */
export async function hasCaughtUp(
  { inUse, system }: Pick<Router, 'inUse' | 'system'>,
  operations: Pick<PlacementOperations, 'show'>,
  space: Space,
  id: NodeId,
): Promise<boolean> {
  if (space.canHoldAll(id) === false) return true;
  const { placement, memberTable } = system.store;
  const held = inUse.filter(
    (group) => group !== system && mayHold(placement.regions.get(group.id), memberTable.regions.get(id)),
  );
  const shown = await Promise.all(held.map((group) => operations.show(group.id)));
  return shown.every(({ replicas, commitIndex }) =>
    replicas.some(({ memberId, matchIndex }) => memberId === id && isInSync(matchIndex, commitIndex)),
  );
}

/**
 * Whether a member is a voter or a spare voter of the system group and, if there is only one partition and every member
 * should replicate it, votes in that partition too, unless it has no space for it.
 */
export function votesWhereNeeded(
  { inUse, system }: Pick<Router, 'inUse' | 'system'>,
  space: Space,
  id: NodeId,
): boolean {
  const { confState, memberTable, placement } = system.store;
  if (!confState.voters.includes(id) && !spareVotersOf(system.store).includes(id)) return false;
  const voters = [...memberTable.members.values()].filter((m) => !m.isLearner && !memberTable.leaving.has(m.ID));
  // With several partitions, a partition without quorum must not keep this member from serving the others.
  if (inUse.length > 1 || voters.length > placement.replicationFactor) return true;
  return inUse.every(({ store }) => store.confState.voters.includes(id)) || space.canHoldAll(id) === false;
}

/**
 * Resolves when this member is a voter or, for a learner, is in the configuration of the only partition (with several
 * partitions a learner does not wait). Resolves immediately if it is stopping or being removed.
 */
export async function waitUntilVoting(
  router: Pick<Router, 'inUse' | 'system'>,
  space: Space,
  self: NodeId,
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  isStopping: () => boolean,
): Promise<void> {
  const isReady = (): boolean => {
    const { members, leaving } = router.system.store.memberTable;
    const member = members.get(self);
    if (isStopping() || member === undefined || leaving.has(self)) return true;
    if (!member.isLearner) return votesWhereNeeded(router, space, self);
    const { inUse } = router;
    if (inUse.length > 1 || space.canHoldAll(self) === false) return true;
    return inUse.every(({ store }) => membersOf(store.confState).has(self));
  };
  await poll(runtime, isReady, POLL_MS);
}
