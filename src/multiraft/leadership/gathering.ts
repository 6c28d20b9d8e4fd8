// Leader gathering: groups with the same voters share one leader while that node can handle the load (S6 of
// docs/design/rules.md).

import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { NO_NODE, type NodeId } from '../../raft/raft-types.js';

export interface VotingGroup {
  readonly id: number;
  readonly voters: readonly NodeId[];
  readonly leadership: { readonly leader: NodeId };
}

export interface Gathering {
  /**
   * Target node for each group that `self` should give up: the node that leads the most groups with the same voters.
   */
  readonly places: ReadonlyMap<number, NodeId>;
  /** Groups whose set of voters no other group has. */
  readonly alone: ReadonlySet<number>;
}

/** Returns a map key that is equal for equal sets of voters. */
export const votersOf = (voters: readonly NodeId[]): string => [...voters].sort().join();

export function gathering(self: NodeId, groups: Iterable<VotingGroup>): Gathering {
  const byVoters = new Map<string, VotingGroup[]>();
  for (const group of groups) {
    // The system group is not gathered: it has its own load, since every member sends requests to its leader.
    if (group.id === SYSTEM_GROUP || !group.voters.includes(self)) continue;
    const voters = votersOf(group.voters);
    const alike = byVoters.get(voters);
    if (alike === undefined) byVoters.set(voters, [group]);
    else alike.push(group);
  }
  const places = new Map<number, NodeId>();
  const alone = new Set<number>();
  for (const alike of byVoters.values()) {
    const [first] = alike;
    if (alike.length === 1 && first !== undefined) alone.add(first.id);
    const place = leaderOfMost(alike);
    if (place === self || place === NO_NODE) continue;
    for (const { id, leadership } of alike) if (leadership.leader === self) places.set(id, place);
  }
  return { places, alone };
}

/** Returns the node that leads the most groups. Ties go to the lowest ID, so that all nodes make the same choice. */
function leaderOfMost(groups: readonly VotingGroup[]): NodeId {
  const led = new Map<NodeId, number>();
  for (const { leader } of groups.map(({ leadership }) => leadership)) {
    if (leader !== NO_NODE) led.set(leader, (led.get(leader) ?? 0) + 1);
  }
  let [most, count] = [NO_NODE, 0];
  for (const [node, leads] of led) if (leads > count || (leads === count && node < most)) [most, count] = [node, leads];
  return most;
}
