// The order in which voters campaign. It differs between groups, so that leaders spread over the nodes.

import type { NodeId } from '../../raft/raft-types.js';

/** What one replica needs to know to find its place in the election order. */
export interface Candidacy {
  readonly group: number;
  readonly self: NodeId;
  readonly voters: readonly NodeId[];
  isUp(peer: NodeId): boolean;
  /** S14: whether this node or a connected peer has just started. */
  isCold(node: NodeId): boolean;
}

/** Ticks between the campaigns of two consecutive voters: enough for the first to request votes. */
const TURN_TICKS = 2;

/**
 * Returns the ticks until this node campaigns after the leader's stream broke. Connected voters campaign in sequence,
 * because with random timeouts alone some of many groups would split the vote. Cold voters take the last turns.
 */
export function ticksUntilCampaign({ group, self, voters, isUp, isCold }: Candidacy): number {
  const first = voters.length === 0 ? 0 : group % voters.length;
  const inTurn = [...voters.slice(first), ...voters.slice(0, first)].filter((id) => id === self || isUp(id));
  inTurn.sort((a, b) => Number(isCold(a)) - Number(isCold(b)));
  return 1 + TURN_TICKS * Math.max(0, inTurn.indexOf(self));
}

/** Whether some of the connected voters are cold, and others are not. */
export function hasWarmAndCold({ self, voters, isUp, isCold }: Candidacy): boolean {
  const connected = voters.filter((id) => id === self || isUp(id));
  return connected.some(isCold) && !connected.every(isCold);
}

/**
 * Whether this node should campaign now. After a start of the whole cluster, one designated voter campaigns as soon as
 * it is connected to a quorum, without waiting for an election timeout. If a leader exists already, pre-vote protects
 * it.
 */
export function isFirstToCampaign({ group, self, voters, isUp }: Candidacy): boolean {
  const connected = voters.filter((id) => id === self || isUp(id));
  return voters[group % voters.length] === self && connected.length * 2 > voters.length;
}
