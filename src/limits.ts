// All limits and timeouts of the server, each with its unit in its name. For those that users can configure, the value here is
// the default.

import { conversionLimits } from './limits/conversion.js';
import { local, valuesOf } from './limits/declare.js';
import { diskLimits } from './limits/disk.js';
import { leaseCheckpointLimits } from './limits/lease-checkpoints.js';
import { placementLimits } from './limits/placement.js';
import { KiB, MiB } from './limits/units.js';
import { usageLimits } from './limits/usage.js';

export const declaredLimits = {
  /** Default of --max-request-bytes, as in etcd. A larger request is rejected with `request is too large`. */
  requestBytesMax: 1.5 * MiB,
  /** Bytes that a transaction with an idempotency key may read while its record must hold the whole response. */
  txnReadBytesMax: 512 * MiB,
  /** Keys that the size check of one write reads from other members at once. */
  txnMeasuredKeysMax: 64,
  /**
   * What a command reads for its response while it is applied; the rest is read afterwards. Replicas must agree on these
   * values, because they decide what an idempotency record holds.
   */
  applyReadKeysMax: 1_000,
  applyReadBytesMax: 1 * MiB,
  /** How long all members must have run this release before the upgrade finishes by itself. */
  upgradeFinishAfterMsDefault: 86_400_000,
  upgradeCheckMs: 1_000,
  /** Upper bound for the default of --memory-budget-bytes, which is derived from the memory available to the process. */
  memoryBudgetBytesDefaultMax: 768 * MiB,
  /** The smallest allowed value of --memory-budget-bytes. */
  memoryBudgetBytesMin: 16 * MiB,
  /** Requests that wait for memory are rejected when their caller's queue has made no progress for this long. */
  memoryStallMs: 2_000,
  /** Replaces `memoryStallMs` while the requests wait for another caller's response to be sent. */
  memoryTurnStallMs: 30_000,
  /** The retry delay for a request that the memory budget rejected. */
  memoryRetryMs: 500,
  /** Pause after a failed attempt to enable authentication at startup. */
  authSetupRetryMs: 500,
  /** Memory charged for each unary request, open stream and watch, in addition to its messages. */
  callOverheadBytes: 4 * KiB,
  streamOverheadBytes: 8 * KiB,
  watchOverheadBytes: 1 * KiB,
  /** A request that holds at most this much memory does not queue behind large requests of the same caller. */
  smallCallBytes: 128 * KiB,
  /**
   * A larger request is checked before it is received or decoded; a larger response is charged to the memory budget before it is
   * encoded.
   */
  largeMessageBytes: 16 * KiB,
  /** Total bytes of large writes that a member processes concurrently. More would delay heartbeats and other callers' writes. */
  largeWritesBytesMax: 8 * MiB,
  /** A large write that can block, such as a lock request, counts against `largeWritesBytesMax` for at most this long. */
  largeWriteWaitingMs: 200,
  /** Requests in flight on one client connection. */
  callsPerConnectionMax: 100_000,
  /** Requests in flight on one connection while the member is overloaded; further requests are rejected immediately. */
  overloadedCallsMax: 1_000,
  /** Minimum time budget per event-loop iteration for reading from busy connections. Each connection is read at least once. */
  readBudgetMs: 10,
  /** Requests in flight on one pipeline; at this number the server applies backpressure. */
  pipelinedCallsMax: 20_000,
  /** A pipeline yields to the event loop after starting requests for this long. */
  pipelineYieldMs: 20,
  /** Bytes of pipelined responses that are batched into one message; a larger response gets its own message. */
  pipelineMessageBytes: 64 * KiB,
  /** How often the server checks the deadlines of pipelined requests. Clients enforce their deadlines themselves. */
  pipelineExpireMs: 500,
  /** The transport accepts messages this much larger than the maximum request size before it rejects them (etcd's value). */
  requestOverheadBytes: 512 * KiB,
  /** A JSON request may be this many times larger than a protobuf request, to allow for base64, whitespace and escapes. */
  jsonBytesPerByte: 2,
  /** Default of --max-txn-ops, as in etcd. */
  txnOpsMax: 128,
  /** Default of --quota-backend-bytes, as in etcd. */
  quotaBytesDefault: 2 * 1024 * MiB,
  /** Load shedding: a request is rejected immediately if it has waited, or is expected to wait, for this fraction of its timeout. */
  shedTimeoutFraction: 0.5,
  /** Load shedding rejects a write only if at least this many proposals are pending in its partition. */
  proposalsQueueMin: 256,
  /**
   * Client writes that one node may have appended to a partition's log and not yet completed; further writes wait. The window
   * grows beyond this when the latency between members is high.
   */
  proposalWindowMin: 1_000,
  /**
   * With several partitions and a busy leader, client writes are batched in rounds. A write waits for a round twice;
   * this is the maximum for each wait.
   */
  writeRoundMsMax: 200,
  /** Proposals and reads of one node that wait for consensus; further ones are rejected with `too many requests`. */
  proposalsPendingMax: 20_000,
  readsPendingMax: 100_000,
  /** The timeout of a request that has no deadline: 5 s plus two election timeouts, as in etcd. */
  requestTimeoutMs: 7_000,

  /** The maximum assumed drift of a node's clock, as a fraction of the elapsed time. */
  clockRateErrorMax: 0.02,

  /**
   * The duration of the leader lease of the sequencer (the leader that assigns revisions), counted from when the quorum
   * was contacted, and how long a member that acknowledged the lease refuses to vote for another (A3). They are not
   * configurable, because the lease is safe only if all members use the same values.
   */
  leaseHeldMs: 100,
  leasePromisedMs: 110,

  /**
   * A partition leader repeats its request for revision numbers for new writes after this long without a response.
   * Reads of the partition may wait meanwhile.
   */
  revisionRetryMs: 200,
  /**
   * The timeout of one request to the sequencer, the leader that assigns revisions. The retry goes to the current
   * leader.
   */
  revisionCallTimeoutMs: 2_000,
  /**
   * How long reads wait for a new sequencer (the leader that assigns revisions) after one is lost. After that, response
   * headers carry the latest revision that the partition knows.
   */
  sequencerWaitMs: 1_000,
  /** The interval between probes for an available sequencer. */
  sequencerProbeMs: 100,
  /** Revisions that the sequencer reserves with one entry in the system group's log. */
  revisionStride: local(100_000, [5, 500]),
  /** Pending requests for revisions on one node. */
  revisionRequestsPendingMax: 10_000,

  /** Count and request bytes of the cross-partition transactions queued at the coordinator; further ones are rejected. */
  txnsWaitingMax: 20_000,
  txnsWaitingBytesMax: 64 * MiB,
  /** Cross-partition transactions that the coordinator commits or aborts together in one batch. */
  txnsPerBatchMax: 500,
  /**
   * The initial timeout for the prepare phase of a cross-partition transaction. A partition that misses it is left out
   * of further batches until it responds, so that it does not delay other transactions.
   */
  txnPrepareTimeoutMsMin: 500,
  /** The maximum prepare timeout. The timeout doubles each time an excluded partition turns out to be merely slow. */
  txnPrepareTimeoutMs: 3_000,
  /**
   * How long the coordinator waits for its local replica to apply the prepare entry before it reads from the partition's leader
   * instead.
   */
  txnReplicaWaitMs: 100,
  /** A transaction that gets no revision within this time is aborted, because its partitions serve no reads while it waits. */
  txnRevisionTimeoutMs: 1_000,
  /**
   * A partition that has waited this long between the prepare and commit phases of a transaction starts polling the
   * coordinator for the outcome.
   */
  txnOutcomePollMs: 500,
  /** The timeout for sending a transaction's outcome to a partition, and the delay before the retry. */
  txnNotifyTimeoutMs: 2_000,
  txnNotifyRetryMs: 50,
  /** Bytes of keys and values that one batch of cross-partition transactions may write. The batch is a single log entry. */
  txnChangesBytesMax: 8 * MiB,
  /**
   * Total bytes of the responses to one batch of cross-partition transactions, which must fit in a message between
   * nodes.
   */
  txnResponseBytesMax: 32 * MiB,

  /** Bytes of idempotency records in one partition; beyond this, writes with idempotency keys are rejected. */
  idempotencyBytesMax: 64 * MiB,
  /**
   * Bytes of idempotency records guaranteed to each user, whatever other users store. Replicas must agree on this value and the
   * next.
   */
  idempotencyPerUserBytesMin: 256 * 1024,
  /** A response up to this size is always stored with its idempotency key; a larger one only if the user's share has space. */
  idempotencySmallResponseBytesMax: 1024,
  /** Idempotency records are retained for at least this long, and at most about twice as long. Clients stop retrying a write sooner. */
  idempotencyRetentionMs: 60_000,

  /** Raft: total bytes of the entries in one append message. */
  appendBytesMax: local(1 * MiB, [100, 2_000]),
  /** Raft: append messages in flight to one follower. */
  inflightAppendsMax: local(256, [1, 4]),
  inflightAppendBytesMax: 16 * MiB,
  /** Raft: bytes of uncommitted entries; beyond this, proposals are dropped. */
  uncommittedBytesMax: 64 * MiB,
  /** Raft: bytes of committed entries in one Ready. */
  committedBytesPerReadyMax: local(4 * MiB, [100, 2_000]),
  /** Raft: ReadIndex rounds that wait for their quorum. */
  readIndexPendingMax: 4_096,

  /** Log entries kept for slow followers after a snapshot point (etcd: 5,000 catch-up entries). */
  logCatchUpEntries: 5_000,
  /**
   * Log entries that are still needed are retained up to this multiple of the normal retention, so that a reader that never
   * catches up cannot fill the disk.
   */
  logRetentionFactorMax: 10,
  /** Bytes of recent log entries cached in memory, in total for all groups of a node. */
  logCacheBytesMax: local(16 * MiB, [500, 5_000]),

  snapshotChunkBytes: local(256 * KiB, [200, 2_000]),
  /** Snapshots that a node sends to one peer concurrently. A joining member needs a snapshot of every group. */
  snapshotsPerPeerMax: 4,
  /** Snapshot chunks sent and not yet acknowledged by the transport. */
  snapshotChunksInFlightMax: local(8, [1, 3]),
  /** Cluster snapshots that one node streams to clients concurrently. Each holds a storage snapshot open. */
  snapshotsForClientsMax: 4,
  /** Leases or key changes in one block of a cluster snapshot. A block also ends at `snapshotChunkBytes`. */
  snapshotBlockRecords: local(500, [1, 5]),
  /** Change streams that one node sends to clients concurrently. */
  changeStreamsMax: 16,
  /** Bytes of events after which a batch of a change stream takes no further revision. */
  changeBatchBytes: 1 * MiB,
  /** Bytes of events queued for a change stream; beyond this, it catches up from history instead. */
  changeQueueBytesMax: 4 * MiB,
  /** Recent lease grants and ends that a replica remembers for change streams. Slower streams list all leases again. */
  leaseJournalEntriesMax: 100_000,
  /** Leases in one peer message, when a change stream lists all of them. */
  leaseListPageLeases: 50_000,

  /** A member that is being removed keeps participating for this long, so that its clients can switch to other members. */
  removedMemberDrainMs: 300,
  /** How long a joining node keeps contacting the existing members before it gives up. */
  joinTimeoutMs: 10_000,
  /** etcd's HealthInterval: a member counts as healthy once it has been connected for this long. */
  healthyAfterMs: 5_000,
  /** Default of --max-learners, as in etcd. */
  learnersMax: 1,

  /** Total bytes of a cluster's users, roles and permissions. They form one record, which every auth change rewrites. */
  usersBytesMax: 8 * MiB,
  /** Hash and HashKV requests that a node serves concurrently. */
  stateHashRequestsMax: 4,
  /** Password hashes that a node computes concurrently (each takes a thread and 16 MiB), and hashes that may be queued. */
  passwordHashesMax: 2,
  passwordHashesWaitingMax: 1_000,
  /** Leases whose ownership check is cached on one stream; at this size the cache is cleared. */
  leasesCheckedMax: 100_000,
  /** Verified auth tokens that a node caches, so that it checks each signature only once. */
  tokensCachedMax: 10_000,

  /** Named limits (rate limits and quotas) in a cluster. */
  callLimitsMax: 256,
  /** Metrics: how often each peer is probed, and after what time without a response each interval counts as a failure. */
  peerProbeIntervalMs: 1_000,
  peerProbeOverdueMs: 3_000,
  /** Metrics: the most lock candidates whose waits a member measures at once, and the longest key of one. */
  lockCandidatesMeasuredMax: 32_768,
  lockKeyMeasuredBytesMax: 256,
  /** Metrics: a response of this size or more counts as large. */
  largeResponseBytes: 1 * MiB,
  /**
   * A lock or election request reserves quota until this member applies the write of its key, and at most for this
   * long.
   */
  quotaReservationMsMax: 1_000,
  /** A request that only exceeds a quota together with writes in flight is told to retry after this time. */
  quotaRetryMs: 50,
  /** `Limits.List` and `Limits.Get` wait this long for scans of quota usage that are still running. */
  quotaUsageWaitMs: 1_000,
  /** Callers that one limit tracks separately; beyond this, the oldest is evicted. */
  callersCountedMax: 10_000,

  /** Bytes of audit records waiting to be written; further records are dropped. */
  auditWaitingBytesMax: 16 * MiB,
  /** Key ranges listed in one audit record, and characters of each key. The record states how many were omitted. */
  auditRangesMax: 128,
  auditKeyCharactersMax: 1_024,
  /** Characters of a user name, common name or other name in a record. */
  auditNameCharactersMax: 256,
  /** Encoded bytes of one list of ranges in a record, and the same for a refused request. A list has at least one range. */
  auditListBytesMax: 16 * KiB,
  auditRefusedListBytesMax: 1 * KiB,
  /** Encoded bytes of deleted keys in all records of one request or lease; further deletions are only counted. */
  auditDeletedBytesMax: 4 * MiB,
  /** Completed lease revocations whose user the audit log remembers, for replicas that apply them late. */
  auditRevocationsKeptMax: 1_024,
  /** Bytes of records of refused requests for each caller and window; further requests are counted in a summary. */
  auditRefusalBytesMax: 16 * KiB,
  auditRefusalWindowMs: 60_000,
  /**
   * Unauthenticated addresses that each get their own allowance of audit records in one window; all further addresses
   * share one allowance.
   */
  auditAnonymousCallersMax: 16,
  /** Combinations of method, code and login name that one summary lists. */
  auditSummaryKindsMax: 16,

  ...placementLimits,
  ...usageLimits,
  ...conversionLimits,
  ...diskLimits,
  ...leaseCheckpointLimits,

  /** Bytes queued for one peer; beyond this, Raft messages to the peer are dropped (Raft retransmits them). */
  peerQueueBytesMax: 64 * MiB,
  /** Total bytes of partially received frames from all peers; a peer whose frame exceeds this is disconnected. */
  peerFramesAssemblingBytesMax: 512 * MiB,
  /** Requests to one peer, such as forwarded client requests, that await a response. */
  peerCallsPendingMax: 50_000,

  /**
   * Bytes of keys and values in one response to a node that has no replica. Larger responses are sent in parts, and at most
   * `remoteCursorsMax` of them may be unfinished.
   */
  remoteResponseBytesMax: local(4 * MiB, [100, 1_000]),
  remoteCursorsMax: 64,
  /** A long poll for events from a node without a replica gets a response after this time even if there are no events. */
  remoteFollowMs: 2_000,
  /** Bytes of events that a partition's leader keeps in memory until those nodes have fetched them. */
  remoteFollowBytesMax: 16 * MiB,

  /** Bytes of current values that one group caches in memory. */
  mvccCacheBytesMax: local(32 * MiB, [500, 5_000]),
  /** A value up to this size is also stored with its key, so that a list of small values reads no segment. */
  inlineValueBytesMax: local(512, [0, 2]),
  /** The limit of an encrypted member, where a merge rewrites a whole page for each changed key. */
  encryptedInlineValueBytesMax: 64,
  /** A segment ends with the first flush after its changes have this size. */
  segmentBytes: local(4 * MiB, [100, 4_000]),
  /** A group's changes are flushed at once when they make this many records. */
  flushRecords: local(2_000, [1, 4]),
  /** Bytes of a group's in-memory key index; a larger index is discarded. */
  keyIndexBytesMax: local(64 * MiB, [500, 5_000]),
  /** A range of up to this many keys is served synchronously from the key index if all the values are cached. */
  rangeFastPathKeysMax: local(1_000, [1, 5]),
  /** A command that deletes more keys than this, or about this many bytes, removes them from disk in slices. */
  massDeletionKeys: local(2_000, [0, 1]),
  massDeletionBytes: 32 * MiB,
  massDeletionSliceKeys: local(500, [1, 2]),
  /** Keep-alives are acknowledged during those slices while the entries behind them have at most this size. */
  heldUpEntriesBytesMax: 64 * MiB,
  /** A revision with more events than this is read from history in pages. Large events count as several. */
  historyRevisionEventsMax: local(2_000, [1, 3], 'slows'),
  /** Keys that a range request reads from disk per batch. */
  rangeBatchKeys: local(1_000, [1, 10]),

  /** Bytes of undelivered watch responses on one stream; beyond this, its watches catch up from history instead. */
  watchStreamBufferBytesMax: local(4 * MiB, [500, 5_000]),
  /** Replaces `watchStreamBufferBytesMax` while the transport applies backpressure. */
  watchBlockedStreamBufferBytesMax: local(256 * KiB, [200, 2_000]),
  /** Queued watch responses without events on one stream, besides two for each watch; beyond this, the stream is closed. */
  watchStreamControlsMax: 20_000,
  /** A watch response with more events than this is encoded in slices of this many, one per event-loop tick. */
  watchSliceEvents: local(5_000, [1, 2]),
  /** Events read from history per batch, for one group of lagging watches. */
  watchCatchUpEvents: local(1_000, [1, 20]),
  /**
   * In a catch-up batch, a large event counts as one more event for each multiple of this size, so that a batch fits in a
   * stream's free buffer. Events that do not fit must be read again.
   */
  watchCatchUpEventBytes: 2 * KiB,
  /**
   * Bytes of watch events buffered until every partition has confirmed that it has no earlier events; beyond this,
   * watches catch up from stored history instead.
   */
  watchMergeBufferBytesMax: local(64 * MiB, [200, 5_000]),
  /**
   * The retry delay after a partition failed to confirm that it has no more events up to a revision that watches are
   * waiting for.
   */
  watchClaimRetryMs: 30,
  /** How long a replica keeps compacted history for watches that were up to date, at most. */
  watchKeptHistoryMsMax: 300_000,
  /** It keeps none for a client that has accepted no response for this long, or for a feed that has not advanced. */
  watchStallMs: 10_000,
  /** How often it checks whether that history is still needed. */
  watchKeptHistoryCheckMs: 50,
  watchProgressIntervalMs: 600_000,
  /** How often to check whether the watches that replay history from earlier routing rules have caught up. */
  watchReplayCheckMs: 500,

  leaseTtlSecondsMax: 9_000_000_000,
  /** The minimum TTL of a lease that is granted in milliseconds (hexkeep.v1.Sessions). */
  leaseTtlMsMin: 100,
  /**
   * The timeout for telling the partition that stores a lease that the lease's client has disconnected. If that fails,
   * the lease lasts for its full TTL.
   */
  leaseAbandonTimeoutMs: 1_000,
  /** Lease revocations that the leader proposes per second (etcd's figure). */
  leaseRevocationsPerSecondMax: 1_000,
  leasesMax: 2_000_000,
  /** Keep-alive requests on one node that await the leader's response. Time-to-live requests have a separate limit of the same size. */
  leaseCallsPendingMax: 100_000,
  /** Requests on one node that wait for a lock. Election campaigns have a separate limit of the same size. */
  lockWaitersMax: 100_000,
  /**
   * The Lock and Election services each log at most one warning in this time about an unrelated key that blocks a queue
   * of waiters.
   */
  foreignKeyLogIntervalMs: 60_000,
  /** Leader values queued for one election observer; beyond this, the oldest is dropped. */
  observedEventsMax: local(256, [1, 5]),
  /** Lease IDs batched into one message to the leader, and such messages in flight. */
  leaseCallsPerMessageMax: local(4_096, [1, 5]),
  leaseMessagesInFlightMax: local(16, [1, 3]),
  /** Lease stubs in one partition. A stub records a lease that has keys in this partition but is stored in another. */
  leaseStubsMax: 2_000_000,
  /**
   * How often a partition's leader checks whether the leases that it uses but that other partitions store still exist.
   */
  leaseStubCheckIntervalMs: 10_000,
  /** A lease revocation waits this long for an unreachable partition, and then proceeds in the other partitions. */
  leaseSettleTimeoutMs: 1_000,
  /** The maximum backoff between attempts to revoke a lease in an unreachable partition. */
  leaseRetryPauseMsMax: 2_000,
  /** Pending keep-alive requests on one stream; at this number the server stops reading from the stream. */
  keepAlivesPerStreamPendingMax: 1_024,

  /** A quorum read that takes longer makes the member unhealthy (etcd's figure). */
  healthReadTimeoutMs: 1_000,
  /** With several partitions in use, a successful probe of one is reused for this long. */
  healthProbeReuseMs: 500,
  /** How often gRPC health watches are updated. */
  healthWatchIntervalMs: 1_000,
  /** Bytes that are read from a gRPC connection while it waits for the member to join its cluster. */
  heldConnectionBytesMax: 64 * KiB,

  /** Defaults of --corrupt-check-time and --compact-hash-check-time. */
  corruptCheckMsDefault: 3_600_000,
  compactHashCheckMsDefault: 60_000,
  /** How often a member looks for groups whose state hashes are due to be compared. */
  hashCheckPollMs: 1_000,
  /** Pause after an inconclusive comparison of replicas' state hashes; it doubles up to the maximum. */
  hashCheckRetryMsMin: 2_000,
  hashCheckRetryMsMax: 600_000,
  /** Hash mismatches without a majority, while a voter is missing, before the cluster-wide CORRUPT alarm is raised. */
  hashCheckUndecidedMax: 4,
  /** How long a replica may take to apply the index of a hash request, and to respond to it. */
  hashApplyTimeoutMs: 5_000,
  hashResponseTimeoutMs: 3_600_000,
  /** Hash requests that wait on one member. */
  hashRequestsPendingMax: 1_024,
  /** A replica's state is hashed in slices of about this size, each read from its own storage snapshot. */
  hashSliceRecords: 2_000,
  hashSliceBytes: 2 * MiB,
  /** The pause after a slice, as a multiple of the time that the slice took, and its maximum. */
  hashPauseFactor: 9,
  hashPauseMsMax: 2_000,

  /** The interval between scrub rounds. A round verifies whole table files until it has read `scrubRoundBytes`. */
  scrubRoundMs: 2_000,
  scrubRoundBytes: 8 * MiB,
  /** Scrub rounds (background verification of table files) before a file that is still in use is verified again. */
  scrubRestRounds: 30,

  /** Encrypted store: the size of a tree page. Larger pages mean more decryption per key; smaller pages mean more pages. */
  encryptedPageBytes: local(8 * KiB, [200, 2_000]),
  /** Encrypted store: bytes of changes buffered in memory before they are merged into the tree. */
  encryptedTableBytes: local(8 * MiB, [500, 20_000]),
} as const;

export type LimitName = keyof typeof declaredLimits;

/** Read a limit where it is used. A copy made while a module loads would not follow the simulation's values. */
export const limits = valuesOf(declaredLimits);
