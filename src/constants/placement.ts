// Limits and timeouts of routing and replica placement. Use them through src/limits.ts.

import { CONTRACT, fixed, local, NO_BRANCH, REAL_IO, SAFETY, SETTING, TIMEOUT } from './declare.js';
import { MiB } from './units.js';

export const placementLimits = {
  /** Routing rules in a cluster, and bytes of the prefix that a rule or a usage report names. */
  routingRulesMax: fixed(256, CONTRACT),
  routingPrefixBytesMax: fixed(1_024, CONTRACT),
  /** Placement rules in a cluster. Each request's keys are compared with all of them. */
  placementRulesMax: fixed(256, CONTRACT),
  /** Prefixes whose routing rule has changed since the last compaction; beyond this, rule changes are rejected. */
  routingPastMax: fixed(1_024, CONTRACT),
  /** Routing rule changes that may be queued. */
  routingChangesWaitingMax: local(16, [1, 2], 'rejects'),
  /**
   * How long a request waits for all partitions to compact, or to report keys that conflict with a rule change: longer
   * than an election, and less than etcdctl's 5 s.
   */
  allPartitionsTimeoutMs: fixed(3_000, TIMEOUT),
  /**
   * When a routing rule is checked, each partition stops counting the keys that would have to move at this number: one
   * key is enough to reject the change, and time is limited.
   */
  routingKeysCountedMax: fixed(10_000, CONTRACT),
  /**
   * For a request that only counts the keys that a routing rule would move: the approximate bytes that a partition
   * scans per batch, of at most `movePageScanKeys` keys.
   */
  routingPageBytes: local(16 * MiB, [1, 500]),
  /** Requests that may wait for a routing change, and the longest delay before they retry without having been notified. */
  reroutedWaitingMax: local(20_000, [1, 8], 'rejects'),
  reroutePauseMs: local(100, [10, 50]),
  /** Voters per partition unless an operator sets the replication factor. In a smaller cluster every member is a voter. */
  replicationFactorDefault: fixed(5, SETTING),
  /** Partitions whose replicas may be moved concurrently. */
  replicaMovesMax: local(16, [1, 16]),
  /** A replica move is rolled back if the new replica has not become a voter within this time. */
  replicaMoveTimeoutMs: local(120_000, [500, 20_000]),
  /** After a rollback, the partition is not moved to the same member again for this long. */
  replicaQuarantineMs: local(600_000, [500, 5_000]),
  /**
   * The time in which a replica's messages in flight arrive. A demoted voter remains a learner for this long, and a
   * replica ignores all messages for this long before it is deleted.
   */
  replicaDrainMs: fixed(1_000, SAFETY),
  /** The minimum time for which a replica is kept after it is no longer needed. */
  replicaKeepMs: fixed(3_000, SAFETY),
  /** How long a partition recovery waits for a member to store a page of restored keys. */
  recoveryPageTimeoutMs: fixed(10_000, TIMEOUT),
  /**
   * How long the system group's leader caches the status of a partition of which it has no replica: `partitionStatusChangingTtlMs` while the
   * status may be changing, otherwise `partitionStatusTtlMs`.
   */
  partitionStatusChangingTtlMs: fixed(150, NO_BRANCH),
  /** Each query wakes the partition, so a value in the test range keeps it from becoming quiescent. */
  partitionStatusTtlMs: local(5_000, [200, 1_000], 'slows'),
  /** The timeout for querying that status. */
  partitionStatusTimeoutMs: fixed(1_000, TIMEOUT),
  /** The replicas of a member that is down for longer than this are recreated on other members. */
  replaceAfterMsDefault: fixed(300_000, SETTING),
  /** How long a connection to a peer waits for a DNS lookup before it uses the previous result. */
  peerLookupWaitMs: fixed(500, REAL_IO),
  /** Host names of peers whose addresses are remembered. */
  peerHostsKnownMax: fixed(1_024, REAL_IO),
} as const;
