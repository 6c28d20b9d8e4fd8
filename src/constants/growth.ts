// When partitions are split and merged automatically. Use these limits through src/limits.ts.

import { fixed, local, NO_BRANCH, POLICY, TIMEOUT } from './declare.js';

export const growthLimits = {
  /** The maximum number of partitions in a cluster that splits partitions automatically. */
  partitionsGrownMax: fixed(24, 'It is stored when the cluster is created, so a plan sets it.'),
  /**
   * A partition is split automatically if its leader is busy for this fraction of the time and it writes `partitionSplitWrites`
   * log entries per second. The size for a split follows the space quota.
   */
  partitionSplitBusy: fixed(0.6, POLICY),
  partitionSplitWrites: fixed(100, POLICY),
  /**
   * A split for load must leave the members with at most this many replicas each. Partitions that share members
   * serve fewer writes than one partition.
   */
  partitionSplitReplicasPerMemberMax: fixed(1, POLICY),
  /** Two partitions with their own members may be merged if together they write at most this many log entries per second. */
  partitionMergeWrites: fixed(5, POLICY),
  /** The interval at which partition load is sampled, and the consecutive samples that must call for the same split or merge. */
  growthSampleMs: fixed(5_000, POLICY),
  growthSamplesToSplit: fixed(3, POLICY),
  growthSamplesToMerge: fixed(120, POLICY),
  /** A member reports its space at this interval, and whenever its use has changed by this fraction of its quota. */
  spaceReportMs: fixed(1_000, POLICY),
  spaceReportShare: fixed(0.005, POLICY),
  /** How long a write waits for the report of a member that may be full. */
  spaceQueryTimeoutMs: fixed(500, POLICY),
  /** The interval at which a member with --compact-before-quota checks the size of its history. */
  historyCheckMs: fixed(1_000, POLICY),
  /** How long a write waits for a compaction to free the quota before it is refused, and how often it looks. */
  historyWaitMs: fixed(5_000, TIMEOUT),
  historyPollMs: fixed(5, NO_BRANCH),
  /** How often a backup or a standby reports its position, and for how long after that timed compactions wait for it. */
  holdReportMs: fixed(10_000, NO_BRANCH),
  /** A healthy backup or standby reports within this time, also while the cluster is idle. */
  holdSilentMs: fixed(30_000, NO_BRANCH),
  holdMsMax: fixed(7 * 24 * 3_600_000, POLICY),
  holdExchangeTimeoutMs: fixed(2_000, TIMEOUT),
  /** A member keeps the positions of this many backups and standbys, under names of at most this length. */
  holdersMax: fixed(64, POLICY),
  holderNameLengthMax: fixed(512, NO_BRANCH),
  /** How long the keys of an operator's move are measured, if they might not fit. */
  moveMeasureMs: fixed(3_000, POLICY),
  /** The consecutive samples in which the data must fit before NOSPACE is disarmed. */
  spaceAlarmSamples: fixed(3, POLICY),
  /** The wait for a merge doubles whenever a split undoes one, up to this factor. At the defaults that is 21 hours. */
  growthMergeDelayFactorMax: fixed(128, POLICY),
  /** A partition whose keys a split would not divide is not considered for splitting again for this long. */
  growthIndivisibleMs: fixed(10 * 60_000, POLICY),
  /** The stored keys, and the latest writes, that are sampled to decide how to divide a partition. */
  growthSampleKeys: local(4_096, [16, 64]),
  /** Sampled keys whose sizes are read together. */
  growthSampleReads: local(16, [1, 4]),
} as const;
