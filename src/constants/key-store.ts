// Limits of a group's keys and history. Use them through src/limits.ts.

import { fixed, local, REAL_IO, SETTING } from './declare.js';
import { KiB, MiB } from './units.js';

export const keyStoreLimits = {
  /** What a member needs without any request: for Node.js, its code, the smallest caches and garbage. */
  baseMemoryBytes: fixed(160 * MiB, SETTING),
  /** The block cache of the LevelDB that all groups share, and each of its two write buffers. */
  stateCacheBytes: fixed(64 * MiB, REAL_IO),
  stateWriteBufferBytes: fixed(16 * MiB, REAL_IO),
  /** Bytes of current values that one group caches in memory. */
  mvccCacheBytesMax: local(32 * MiB, [500, 5_000]),
  /** A value up to this size is also stored with its key, so that a list of small values reads no segment. */
  inlineValueBytesMax: local(512, [0, 2]),
  /** The limit of an encrypted member, where a merge rewrites a whole page for each changed key. */
  encryptedInlineValueBytesMax: local(64, [0, 2]),
  /** A segment ends with the first flush after its changes have this size. */
  segmentBytes: local(4 * MiB, [100, 4_000]),
  /** A group's changes, and those of a compaction, are flushed at once when they make this many records. */
  flushRecords: local(2_000, [1, 4]),
  /** Bytes of key names that a group's key index caches. */
  keyIndexBytesMax: local(64 * MiB, [500, 5_000]),
  /** A range of up to this many keys is served synchronously from the key index if all the values are cached. */
  rangeFastPathKeysMax: local(1_000, [1, 5]),
  /** A command that deletes more keys than this, or about this many bytes, removes them from disk in slices. */
  massDeletionKeys: local(2_000, [0, 1]),
  massDeletionBytes: local(32 * MiB, [1, 2_000]),
  /** Starting a sweep costs about as much as deleting this many keys, so a smaller deletion does not count the command's others. */
  sweptKeysMin: local(16, [0, 2]),
  massDeletionSliceKeys: local(500, [1, 2]),
  /** A revision with this many events is read from history in pages of this size. Large events count as several. */
  historyRevisionEventsMax: local(2_000, [1, 3], 'slows'),
  /** Keys that are read per batch: of a range, of a lease, or for the sample of a split. */
  rangeBatchKeys: local(1_000, [1, 10]),

  /** The memory that the groups' caches of current values may borrow, as a multiple of one group's own. */
  spareCacheFactor: local(2, [0, 1]),
  /** The size of the first buffer of a `PieceWriter`. A transaction may have one for each of thousands of short ranges. */
  encodedPieceBytesMin: local(128, [1, 64]),
  /** Each further buffer is twice as large, up to this size. */
  encodedPieceBytesMax: local(256 * KiB, [64, 500]),
  /** The generated codecs handle responses up to this size. Their encoder needs three times the size of its output. */
  longResponseBytes: local(1 * MiB, [0, 200]),
  /** Approximate bytes of values in a batch that is merged from several scans. Other work can run between batches. */
  scanBatchBytes: local(256 * KiB, [16, 2_000], 'slows'),
  /** Records per write when a state is built, and when the layout that a conversion has replaced is removed. */
  builtStateWriteRecords: local(2_000, [2, 40]),
  /** A scan begins with a copy of this many bytes of cached versions, and reads the rest of its range from LevelDB. */
  scanCopiedBytesMax: local(2 * MiB, [0, 2_000]),
  /** Uncached keys among them that it looks up on the event loop. */
  scanLookupsMax: local(32, [0, 3]),
  /** After this many outdated records in a row, a scan risks reading beyond its last key to save round trips. */
  scanSkippedRecordsMax: local(16, [0, 2]),
  /** Blocks in one read of the scan that finds old versions. */
  rewindScanBlocksMax: local(16, [1, 3]),
  /** The recent long ranges that a group compares with each change, and the bytes of their responses that it keeps. */
  sharedRangesMax: local(4, [1, 2]),
  sharedRangesBytesMax: local(4 * MiB, [0, 2_000]),
  /** Blocks of versions that are read per batch. */
  versionBlocksPerRead: local(8, [1, 2]),
  /** Searches for older versions that are continued together. */
  versionSearchesMax: local(512, [1, 4]),
  /** A block is full at this size. Reading one value reads its whole block, and larger blocks compress better. */
  segmentBlockBytes: local(8 * KiB, [64, 500]),
  /** Short segments are merged once this many are adjacent. Each start and each mass deletion leaves one. */
  shortSegmentsMerged: local(16, [2, 4]),
  /** Changes in one step of a compaction. A step writes one record for each segment that it touches, so it should be long. */
  removalStepChanges: local(20_000, [1, 20]),
  /** Small flushes make small blocks, and the index of a segment should stay small too. */
  segmentBlocksMax: local(2_048, [1, 8]),
  /** Limits the blocks that one `read` decompresses in one event-loop tick. */
  segmentReadBlocksMax: local(64, [1, 3]),
  /** Bytes in one piece of a segment that is sent to a peer. The receiver syncs each piece. */
  segmentPieceBytes: local(1 * MiB, [100, 2_000]),
  /** Blocks in such a piece. */
  segmentPieceBlocksMax: local(512, [1, 4]),
  /** Keys in the sample from which a restore estimates what a compaction leaves. The error is about 0.5%. */
  restoreSampleKeys: fixed(100_000, 'Members that are restored separately must derive the same plan.'),
  /** Bytes per write when a state is built. */
  builtStateWriteBytes: local(4 * MiB, [100, 5_000]),

  /** An apply batch with more entries than this means that requests arrive faster than they are served. */
  shortApplyQueueEntries: local(8, [0, 2]),
  /** Up to this many other changes of a mass deletion's revision are compared with each watched range. */
  searchedChangesMax: local(128, [0, 2]),
  /**
   * Fewer uncached keys than this are prefetched one at a time. More are prefetched in one scan if they are being moved,
   * and otherwise not at all.
   */
  prefetchScanKeysMin: local(8, [1, 3]),
  /** Approximate bytes of values that one slice of a lease's keys reads. */
  sweepSliceBytes: local(2 * MiB, [1, 500]),
  /** Keys of several leases that are sorted in one event-loop tick. */
  sweepMergeKeys: local(5_000, [1, 5]),
  /** Up to this many ranges and leases are searched for each key. With more, commands wait for the sweep. */
  pendingDeletionsSearchedMax: local(8, [0, 2]),
  /** Commands also wait while they have written this many keys that the sweep has not reached. */
  unsweptWritesMax: local(200_000, [0, 3]),
  /** A flush starts at this size. It syncs a segment, so it should be rare, but the log's syncs wait behind a large one. */
  flushBytes: local(2 * MiB, [100, 5_000]),
  /** Smaller changes are flushed after a longer delay, because a node has many groups. */
  flushSoonBytes: local(256 * KiB, [1, 500]),
  /**
   * Limits on the changes that may accumulate during a flush, which LevelDB can stall for a long time. A restore also
   * writes its changes when they have this size.
   */
  flushBacklogRecords: local(10_000, [2, 20], 'slows'),
  flushBacklogBytes: local(32 * MiB, [200, 5_000], 'slows'),
  /**
   * Limit on unflushed log entries, including those of the flush in flight. The log must retain them, and many change no
   * record.
   */
  flushBacklogEntries: local(50_000, [5, 50], 'slows'),
  /** Keys that a flush encodes in one event-loop tick. */
  flushSliceKeys: local(250, [1, 5]),
  /** Garbage collection yields to queued tasks, but at most this often in a row: compactions may always be queued. */
  collectionYieldsMax: local(8, [0, 2]),
  /** A bucket of the key index is split beyond this many keys. A count scans at most two buckets. */
  bucketKeysMax: local(512, [2, 12]),
  /** That size doubles each time a group has this many more buckets. */
  bucketsPerDoubling: local(16_384, [8, 100]),
  /** One scan splits at most this many buckets off a large one. Their names are cached in one event-loop tick. */
  bucketSplitsPerScan: local(15, [1, 3]),
  /** The names of a bucket are cached after this many lookups have missed them. */
  bucketMissesPerScan: local(32, [1, 4]),
  /** A block of a `KeySet` is split at this many keys or bytes. */
  keySetBlockKeysMax: local(128, [4, 12]),
  keySetBlockBytesMax: local(2_048, [16, 200]),
  /** A sorted range yields to the event loop after this many comparisons, or encoded bytes. */
  sortSliceComparisons: local(30_000, [2, 20]),
  sortSliceBytes: local(256 * KiB, [1, 500]),
  /** Paged lists whose count of remaining keys is remembered. */
  pagedListsMax: local(256, [1, 3]),
  /** Longer bounds are not remembered. */
  pagedListBoundsBytesMax: local(4_096, [4, 30]),
  /**
   * Up to this many keys of a lease are stored as strings, and their permissions are checked one by one. More are sorted
   * and compressed, to a fifth of the memory.
   */
  leaseKeysUnsortedMax: local(32, [0, 3]),
  /** Estimated memory for a group's log of created and deleted keys. Beyond it, the oldest run is dropped. */
  keyLogBytesMax: local(8 * MiB, [1, 2_000]),
  /** Entries of that log that are sorted together. It must be below 32,768. */
  keyLogRunEntries: local(1_024, [1, 6]),
  /** Entries of each run that one batch of a read undoes. */
  keyLogStepEntries: local(128, [0, 3]),
  /** Mass deletions that the log remembers. It does not reach beyond the one before them. */
  keyLogGapsMax: local(64, [0, 2]),
} as const;
