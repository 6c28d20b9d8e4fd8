// The interface through which services read a group, wherever its replicas are. replica-reader.ts implements it.

import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import type { Interval } from '../../mvcc/format/key-range.js';
import type { HashResult, LeaseOwner, TakeKeys } from '../../mvcc/state-machine-types.js';

export interface ReadAnswer {
  readonly response: RangeResponse;
  /** The response reflects every write at or below this revision. */
  readonly revision: number;
}

/** What one partition knows of a lease: its record and the keys attached to it there. */
export interface LeaseAttachments {
  /**
   * The log index that identifies this grant of the lease ID; undefined if the partition has no record of the lease.
   */
  readonly grantIndex: number | undefined;
  /** Only in the partition that stores the lease: the other partitions that may hold keys attached to it. */
  readonly partitions: readonly number[];
  readonly keys: readonly Uint8Array[];
  /** Only in the partition that stores the lease: the lease's version (see versionOf). Otherwise 0. */
  readonly version: number;
  readonly owner: LeaseOwner | undefined;
  /** The partition is not the lease's home, although an older routing table says so (F10). */
  readonly isElsewhere?: boolean;
}

export interface GroupReader {
  /**
   * Resolves to a closed revision: one at or below which the group will apply no more writes. It is at least the
   * highest revision that this node had seen at the time of the call.
   */
  closedRevision(): Promise<number>;
  /**
   * A linearizable range read. Throws RpcError. With `take`, the first keys may be passed to it instead of being returned;
   * after rangeCursorGone the caller must then discard them and read again.
   */
  range(request: RangeRequest, take?: TakeKeys): Promise<ReadAnswer>;
  /** Like `range`, at `revision`. The group must have applied all its writes at or below `revision`. */
  rangeAt(request: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse>;
  /** Like MvccStore.hashKv. The group must have applied all its writes at or below `revision`. */
  hashKv(revision: number, withHistory?: boolean): Promise<HashResult>;
  /**
   * A linearizable read of a lease and its keys. With `permitted`, `keys` holds only one key outside those intervals,
   * if the lease has such a key.
   */
  lease(id: bigint, permitted?: readonly Interval[]): Promise<LeaseAttachments>;
  /** The IDs of all leases that this partition stores and expires, or only those of `owner`. */
  leaseIds(owner?: string): Promise<bigint[]>;
}
