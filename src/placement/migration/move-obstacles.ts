// The conditions under which no keys move between partitions.

import { type AlarmMember, AlarmType } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import type { DiskPolicy } from '../../multiraft/disk-policy.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';

export interface MoveConditions {
  readonly system: GroupHandle;
  /** Moved keys are stored twice until history is compacted, and the space quota counts only one copy. */
  readonly disks?: Pick<DiskPolicy, 'isAnyFull'> | undefined;
}

/** NOSPACE does not block moves, because a full cluster gets space by moving keys to new members. */
export const alarmBlocksMoves = (alarms: readonly AlarmMember[]): boolean =>
  alarms.some(({ alarm }) => alarm !== AlarmType.NOSPACE);

/** Throws RpcError if a move that began now would have to wait for an operator. */
export function checkKeysCanMove({ system, disks }: MoveConditions): void {
  if (alarmBlocksMoves(system.store.alarms)) throw errors.moveBlockedByAlarm();
  if (disks?.isAnyFull === true) throw errors.moveBlockedByDisk();
}
