// The conditions under which no keys move between partitions.

import { errors } from '../../errors.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { corruptionStopsWrites, hasCorruptAlarm, isSwitchedOver, tiedGroupOf } from '../../mvcc/apply/corrupt-alarm.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { ClusterSpace } from '../space/cluster-space.js';

export interface MoveConditions {
  readonly system: GroupHandle;
  /** Undefined: space is unlimited. */
  readonly space?: Pick<ClusterSpace, 'hasFullDisk' | 'view'> | undefined;
}

/**
 * Keys are read at the partitions' leaders, and pass through the system group's. So a corrupt member blocks moves only
 * while it leads that group, or if a partition has no sound voter to lead it (divergence/quarantine.ts). NOSPACE does not
 * block them, because a full cluster gets space by moving keys to new members.
 */
export function alarmBlocksMoves({ store, leadership }: Pick<GroupHandle, 'store' | 'leadership'>): boolean {
  if (corruptionStopsWrites(store) || isSwitchedOver(store)) return true;
  if (store.alarms.some(({ memberID }) => tiedGroupOf(memberID) !== undefined)) return true;
  const isCorrupt = (id: NodeId): boolean => hasCorruptAlarm(store.alarms, id);
  const hasNoSoundVoter = (voters: readonly NodeId[]): boolean => voters.length > 0 && voters.every(isCorrupt);
  return isCorrupt(leadership.leader) || [...store.placement.voters.values()].some(hasNoSoundVoter);
}

/** Moved keys are stored twice until history is compacted, so a move would also fill the other disks of its partitions. */
export function diskBlocksMove({ system, space }: MoveConditions, partitions: readonly number[]): boolean {
  const { voters } = system.store.placement;
  return partitions.some((partition) => voters.get(partition)?.some((id) => space?.hasFullDisk(id)));
}

/** Throws RpcError if a move among these partitions that began now would have to wait for an operator. */
export function checkKeysCanMove(conditions: MoveConditions, partitions: readonly number[]): void {
  if (alarmBlocksMoves(conditions.system)) throw errors.moveBlockedByAlarm();
  if (diskBlocksMove(conditions, partitions)) throw errors.moveBlockedByDisk();
}
