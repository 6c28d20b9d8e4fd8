// etcd's MoveLeader for a member with several groups, of which the target may hold only some.

import { errors } from '../../errors.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { GroupHandle } from '../group-handle.js';

/**
 * Gives up all groups that this member leads. etcd's tools choose any voting member as the target, so a partition of
 * which it has no replica goes to another voter. Rejects with RpcError unless `main` is transferred.
 */
export async function moveLeader(
  { main, system, groups }: { main: GroupHandle; system: GroupHandle; groups: readonly GroupHandle[] },
  target: NodeId,
): Promise<void> {
  const transfer = (group: GroupHandle): Promise<void> =>
    group === system || group.status().conf.voters.includes(target)
      ? group.transferLeadership(target)
      : group.handOver('moveLeader');
  if (main !== system && !main.status().conf.voters.includes(target)) {
    await system.readIndex();
    if (system.store.memberTable.members.get(target)?.isLearner !== false) throw errors.badLeaderTransferee();
  }
  await transfer(main);
  // Leaders are rebalanced over time, so the failure of a further transfer is not an error.
  await Promise.allSettled(
    [system, ...groups].filter((group) => group !== main && group.leadership.isLeader).map(transfer),
  );
}
