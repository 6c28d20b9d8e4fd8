// Pins the sequencer to a region. The pin is a field of the placement table, which the leader balancer follows (L5).

import type { PlacementListResponseInit } from '../../../proto/gen/hexkeep.js';
import { Placement } from '../../../proto/gen/placement.js';
import type { Caller } from '../../../proto/gen/users.js';
import { Code } from '../../errors.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { Router } from '../routing/router-types.js';
import { regionProblem } from './member-region.js';
import { checkRegionsExist, refuse } from './placement-plan.js';

/** An empty `region` removes the pin. Rejects with RpcError. */
export async function pinSequencer(system: GroupHandle, region: string, caller: Caller | undefined): Promise<void> {
  await system.readIndex();
  if (region !== '') {
    const problem = regionProblem(region);
    if (problem !== undefined) refuse(Code.invalidArgument, problem);
    checkRegionsExist([region], system.store.memberTable);
  }
  const entry = withCaller(Placement.encode({ sequencerRegion: region }), caller);
  const { error } = await system.propose(CommandKind.place, entry);
  if (error !== undefined) throw error;
}

export function sequencerStatus({
  system,
  groups,
}: Pick<Router, 'system' | 'groups'>): Pick<PlacementListResponseInit, 'sequencerRegion' | 'sequencer'> {
  const { placement, memberTable, routing } = system.store;
  // While one partition holds all keys, its leader assigns the revisions.
  const { leader: memberId } = (routing.numbersItself ? (groups[0] as GroupHandle) : system).leadership;
  const member = memberTable.members.get(memberId);
  const region = memberTable.regions.get(memberId) ?? '';
  return {
    sequencerRegion: placement.sequencerRegion,
    sequencer: member && { memberId, name: member.name, region, leads: true },
  };
}
