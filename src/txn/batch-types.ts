// Types for a batch of cross-partition transactions, and for the commit record (the decision) that the coordinator logs
// for it.

import type { DecidedAnswer, WriteId } from '../../proto/gen/answers.js';
import type { RoutingStamp, RoutingTable } from '../../proto/gen/routing.js';
import type { TxnRequest } from '../../proto/gen/rpc.js';
import type { TxnAnswer, TxnChange, TxnName } from '../../proto/gen/txn.js';

/** A transaction's idempotency key, with a fingerprint to detect a different request under the same key. */
export interface OnceId {
  readonly id: WriteId;
  readonly fingerprint: number;
  /** The encoded request, as the client sent it. */
  readonly request: Uint8Array;
  /** G4: an earlier attempt has committed, and a participant has its response. */
  readonly hasCommitted?: boolean;
}

/**
 * A job that runs while its partitions are locked for a two-phase commit. `revision` resolves to the revision for its
 * changes. The job resolves to the commit decision to log, or to undefined to abort.
 */
export type Work = (name: TxnName, revision: Promise<number>) => Promise<Decided | undefined>;

/** What a batch commits. `parts`, `copied` and `records` are staged in the partitions, and the rest is the decision. */
export interface Decided {
  /** Changes, by partition. */
  readonly parts: ReadonlyMap<number, readonly TxnChange[]>;
  /** The revision of the last change. */
  readonly revision: number;
  readonly leases?: Uint8Array;
  /** Whether the leases take consecutive revisions that end at `revision`. */
  readonly hasLeaseRevisions?: boolean;
  readonly answers?: readonly DecidedAnswer[];
  /** The routing table that applies from `revision` on. */
  readonly route?: RoutingTable;
  /**
   * The routing table and leader term that `route` was planned on. The entry is rejected if either has changed (H9).
   */
  readonly plannedOn?: RoutingStamp | undefined;
  /**
   * The entry is rejected unless the system group's fence (the auth revision of the last permission loss) is below this
   * (U6).
   */
  readonly fenceBelow?: number;
  /** Idempotency records to copy, for writes whose keys may move to other partitions. */
  readonly copied?: readonly DecidedAnswer[];
  /** G4: the idempotency records whose responses contain values, by partition. */
  readonly records?: ReadonlyMap<number, readonly DecidedAnswer[]>;
}

export interface WaitingTxn {
  readonly request: TxnRequest;
  /** The encoded `LeaseLife` of each lease to revoke. If there are any, `request` is empty. */
  readonly leases: Uint8Array;
  /** Set if the transaction has an idempotency key. */
  readonly once: OnceId | undefined;
  /** A job to run instead of `request`, in a batch of its own. */
  readonly work?: Work;
  /** All partitions that the transaction touches. */
  readonly groups: readonly number[];
  /** The ordinal (`rankOf`) of the routing table that the sender used to attach the request's leases. 0 if unknown. */
  readonly routingRank?: number;
  /** The auth revision of the last permission loss that was known when the request was authorized (U6). */
  readonly fence?: number;
  /** Only the first call to `answer` or `fail` has an effect. */
  answer(answer: TxnAnswer): void;
  fail(error: Error): void;
}
