// Limits and timeouts of routing, key moves, splits and replica placement. Use them through src/limits.ts.

import { local } from './declare.js';
import { MiB } from './units.js';

export const placementLimits = {
  /** Routing rules in a cluster, and bytes of one rule's prefix. */
  routingRulesMax: 256,
  routingPrefixBytesMax: 1_024,
  /** Placement rules in a cluster. Each request's keys are compared with all of them. */
  placementRulesMax: 256,
  /** Prefixes whose routing rule has changed since the last compaction; beyond this, rule changes are rejected. */
  routingPastMax: 1_024,
  /** Routing rule changes that may be queued. */
  routingChangesWaitingMax: 16,
  /** The time for all partitions to report keys that conflict with a rule change; after it the change is aborted. */
  routingCheckTimeoutMs: 3_000,
  /**
   * When a routing rule is checked, each partition stops counting the keys that would have to move at this number: one
   * key is enough to reject the change, and time is limited.
   */
  routingKeysCountedMax: 10_000,
  /**
   * For a request that only counts the keys that a routing rule would move: the approximate number of keys and bytes
   * that a partition scans per batch.
   */
  routingPageKeys: 5_000,
  routingPageBytes: 16 * MiB,
  /** The timeout for notifying a partition of a routing change, and the delay before the retry. */
  routingNotifyTimeoutMs: 2_000,
  routingNotifyRetryMs: 50,
  /** Requests that may wait for a routing change, and the longest delay before they retry without having been notified. */
  reroutedWaitingMax: 20_000,
  reroutePauseMs: 100,
  /** Keys in one page (batch) of a key migration between partitions. Writes wait while a page moves. */
  movePageKeys: local(100, [1, 4]),
  /**
   * The minimum number of keys in a page (batch) of a key migration. Pages are smaller when the latency between members
   * is low, because processing the keys then dominates the delay for writes.
   */
  movePageKeysMin: 32,
  /** Bytes moved, and keys scanned, for one page (batch) of a key migration. */
  movePageBytes: local(256 * 1024, [1, 500]),
  movePageScanKeys: local(1_000, [1, 10]),
  /**
   * Before a batch of keys migrates, their leases are registered in the target partitions. Keys whose leases take
   * longer than this are left for the next batch.
   */
  moveLeasesMs: 500,
  /** Approximate bytes of idempotency records that are copied with one batch of a key migration. */
  movePageIdempotencyBytes: local(1024 * 1024, [1, 500]),
  /**
   * The pause between two pages (batches) of a key migration is `movePauseFactor` times the duration of the page,
   * capped at `movePauseMsMax`, which is enough for the delayed writes to finish. While pages are slower than usual,
   * the pause is multiplied by up to `movePauseStretchMax`.
   */
  movePauseFactor: 6,
  movePauseMsMax: 80,
  movePauseStretchMax: 8,
  /** The delay before retrying a failed batch of a key migration. */
  moveRetryMs: local(100, [10, 90]),
  /**
   * A key migration that falls this many bytes behind clients' writes throttles writes to the keys that still have to
   * move.
   */
  moveDebtBytesMax: 4 * MiB,
  /**
   * A key migration also throttles writes after this many batches without progress, and again after every
   * `moveStallsRepeat` batches.
   */
  moveStallsMax: 2,
  moveStallsRepeat: 32,
  /**
   * A key migration's write throttle ends after this time unless its next batch renews it, so a stuck migration does
   * not block writes.
   */
  moveThrottleMs: 2_000,
  /**
   * Keys that one batch of a key migration may scan in addition to `movePageScanKeys`, to get past the keys created
   * since the previous batch.
   */
  movePageScanExtraKeysMax: 64_000,
  /** The maximum number of partitions in a cluster that splits partitions automatically. */
  partitionsGrownMax: 24,
  /**
   * A partition is split automatically if its leader is busy for this fraction of the time and it writes `partitionSplitWrites`
   * log entries per second, or if its size reaches `partitionSplitBytes`.
   */
  partitionSplitBusy: 0.6,
  partitionSplitWrites: 100,
  partitionSplitBytes: 1024 ** 3,
  /**
   * A split for load must leave the members with at most this many replicas each, on average. Partitions that share
   * members serve fewer writes than one partition (docs/benchmarks.md#splits).
   */
  partitionSplitReplicasPerMemberMax: 1,
  /** Two partitions may be merged automatically if together they write at most this many log entries per second. */
  partitionMergeWrites: 5,
  /** The interval at which partition load is sampled, and the consecutive samples that must call for the same split or merge. */
  growthSampleMs: 5_000,
  growthSamplesToSplit: 3,
  growthSamplesToMerge: 120,
  /** A partition whose keys a split would not divide is not considered for splitting again for this long. */
  growthIndivisibleMs: 10 * 60_000,
  /** The stored keys, and the latest writes, that are sampled to decide how to divide a partition. */
  growthSampleKeys: 4_096,
  /** Voters per partition unless an operator sets the replication factor. In a smaller cluster every member is a voter. */
  replicationFactorDefault: 5,
  /** Partitions whose replicas may be moved concurrently. */
  replicaMovesMax: local(16, [1, 16]),
  /** A replica move is rolled back if the new replica has not become a voter within this time. */
  replicaMoveTimeoutMs: local(120_000, [500, 20_000]),
  /** After a rollback, the partition is not moved to the same member again for this long. */
  replicaQuarantineMs: local(600_000, [500, 5_000]),
  /** A demoted voter remains a learner for this long, so that its requests in flight can finish. */
  replicaLingerMs: 1_000,
  /** The minimum time for which a replica is kept after it is no longer needed. */
  replicaKeepMs: 3_000,
  /** A replica ignores all messages for this long before it is deleted, so that none of its own messages are still in flight. */
  replicaDormantMs: 1_000,
  /** How long a compaction request waits for a partition: longer than an election, and less than etcdctl's 5 s. */
  compactionFollowTimeoutMs: 3_000,
  /** How long a partition recovery waits for the system group, and for a member's response. */
  recoveryCallTimeoutMs: 2_000,
  /** How long a partition recovery waits for a member to store a page of restored keys. */
  recoveryPageTimeoutMs: 10_000,
  /** A page of restored keys ends before it exceeds this size, unless it has only one key. */
  recoveryPageBytes: 256 * 1024,
  /** The pause before a step of a partition recovery is retried. */
  recoveryRetryMs: 100,
  /**
   * How long the system group's leader caches the status of a partition of which it has no replica: `partitionStatusChangingTtlMs` while the
   * status may be changing, otherwise `partitionStatusTtlMs`.
   */
  partitionStatusChangingTtlMs: 150,
  partitionStatusTtlMs: 5_000,
  /** The timeout for querying that status. */
  partitionStatusTimeoutMs: 1_000,
  /** The replicas of a member that is down for longer than this are recreated on other members. */
  replaceAfterMsDefault: 300_000,
  /** How long a connection to a peer waits for a DNS lookup before it uses the previous result. */
  peerLookupWaitMs: 500,
  /** Host names of peers whose addresses are remembered. */
  peerHostsKnownMax: 1_024,
} as const;
