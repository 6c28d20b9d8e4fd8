// How many more members may fail before some request fails for lack of a quorum.

import type { NodeId } from '../raft/types.js';
import type { Router } from './types.js';

/** Of one set of voters; 0 also when the quorum is lost already. */
export function failuresToleratedBy(voters: readonly NodeId[], isUp: (id: NodeId) => boolean): number {
  const quorum = Math.floor(voters.length / 2) + 1;
  return Math.max(0, voters.filter(isUp).length - quorum);
}

/** The lowest figure of the system group and the partitions in use, whichever members fail. */
export function failuresTolerated(router: Pick<Router, 'system' | 'inUse'>, isUp: (id: NodeId) => boolean): number {
  const { system, inUse } = router;
  const voterSets = [system, ...inUse].flatMap(({ id, isHere, store }) => {
    // Without a replica, the placement table is the best that this member knows.
    if (!isHere) return [system.store.placement.voters.get(id) ?? []];
    const { voters, votersOutgoing } = store.confState;
    return votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
  });
  return Math.min(...voterSets.map((voters) => failuresToleratedBy(voters, isUp)));
}
