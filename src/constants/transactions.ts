// Limits of revisions, cross-partition transactions and idempotency records. Use them through src/limits.ts.

import { CONTRACT, fixed, local, SAFETY, shared, TIMEOUT } from './declare.js';
import { MiB } from './units.js';

export const transactionLimits = {
  /** The maximum assumed drift of a node's clock, as a fraction of the elapsed time. */
  clockRateErrorMax: fixed(0.02, SAFETY),

  /**
   * The duration of the leader lease of the sequencer (the leader that assigns revisions), counted from when the quorum
   * was contacted, and how long a member that acknowledged the lease refuses to vote for another (A3). They are not
   * configurable, because the lease is safe only if all members use the same values.
   */
  leaseHeldMs: fixed(100, SAFETY),
  leasePromisedMs: fixed(110, SAFETY),

  /**
   * A partition leader repeats its request for revision numbers for new writes after this long without a response.
   * Reads of the partition may wait meanwhile. After slow responses, it waits for a multiple of this time.
   */
  revisionRetryMs: local(200, [20, 100]),
  /**
   * The timeout of a short request that a member sends to a leader for its own work: for revisions, with a transaction's
   * outcome or a routing change, or in a recovery or a usage scan. A retry goes to the current leader.
   */
  leaderCallTimeoutMs: fixed(2_000, TIMEOUT),
  /**
   * How long reads wait for a new sequencer (the leader that assigns revisions) after one is lost. After that, response
   * headers carry the latest revision that the partition knows. A transaction that gets no revision within this time is
   * aborted, because its partitions serve no reads while it waits.
   */
  sequencerWaitMs: fixed(1_000, TIMEOUT),
  /** Revisions that the sequencer reserves with one entry in the system group's log. */
  revisionStride: local(100_000, [5, 500]),
  /** How far a peer's revision may exceed the reserved ones. It allows for a system replica that is far behind. */
  revisionSkipMax: fixed(2 ** 36, SAFETY),
  /** Pending requests for revisions on one node. */
  revisionRequestsPendingMax: local(10_000, [2, 16], 'rejects'),

  /** Count and request bytes of the cross-partition transactions queued at the coordinator; further ones are rejected. */
  txnsWaitingMax: local(20_000, [2, 8], 'rejects'),
  txnsWaitingBytesMax: local(64 * MiB, [500, 5_000], 'rejects'),
  /** Cross-partition transactions that the coordinator commits or aborts together in one batch. */
  txnsPerBatchMax: local(500, [1, 3], 'slows'),
  /** Batches that the coordinator runs at the same time, on different partitions. */
  txnBatchesMax: local(8, [1, 3], 'slows'),
  /** Bytes of candidate changes that a batch sends with its prepares. Further changes need another round of consensus. */
  txnCandidateBytesMax: local(4 * MiB, [50, 2_000]),
  /**
   * The initial timeout for the prepare phase of a cross-partition transaction. A partition that misses it is left out
   * of further batches until it responds, so that it does not delay other transactions.
   */
  txnPrepareTimeoutMsMin: local(500, [20, 200], 'rejects'),
  /** The maximum prepare timeout. The timeout grows each time an excluded partition turns out to be merely slow. */
  txnPrepareTimeoutMs: fixed(3_000, TIMEOUT),
  /** Staging final changes has a timeout like that of a prepare, and this much longer for each MiB. */
  txnStageMsPerMiB: fixed(250, TIMEOUT),
  /**
   * How long the coordinator waits for its local replica to apply the prepare entry before it reads from the partition's leader
   * instead.
   */
  txnReplicaWaitMs: local(100, [0, 5]),
  /**
   * A partition that has waited this long between the prepare and commit phases of a transaction starts polling the
   * coordinator for the outcome.
   */
  txnOutcomePollMs: local(500, [5, 100]),
  /** The pause before a partition is sent a transaction's outcome, a prepare or a routing change again. */
  notifyRetryMs: local(50, [5, 20]),
  /** Bytes of keys and values that one batch of cross-partition transactions may write. A partition's part is one log entry. */
  txnChangesBytesMax: local(8 * MiB, [2_000, 10_000], 'rejects'),
  /**
   * Total bytes of the responses to one batch of cross-partition transactions, which must fit in a message between
   * nodes.
   */
  txnResponseBytesMax: local(32 * MiB, [5_000, 20_000], 'rejects'),

  /** Bytes of idempotency records in one partition; beyond this, writes with idempotency keys are rejected. */
  idempotencyBytesMax: shared(64 * MiB, [5_000, 50_000], 'rejects'),
  /**
   * Bytes of idempotency records guaranteed to each user, whatever other users store. Replicas must agree on this value and the
   * next.
   */
  idempotencyPerUserBytesMin: shared(256 * 1024, [500, 5_000], 'rejects'),
  /** A response up to this size is always stored with its idempotency key; a larger one only if the user's share has space. */
  idempotencySmallResponseBytesMax: shared(1024, [50, 200], 'rejects'),
  /** Idempotency records are retained for at least this long, and at most about twice as long. Clients stop retrying a write sooner. */
  idempotencyRetentionMs: fixed(60_000, CONTRACT),
  /** Clients retry a write for 50 s, so an attempt that a longer pause has delayed can outlast the write's record. */
  pauseMsMax: fixed(10_000, SAFETY),
  /** The time in which a member reads the requests that have arrived during such a pause. */
  pauseDrainMs: fixed(2_000, SAFETY),

  /** Keys that the coordinator reads from a partition's leader at a time. */
  txnReadPageKeys: local(10_000, [1, 5]),
  /**
   * Several freshness proofs are kept, because the newest one is usable only once all local replicas have applied every
   * write up to its revision.
   */
  freshnessProofsMax: local(8, [1, 3]),
  /** The minimum time between two kept proofs. */
  freshnessProofsApartMs: local(50, [0, 10]),
  /** The latest acknowledged writes whose keys a member remembers. An earlier one counts for all keys of its partitions. */
  acknowledgedWritesMax: fixed(2_048, 'A smaller value only makes more reads wait, and a model test sets it directly.'),
  /** A write of a longer key or range also counts for all keys of its partitions. */
  acknowledgedKeyBytesMax: fixed(512, 'A smaller value only makes more reads wait, and a model test sets it directly.'),
  /** How long a serializable read waits for a write that its member has acknowledged, in election timeouts. */
  catchUpElectionTimeouts: fixed(2, TIMEOUT),
} as const;
