// What goes into a batch of cross-partition transactions, and the decision that comes out of it.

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
}

/**
 * A job that runs on prepared partitions. `revision` resolves to the revision for its changes. The job resolves to the
 * decision to log, or to undefined to abort.
 */
export type Work = (name: TxnName, revision: Promise<number>) => Promise<Decided | undefined>;

/** The contents of a batch's decision entry. */
export interface Decided {
  /** Changes, by partition. */
  readonly parts: ReadonlyMap<number, readonly TxnChange[]>;
  /** The revision of the last change. */
  readonly revision: number;
  readonly leases?: Uint8Array;
  readonly answers?: readonly DecidedAnswer[];
  /** The routing table that applies from `revision` on. */
  readonly route?: RoutingTable;
  /** H9: the table that `route` replaces. */
  readonly plannedOn?: RoutingStamp | undefined;
  /** U6: the decision is rejected unless the system group's fence is below this. */
  readonly fenceBelow?: number;
  /** Idempotency records to copy, for writes whose keys may move to other partitions. */
  readonly copied?: readonly DecidedAnswer[];
}

export interface WaitingTxn {
  readonly request: TxnRequest;
  /** Encoded incarnations of the leases to revoke. If there are any, `request` is empty. */
  readonly leases: Uint8Array;
  /** Set if the transaction has an idempotency key. */
  readonly once: OnceId | undefined;
  /** A job to run instead of `request`, in a batch of its own. */
  readonly work?: Work;
  /** All partitions that the transaction touches. */
  readonly groups: readonly number[];
  /** Rank of the routing table that the sender used to attach the request's leases. 0 if unknown. */
  readonly routingRank?: number;
  /** U6: the fence of the user table that authorized the request. */
  readonly fence?: number;
  /** Only the first call to `answer` or `fail` has an effect. */
  answer(answer: TxnAnswer): void;
  fail(error: Error): void;
}
