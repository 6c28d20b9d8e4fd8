// Transfers the leadership of one group and waits for the outcome.

import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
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
    const hasEnded = (): boolean => group.leadership.leader === to || isClosed();
    if (!(await poll(host.runtime, hasEnded, limits.leaderTransferPollMs, electionMs * 2))) throw errors.timeout();
    if (group.leadership.leader !== to) throw errors.stopped();
  };
  const { spareVoters } = host;
  return spareVoters?.of(group.id).includes(to) ? spareVoters.withVote(to, electionMs * 2, transfer) : transfer();
}
