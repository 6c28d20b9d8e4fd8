// What the parts of automatic membership share on a running member.

import type { JoinMember, JoinRequestInit } from '../../../../proto/gen/peer.js';
import type { Member, MemberInit } from '../../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../config.js';
import { limits } from '../../../limits.js';
import { CommandKind } from '../../../mvcc/state-machine-types.js';
import { encodeMemberChange, type MemberAction } from '../../../mvcc/tables/member-table.js';
import type { NodeId } from '../../../raft/raft-types.js';
import type { Runtime } from '../../../runtime/ports.js';
import type { Router } from '../../routing/router-types.js';
import type { JoinChannel } from './channel.js';
import type { JoinSettings } from './settings.js';

export interface MemberContext {
  readonly clusterId: bigint;
  readonly self: NodeId;
  readonly config: Pick<NodeConfig, 'name' | 'electionMs' | 'learnersMax'>;
  readonly settings: JoinSettings;
  readonly runtime: Runtime;
  readonly router: Pick<Router, 'system' | 'inUse'>;
  readonly channel: JoinChannel;
  /** True for this member itself. */
  readonly isConnected: (id: NodeId) => boolean;
}

/**
 * Commits a change as the leader of `term`. Rejects with RpcError. The strict reconfiguration check does not apply: it
 * refuses a learner while any voter is down. Each group still changes its voters only if a quorum stays reachable.
 */
export async function commitChange(
  { router }: MemberContext,
  term: number,
  action: MemberAction,
  member: MemberInit,
  learnersMax = 0,
): Promise<void> {
  const payload = encodeMemberChange(action, member, { learnersMax });
  const { error } = await router.system.propose(CommandKind.changeMember, payload, limits.requestTimeoutMs, term);
  if (error !== undefined) throw error;
}

/** The responses of the other connected members, by member ID. */
export async function queryMembers(context: MemberContext, request: JoinRequestInit): Promise<Map<NodeId, JoinMember>> {
  const { router, channel, self, clusterId, isConnected } = context;
  const others = [...router.system.store.memberTable.members.values()].filter(
    ({ ID }) => ID !== self && isConnected(ID),
  );
  const query = async ({ ID, peerURLs }: Member): Promise<[NodeId, JoinMember][]> => {
    const member = (await channel.requestAt(peerURLs, request))?.member;
    return member?.clusterId === clusterId && member.memberId === ID ? [[ID, member]] : [];
  };
  return new Map((await Promise.all(others.map(query))).flat());
}
