// What the parts of automatic membership share on a running member.

import type { JoinRequestInit } from '../../../proto/gen/peer.js';
import type { Member, MemberInit } from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../config.js';
import { limits } from '../../limits.js';
import type { PlaceCheck } from '../../multiraft/transport/place-check.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { encodeMemberChange, type MemberAction } from '../../mvcc/tables/member-table.js';
import type { Router } from '../../placement/routing/router-types.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { type JoinChannel, StopPhase } from './channel.js';
import type { Presence } from './scale-down.js';
import type { JoinSettings } from './settings.js';

export interface MemberContext {
  readonly clusterId: bigint;
  readonly self: NodeId;
  readonly config: Pick<
    NodeConfig,
    'name' | 'dataDir' | 'advertisePeerUrls' | 'electionMs' | 'learnersMax' | 'replaceAfterMs'
  >;
  readonly settings: JoinSettings;
  readonly runtime: Runtime;
  readonly router: Pick<Router, 'system' | 'inUse'>;
  readonly channel: JoinChannel;
  readonly place: PlaceCheck;
  /** Whether the cluster was restored from a snapshot. */
  readonly isRestored: boolean;
  /** True for this member itself. */
  readonly isConnected: (id: NodeId) => boolean;
  /** Whether a connected member's disk is stalled. No quorum counts on it, but it is not removed for that. */
  readonly isStalled: (id: NodeId) => boolean;
}

/**
 * Commits a change as the leader of `term`, or without it through any leader. Rejects with RpcError.
 * The strict reconfiguration check does not apply: it refuses a learner while any voter is down. Each group still
 * changes its voters only if a quorum stays reachable.
 */
export async function commitChange(
  { router }: MemberContext,
  term: number | undefined,
  action: MemberAction,
  member: MemberInit,
  learnersMax = 0,
): Promise<void> {
  const payload = encodeMemberChange(action, member, { learnersMax });
  const { error } = await router.system.propose(CommandKind.changeMember, payload, limits.requestTimeoutMs, term);
  if (error !== undefined) throw error;
}

/** The voters of the system group and of each partition in use. A joint configuration has two sets. */
export function voterSetsOf({ system, inUse }: MemberContext['router']): (readonly NodeId[])[] {
  return [system, ...inUse].flatMap(({ id, isHere, store }) =>
    isHere ? [store.confState.voters, store.confState.votersOutgoing] : [system.store.placement.voters.get(id) ?? []],
  );
}

/** The state of each other connected member, by member ID. */
export async function queryMembers(context: MemberContext, request: JoinRequestInit): Promise<Map<NodeId, Presence>> {
  const { router, channel, self, clusterId, isConnected, isStalled } = context;
  const connected = (): Member[] =>
    [...router.system.store.memberTable.members.values()].filter(({ ID }) => ID !== self && isConnected(ID));
  const query = async ({ ID, peerURLs }: Member): Promise<[NodeId, Presence]> => {
    const response = await channel.requestAt(peerURLs, request);
    // Such a member cannot announce its stop, but it counts for a quorum as much as in a cluster without --join.
    if (response === 'unmanaged' || response === 'wrong token') return [ID, { stopPhase: StopPhase.running }];
    const member = typeof response === 'string' ? undefined : response.member;
    return [ID, member?.clusterId === clusterId && member.memberId === ID ? member : {}];
  };
  const responses = new Map(await Promise.all(connected().map(query)));
  return new Map(connected().map(({ ID }) => [ID, { ...responses.get(ID), isStalled: isStalled(ID) }]));
}
