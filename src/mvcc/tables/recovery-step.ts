// The log entries of a partition recovery (section P of docs/design/rules.md). Each replaces the recovery record in the
// placement table, and names the state that it was planned on.

import { RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import type { Recovery } from '../../../proto/gen/placement.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';
import type { MemberTableView } from './member-table.js';
import { isSameTable } from './routing-stamp.js';

/** Whether `partition`, or by default any partition, is being recovered. */
export const isRecovering = (recovery: Recovery | undefined, partition?: number): boolean =>
  recovery !== undefined &&
  recovery.phase !== RecoveryPhase.RECOVERED &&
  (partition === undefined || recovery.partitions.some((one) => one.partition === partition));

/** P5: throws recoveryPlanChanged unless `next` was planned on the current record, members and routing table. */
export function checkRecoveryStep(
  next: Recovery,
  current: Recovery | undefined,
  { members }: Pick<MemberTableView, 'members'>,
  routing: RoutingTable,
): void {
  if (next.step !== (current?.step ?? 0) + 1) throw errors.recoveryPlanChanged();
  if (next.plannedOn !== undefined && !isSameTable(next.plannedOn, routing)) throw errors.recoveryPlanChanged();
  if (next.phase !== RecoveryPhase.FENCED) return;
  const named = new Set([...next.lost, ...next.survivors].map(({ memberId }) => memberId));
  const isComplete = [...members.keys()].every((id) => named.has(id));
  if (!isComplete || !next.survivors.every(({ memberId }) => members.has(memberId))) throw errors.recoveryPlanChanged();
}
