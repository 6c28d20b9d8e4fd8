// Limits of watches and change streams. Use them through src/limits.ts.

import { CONTRACT, fixed, local, SETTING, shared } from './declare.js';
import { KiB, MiB } from './units.js';

export const watchLimits = {
  /** Change streams that one node sends to clients concurrently. */
  changeStreamsMax: fixed(16, CONTRACT),
  /** Bytes of events after which a batch of a change stream takes no further revision. */
  changeBatchBytes: local(1 * MiB, [1, 2_000]),
  /** Recent lease grants and ends that a replica remembers for change streams. Slower streams list all leases again. */
  leaseJournalEntriesMax: local(100_000, [1, 5]),
  /** Leases in one peer message, when a change stream lists all of them. */
  leaseListPageLeases: local(50_000, [1, 5]),

  /** Bytes of undelivered events of one watch stream or change stream; beyond this, it reads from history instead. */
  watchStreamBufferBytesMax: local(4 * MiB, [500, 5_000]),
  /** While the transport applies backpressure, a stream also stops buffering at its equal share of this among such streams. */
  watchBlockedStreamsBytes: local(32 * MiB, [200, 2_000]),
  /** Queued watch responses without events on one stream, besides two for each watch; beyond this, the stream is closed. */
  watchStreamControlsMax: fixed(20_000, 'It closes the stream of a client that floods it, which no workload does.'),
  /** A watch response with more events than this is encoded in slices of this many, one per event-loop tick. */
  watchSliceEvents: local(5_000, [1, 2]),
  /** Small watch responses whose encoding a member keeps for other watchers of the same events. */
  watchEncodingsCachedMax: fixed(8, 'Every workload with watches exceeds it.'),
  /** Events read from history per batch, for one group of lagging watches or for a standby's comparison with its source. */
  watchCatchUpEvents: local(1_000, [1, 20]),
  /** A catch-up batch also ends when this many bytes of changes that no watch needs have been skipped. */
  watchCatchUpSkippedBytes: local(4 * MiB, [50, 2_000], 'slows'),
  /** A catch-up skips spans of this many blocks of history without reading them, if their key prefixes are not watched. */
  keySummaryBlocks: local(64, [1, 3]),
  /** The prefixes that are kept for one span, and their length. */
  keySummaryPrefixes: local(16, [1, 3]),
  keySummaryPrefixBytes: local(64, [1, 8]),
  /** Estimated memory for the ranges that a request for history names. With more, it asks for all events. */
  watchCatchUpRangeBytesMax: local(512 * KiB, [400, 1_500]),
  /**
   * In a catch-up batch, a large event counts as one more event for each multiple of this size, so that a batch fits in a
   * stream's free buffer. Events that do not fit must be read again. Members must agree on it: a watch weighs a
   * batch from another member again, to learn whether it is complete.
   */
  watchCatchUpEventBytes: shared(2 * KiB, [64, 500]),
  /**
   * Bytes of watch events buffered until every partition has confirmed that it has no earlier events; beyond this,
   * watches catch up from stored history instead.
   */
  watchMergeBufferBytesMax: local(64 * MiB, [200, 5_000]),
  /** Estimated memory for the ranges by which a replica filters the events of one feed. A feed with more gets all events. */
  watchFilterBytesMax: local(8 * MiB, [400, 1_500]),
  /** The same for all feeds that poll one replica. */
  watchReplicaFiltersBytesMax: local(64 * MiB, [500, 5_000]),
  /** How long a feed may stay behind revisions in which it has no events, because a replica has filtered them out. */
  watchFilteredLagMs: local(50, [1, 50]),
  /** A feed returns to the leader if a follower is this far behind, or does not respond for this long. */
  watchFollowerLagMsMax: local(200, [10, 200]),
  /** How long a feed then avoids followers. A replica that had no memory for a filter gets none for the same time. */
  watchReplicaPauseMs: local(5_000, [10, 300]),
  /** How long a replica keeps compacted history for watches that were up to date, at most. */
  watchKeptHistoryMsMax: local(300_000, [50, 1_000], 'rejects'),
  /** It keeps none for a client that has accepted no response for this long, or for a feed that has not advanced. */
  watchStallMs: local(10_000, [50, 1_000], 'rejects'),
  /** It keeps history for this long after a client's watch has found its buffer full. A physical compaction waits meanwhile. */
  watchBurstKeptMs: local(3_000, [50, 1_000], 'rejects'),
  /** How often it checks whether that history is still needed. */
  watchKeptHistoryCheckMs: local(50, [10, 30]),
  /** How long a stream's events wait for a progress response that must precede them. After that, the response waits. */
  watchProgressDeferralMsMax: local(1_000, [1, 100], 'slows'),
  watchProgressIntervalMs: fixed(600_000, SETTING),
  /** How often to check whether the watches that replay history from earlier routing rules have caught up. */
  watchReplayCheckMs: local(500, [10, 100]),

  /** A backup joins small batches into chunks of this size, so that each does not cost a write or an encryption. */
  backupChunkBytes: local(64 * KiB, [1, 500]),
  /** A continuous backup uploads its unwritten batches at once at this size, and does not read the stream meanwhile. */
  backupPendingBytesMax: local(4 * MiB, [500, 5_000], 'slows'),
  /** The log objects of a backup that a merge or a restore fetches before it needs them. */
  backupReadAheadBytesMax: local(8 * MiB, [200, 20_000]),
  /** After this time a backup's retention leaves its remaining removals or merges to the next pass, and warns. */
  backupRetentionStepMsMax: local(60_000, [100, 2_000], 'slows'),
} as const;
