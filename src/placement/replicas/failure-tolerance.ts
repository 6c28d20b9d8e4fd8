// How many more members may fail before some request fails for lack of a quorum.

import type { NodeId } from '../../raft/raft-types.js';
import type { Router } from '../routing/router-types.js';

/** Failures that one set of voters still tolerates; 0 if the quorum is already lost. */
export function failuresToleratedBy(voters: readonly NodeId[], isUp: (id: NodeId) => boolean): number {
  const quorum = Math.floor(voters.length / 2) + 1;
  return Math.max(0, voters.filter(isUp).length - quorum);
}

/** The minimum over the system group and the partitions in use, so it holds whichever members fail. */
export function failuresTolerated(router: Pick<Router, 'system' | 'inUse'>, isUp: (id: NodeId) => boolean): number {
  const { system, inUse } = router;
  const voterSets = [system, ...inUse].flatMap(({ id, isHere, store }) => {
    // Without a local replica, fall back to the voters in the placement table.
    if (!isHere) return [system.store.placement.voters.get(id) ?? []];
    const { voters, votersOutgoing } = store.confState;
    return votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
  });
  return Math.min(...voterSets.map((voters) => failuresToleratedBy(voters, isUp)));
}
