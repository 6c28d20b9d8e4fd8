// Transfers the leadership of one group and waits for the outcome.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';
import { poll } from '../../runtime/poll.js';
import type { GroupHandle } from '../group-handle.js';
import type { GroupHost } from '../replica/group-host.js';
import type { GroupParts } from '../replica/replica-context.js';

/** Implements GroupHandle.transferLeadership. Waits for at most two election timeouts, and as long for a promotion. */
export async function transferLeadership<G extends GroupHandle>(
  group: G,
  to: NodeId,
  { raft, electionMs }: GroupParts,
  host: GroupHost<G>,
  isClosed: () => boolean,
): Promise<void> {
  const transfer = async (): Promise<void> => {
    if (!group.leadership.isLeader) throw errors.notLeader();
    const isVoter = raft.status().conf.voters.includes(to);
    if (!isVoter || to === host.self) throw errors.badLeaderTransferee();
    if (!raft.transferLeadership(to).ok) throw errors.notLeader();
    host.schedule(group);
    // A third member may win, such as the target of an earlier transfer. Waiting on would only delay a planned stop.
    const hasSuccessor = (): boolean => ![host.self, NO_NODE].includes(group.leadership.leader);
    // The target may have stopped at the same moment. The others elect a leader as soon as this member has stopped too.
    const areBothLeaving = (): boolean => host.leaving && host.peer(to)?.up !== true;
    const hasEnded = (): boolean => hasSuccessor() || areBothLeaving() || isClosed();
    await poll(host.runtime, hasEnded, limits.leaderTransferPollMs, electionMs * 2);
    if (group.leadership.leader !== to) throw isClosed() ? errors.stopped() : errors.timeout();
  };
  const { spareVoters } = host;
  return spareVoters?.of(group.id).includes(to) ? spareVoters.withVote(to, electionMs * 2, transfer) : transfer();
}
