// Propagates the system group's authorization fence to the partitions (rule U6 of docs/design/rules.md). After logging
// the fence, a partition rejects every write that was authorized before the permission change, however long the write
// was queued and whether or not its caller is still waiting.

import { EMPTY } from '../../proto/wire.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Jobs } from '../multiraft/jobs.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { retryPauses } from '../runtime/retry.js';

export interface Partitions {
  readonly groups: readonly GroupHandle[];
  /** Whether the partition's group has been created, according to this member's replica of the system group. */
  readonly exists: (id: number) => boolean;
  readonly jobs: Jobs;
}

/**
 * Has each partition's leader bring its fence up to the system group's, because the partition may be new or may have
 * been unavailable during the permission change. The returned function resolves when every partition has applied the
 * system group's current fence, and so rejects writes that were authorized before it. It rejects with RpcError.
 */
export function followFences(system: GroupHandle, partitions: Partitions): () => Promise<void> {
  const { users } = system.store;
  const groups = partitions.groups.filter((group) => group !== system);
  const wake = partitions.jobs.onDemand({
    name: 'authorization-fence',
    groups,
    intervalMs: retryPauses.backgroundMs,
    runsOnStandby: true,
    due: ({ store }) => store.users.fence < users.fence && users.fence,
    run: (term, fence) => term.log(CommandKind.raiseFence, EMPTY, undefined, { fence }),
  });
  users.onChange(wake);
  return async () => {
    if (groups.length === 0) return;
    const { fence } = users;
    // A group that is created after this read gets the fence from its first leader, before it has keys.
    await system.readIndex();
    const behind = groups.filter(({ id, store }) => partitions.exists(id) && store.users.fence < fence);
    await Promise.all(behind.map((group) => group.propose(CommandKind.raiseFence, EMPTY, undefined, 0, { fence })));
  };
}
