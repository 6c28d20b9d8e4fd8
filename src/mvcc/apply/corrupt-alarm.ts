// Decides which members refuse writes under a CORRUPT alarm (docs/design/divergence.md).

import { type AlarmMember, AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeId } from '../../raft/raft-types.js';

/** etcd's member ID for an alarm that is about the whole cluster. */
export const WHOLE_CLUSTER = 0n;

export const hasCorruptAlarm = (alarms: readonly AlarmMember[], member: NodeId): boolean =>
  alarms.length > 0 && alarms.some(({ alarm, memberID }) => alarm === AlarmType.CORRUPT && memberID === member);

/**
 * Whether every member refuses writes. An alarm for one member stops only that member. While the cluster's
 * `incarnation` ID is 0, it may have members of an earlier release, which refuse writes under any CORRUPT alarm. All
 * replicas must apply entries alike, so any CORRUPT alarm then stops all writes.
 */
export function corruptionStopsWrites(alarms: readonly AlarmMember[], incarnation: bigint): boolean {
  if (incarnation !== 0n) return hasCorruptAlarm(alarms, WHOLE_CLUSTER);
  return alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT);
}
