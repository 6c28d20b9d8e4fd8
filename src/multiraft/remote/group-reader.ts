// The interface through which services read a group, wherever its replicas are. replica-reader.ts implements it.

import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import type { Interval } from '../../mvcc/format/key-range.js';
import type { HashResult, LeaseOwner } from '../../mvcc/state-machine-types.js';

export interface ReadAnswer {
  readonly response: RangeResponse;
  /** The response reflects every write at or below this revision. */
  readonly revision: number;
}

/** A lease, or its stub, and the keys attached to it in one partition. */
export interface LeaseAttachments {
  /** The incarnation of the lease or its stub; undefined if the partition has neither. */
  readonly incarnation: number | undefined;
  /** In the home partition: the other partitions that may hold keys attached to the lease. */
  readonly partitions: readonly number[];
  readonly keys: readonly Uint8Array[];
  /** In the home partition: the lease's version (see versionOf). */
  readonly version: number;
  readonly owner: LeaseOwner | undefined;
}

export interface GroupReader {
  /** Resolves to a closed revision that is at least the highest revision this node had seen at the time of the call. */
  closedRevision(): Promise<number>;
  /** A linearizable range read. Throws RpcError. */
  range(request: RangeRequest): Promise<ReadAnswer>;
  /** Like MvccStore.rangeAt. `revision` must be closed. */
  rangeAt(request: RangeRequest, revision: number): Promise<RangeResponse>;
  /** Like MvccStore.hashKv. `revision` must be closed. */
  hashKv(revision: number): Promise<HashResult>;
  /**
   * A linearizable read of a lease and its keys. With `permitted`, `keys` holds only one key outside those intervals,
   * if the lease has such a key.
   */
  lease(id: bigint, permitted?: readonly Interval[]): Promise<LeaseAttachments>;
  /**
   * The IDs of all leases whose home is this partition, or only those of `owner`. Leaders of earlier releases ignore
   * `owner`.
   */
  leaseIds(owner?: string): Promise<bigint[]>;
}
