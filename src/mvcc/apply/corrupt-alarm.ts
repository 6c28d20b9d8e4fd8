// Decides which members refuse writes under a CORRUPT alarm (docs/design/divergence.md).

import { type AlarmMember, AlarmType } from '../../../proto/gen/rpc.js';
import { features, isEnabled, type Versioned } from '../../features.js';
import type { NodeId } from '../../raft/raft-types.js';

/** etcd's member ID for an alarm that is about the whole cluster. */
export const WHOLE_CLUSTER = 0n;

export const hasCorruptAlarm = (alarms: readonly AlarmMember[], member: NodeId): boolean =>
  alarms.length > 0 && alarms.some(({ alarm, memberID }) => alarm === AlarmType.CORRUPT && memberID === member);

/** Whether every member refuses writes. An alarm for one member stops only that member, once the cluster supports that. */
export function corruptionStopsWrites(state: Versioned & { readonly alarms: readonly AlarmMember[] }): boolean {
  if (isEnabled(state, features.memberCorruptAlarms)) return hasCorruptAlarm(state.alarms, WHOLE_CLUSTER);
  return state.alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT);
}
