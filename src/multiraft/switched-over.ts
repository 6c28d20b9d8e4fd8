// Tells whether state that was just read may be outdated by a standby that has taken over (docs/design/recovery.md).

import { isSwitchedOver } from '../mvcc/apply/corrupt-alarm.js';
import type { GroupHandle } from './group-handle.js';

/**
 * Call it after the read has caught up with its partitions. A switchover marks the system group, and then raises every
 * partition's fence. So if a partition's fence is ahead, this member may not have applied the mark yet.
 */
export function mayHaveSwitchedOver({ store }: GroupHandle, partitions: readonly GroupHandle[]): boolean {
  for (const partition of partitions) if (partition.store.users.fence > store.users.fence) return true;
  return isSwitchedOver(store);
}

/** Rejects with RpcError if this member has no mark, and cannot catch up with the system group. */
export async function hasSwitchedOver(system: GroupHandle): Promise<boolean> {
  if (!isSwitchedOver(system.store)) await system.readIndex();
  return isSwitchedOver(system.store);
}
