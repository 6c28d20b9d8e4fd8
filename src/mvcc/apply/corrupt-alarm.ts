// Decides which members refuse writes under a CORRUPT alarm (docs/design/operation.md).

import { AlarmAction, type AlarmMember, type AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { isEnabled, oldEntryRules, type Versioned } from '../../features.js';
import type { NodeId } from '../../raft/raft-types.js';

/** etcd's member ID for an alarm that is about the whole cluster. */
export const WHOLE_CLUSTER = 0n;

const MARKS = 2n ** 24n;
const FIRST_MARK = 2n ** 64n - MARKS;

/** The member ID of the CORRUPT alarm with which a standby marks its source for a switchover. */
export const switchoverMarkOf = (standbyId: bigint): bigint => FIRST_MARK + (standbyId % MARKS);

export const isSwitchoverMark = (member: NodeId): boolean => member >= FIRST_MARK;

/** The alarms without the two with which a switchover stops its source. */
export function withoutSwitchover(alarms: readonly AlarmMember[]): readonly AlarmMember[] {
  if (!alarms.some(({ memberID }) => isSwitchoverMark(memberID))) return alarms;
  return alarms.filter(
    ({ alarm, memberID }) => alarm !== AlarmType.CORRUPT || (memberID !== WHOLE_CLUSTER && !isSwitchoverMark(memberID)),
  );
}

export const hasCorruptAlarm = (alarms: readonly AlarmMember[], member: NodeId): boolean =>
  alarms.length > 0 && alarms.some(({ alarm, memberID }) => alarm === AlarmType.CORRUPT && memberID === member);

const FIRST_TIE_MARK = FIRST_MARK - MARKS;

/**
 * The member ID of the CORRUPT alarm for a group whose replicas differ without a majority. It is not WHOLE_CLUSTER, so
 * that the end of a tie disarms no alarm of an operator or a standby.
 */
export const tieMarkOf = (group: number): bigint => FIRST_TIE_MARK + BigInt(group);

/** Inverse of `tieMarkOf`; undefined for any other member ID. */
export const tiedGroupOf = (member: NodeId): number | undefined =>
  member >= FIRST_TIE_MARK && member < FIRST_MARK ? Number(member - FIRST_TIE_MARK) : undefined;

export const hasTieAlarm = (alarms: readonly AlarmMember[], group: number): boolean =>
  alarms.length > 0 && hasCorruptAlarm(alarms, tieMarkOf(group));

type Alarms = Versioned & { readonly alarms: readonly AlarmMember[] };

export const isSwitchedOver = (state: Pick<Alarms, 'alarms'>): boolean =>
  state.alarms.length > 0 &&
  state.alarms.some(({ alarm, memberID }) => alarm === AlarmType.CORRUPT && isSwitchoverMark(memberID));

/** Whether every member refuses writes. An alarm for one member stops only that member, once the cluster supports that. */
export function corruptionStopsWrites(state: Alarms): boolean {
  if (isEnabled(state, oldEntryRules.memberCorruptAlarms)) return hasCorruptAlarm(state.alarms, WHOLE_CLUSTER);
  return state.alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT);
}

/**
 * Whether the request raises the authorization fence (U6) with its alarm. Partitions then reject the writes that were
 * admitted before the alarm, also those of a member that has not applied it.
 */
export const raisesFence = (state: Versioned, { action, alarm, memberID }: AlarmRequest): boolean =>
  action === AlarmAction.ACTIVATE &&
  alarm === AlarmType.CORRUPT &&
  memberID === WHOLE_CLUSTER &&
  isEnabled(state, oldEntryRules.writeFence);

/**
 * The fence to log with a client's command. Invariant: no command carries the fence that an alarm has raised while that
 * alarm is active, because this throws instead.
 */
export function fenceForWrite(system: Alarms & { readonly users: { readonly fence: number } }): number {
  if (hasCorruptAlarm(system.alarms, WHOLE_CLUSTER)) throw errors.corrupt();
  return system.users.fence;
}
