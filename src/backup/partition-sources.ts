// Reads each partition's part of a cluster snapshot. The code that merges the parts reaches the partitions only through
// this file.

import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import { errors, invariant } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import type { StateView } from '../mvcc/state/state-view.js';
import { stateAt } from '../mvcc/state-transfer.js';
import { remotePart } from './remote-part.js';

type Blocks = AsyncGenerator<SnapshotBlock, void, void>;

/**
 * Yields the contents of a partition (numbered from 1) at exactly `revision`, as in proto/snapshot.proto: a head,
 * leases, changes.
 *
 * - `revision` must have been assigned before the call.
 * - The first block is yielded once the part is frozen. After that, writes, compactions and leader changes do not
 *   affect it, however slowly it is read. It may fail if its member is lost and history is compacted too.
 * - Only a few blocks are held in memory. A caller that stops early must call `return`.
 * - Throws `compacted` instead of yielding the first block if the revision has been compacted, and RpcError if the
 *   partition does not respond in time.
 */
export type ReadPart = (partition: number, revision: number) => Blocks;

type Services = Pick<NodeServices, 'router' | 'runtime'>;

/** Reads each part from the local replica, or from the partition's leader if there is no local replica. */
export function partsOf({ router, runtime }: Services): ReadPart {
  return async function* (partition, revision) {
    const group = router.groups[partition - 1];
    invariant(group !== undefined, `a snapshot requested unknown partition ${partition}`);
    const view = await frozenAt(group, revision);
    if (view !== undefined) yield* stateAt(view, revision);
    else yield* remotePart(group, revision, runtime.timers);
  };
}

/**
 * Returns a frozen view of the local replica that includes everything up to `revision`, or undefined if there is no
 * local replica.
 */
async function frozenAt(group: GroupHandle, revision: number): Promise<StateView | undefined> {
  const replica = ReplicaView.of(group);
  if (replica === undefined) return undefined;
  try {
    // Wait until the partition can apply no more writes at or below `revision` (B4). Each such write, including
    // cross-partition transactions, has then been applied here or will never be.
    if (group.closed.revision < revision) await group.readIndex();
    const { closed } = group;
    invariant(closed.revision >= revision, `partition ${group.id} has not closed snapshot revision ${revision}`);
  } catch (error) {
    if (errors.replicaGone.is(error)) return undefined;
    throw error;
  }
  const view = await group.store.frozen();
  if (!replica.isGone) return view;
  // The replica was removed in the meantime, and its data may have been cleared.
  await view.close();
  return undefined;
}
