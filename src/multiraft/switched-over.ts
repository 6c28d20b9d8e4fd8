// Tells whether state that was just read may be outdated by a standby that has taken over (docs/design/standby.md).

import type { FailoverState } from '../../proto/gen/standby.js';
import { isSwitchedOver } from '../mvcc/apply/corrupt-alarm.js';
import { isFormerPrimary } from '../mvcc/tables/standby-table.js';
import type { GroupHandle } from './group-handle.js';

type Store = GroupHandle['store'];

/** Whether the cluster has served its pair's clients, and is now a standby or has paused to become one. */
export const isDemoted = ({ standby }: Store): boolean => standby.isReadOnly && isFormerPrimary(standby.failover);

const refusesClients = (system: Store): boolean => isDemoted(system) || isSwitchedOver(system);

/** A loss of writes starts another history for clients, but not for members and backups. */
export function clientIncarnationOf(system: Store, { lostHistories }: FailoverState = system.standby.failover): bigint {
  const recoveries = system.placement.recovery?.count ?? 0;
  return BigInt.asUintN(64, system.memberTable.incarnation + BigInt(recoveries + lostHistories));
}

/**
 * X5: call it after the read has caught up with its partitions. Each logs the demotion, or else a higher fence that follows
 * the mark, and this member may have applied that before the system group's entry.
 */
export function mayHaveSwitchedOver({ store }: GroupHandle, partitions: readonly GroupHandle[]): boolean {
  for (const partition of partitions)
    if (partition.store.users.fence > store.users.fence || isDemoted(partition.store)) return true;
  return refusesClients(store);
}

/** Rejects with RpcError if this member does not know of a switchover, and cannot catch up with the system group. */
export async function hasSwitchedOver(system: GroupHandle): Promise<boolean> {
  if (!refusesClients(system.store)) await system.readIndex();
  return refusesClients(system.store);
}
