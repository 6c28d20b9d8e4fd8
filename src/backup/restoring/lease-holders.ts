// Finds the partitions with keys of each lease from a snapshot alone, because the members that restore a lease's home
// may not hold those partitions.

import { EventType } from '../../../proto/gen/kv.js';
import type { SnapshotChange, SnapshotLease } from '../../../proto/gen/snapshot.js';
import { toName } from '../../bytes.js';
import { ENDED_LEASE } from '../../mvcc/format/snapshot-lease.js';

export interface HeldLease {
  readonly lease: SnapshotLease;
  /** F1: includes every partition with keys of the lease. As in a running cluster, others may have had some earlier. */
  readonly partitions: number[];
}

function include({ partitions }: HeldLease, partition: number): void {
  if (!partitions.includes(partition)) partitions.push(partition);
}

export class LeaseHolders {
  readonly #leases = new Map<bigint, HeldLease>();
  /** By name, the existing keys whose lease is not in the snapshot. Most are deleted later in the history. */
  readonly #orphans = new Map<string, { readonly ID: bigint; readonly partition: number }>();
  /** The number of leases in the snapshot. */
  count = 0;

  addLease(lease: SnapshotLease): void {
    this.count = this.#leases.set(lease.ID, { lease, partitions: [] }).size;
  }

  /** Changes must be added in order, after all leases. */
  addChange({ type, kv, came }: SnapshotChange, partition: number): void {
    // A key that has left a partition may have arrived in another.
    if (kv === undefined || (type === EventType.DELETE && came > 0)) return;
    if (this.#orphans.size > 0) this.#orphans.delete(toName(kv.key));
    if (type === EventType.DELETE || kv.lease === 0n) return;
    const held = this.#leases.get(kv.lease);
    if (held === undefined) this.#orphans.set(toName(kv.key), { ID: kv.lease, partition });
    else include(held, partition);
  }

  /** Returns the snapshot's leases, and those that have ended but still have keys. */
  finish(): Iterable<HeldLease> {
    for (const { ID, partition } of this.#orphans.values()) {
      const ended = this.#leases.getOrInsertComputed(ID, () => ({ lease: { ...ENDED_LEASE, ID }, partitions: [] }));
      include(ended, partition);
    }
    return this.#leases.values();
  }
}
