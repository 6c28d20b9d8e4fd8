// Limits for slow, hung and full disks (docs/design/operation.md). Use them through src/limits.ts.

import { fixed, NO_BRANCH, POLICY, REAL_IO, TIMEOUT } from './declare.js';
import { KiB, MiB } from './units.js';

export const diskLimits = {
  /** Election timeouts without progress after which the log is stalled. etcd's followers campaign after one to two. */
  logStallElections: fixed(2, TIMEOUT),
  /** The same for the state. It is longer, because LevelDB also holds writes back while its compactions lag. */
  stateStallElections: fixed(5, TIMEOUT),
  /** A disk is judged by the median of this many log writes. */
  slowDiskSamples: fixed(5, POLICY),
  /** Election timeouts without a write after which that median is forgotten, and after which a single write is. */
  slowDiskMedianElections: fixed(30, POLICY),
  slowDiskLatestElections: fixed(3, POLICY),
  /** A leader whose disk is slow or stalled hands over only if a quorum's syncs are this many times faster. */
  slowDiskRatio: fixed(4, POLICY),
  /** The longest sync time that a member reports to its peers, so that it fits into the heartbeat's field. */
  reportedSyncMsMax: fixed(8_000_000, POLICY),
  /** The pause before background work, or the opening of the stores, is repeated after a failed read. */
  readRetryMs: fixed(500, POLICY),
  /** For how long one place in a file must be unreadable to count as damage. */
  unreadableAfterMs: fixed(10_000, REAL_IO),
  /** How often in a row the stores may fail to open because of a failed read, before the process exits. */
  readRetriesMax: fixed(120, POLICY),
  /** How long the disk must have had space before a member reopens a store that failed for lack of it. */
  diskReopenAfterMs: fixed(2_000, POLICY),
  /** The same if the file system has reported free space all along, so that nothing shows when it has recovered. */
  diskReopenUnmeasuredAfterMs: fixed(10_000, POLICY),
  /** The same if the disk is still full but the reserve covers a start. Deletions then get a chance to free space. */
  diskReopenFullAfterMs: fixed(30_000, POLICY),
  /** A snapshot up to this size may use up the reserve. Dropping it would free little, and a quorum may need the replica. */
  snapshotInReserveBytesMax: fixed(4 * MiB, POLICY),
  /** The pause after a snapshot that did not fit on the disk. It doubles with each further one. */
  snapshotNoSpacePauseMsMin: fixed(5_000, POLICY),
  snapshotNoSpacePauseMsMax: fixed(60_000, POLICY),
  /** For this long after a release that another program took, a member does not count on the reserve for a start. */
  diskReleaseWatchedMs: fixed(300_000, REAL_IO),
  /** The reserve on a file system is twice the member's data there, within these bounds and this share of its size. */
  diskReserveBytesMin: fixed(8 * MiB, REAL_IO),
  diskReserveBytesMax: fixed(64 * MiB, REAL_IO),
  diskReserveShareMax: fixed(1 / 16, REAL_IO),
  /** The size of one file of the reserve. Each also holds an inode. */
  diskReserveFileBytes: fixed(512 * KiB, REAL_IO),
  /** A file system with fewer free inodes is full. */
  diskInodesMin: fixed(32, REAL_IO),
  /** How often free space is measured while nothing is written. */
  diskSpacePollMs: fixed(500, REAL_IO),
  /** Descriptors that a store keeps open for its block files, and their share of the open-file limit. */
  blockFilesOpenMax: fixed(1_024, REAL_IO),
  blockFilesOpenShareMax: fixed(1 / 32, REAL_IO),
  /** The removal of block files rests after this many bytes, which limits it to 160 MiB per second. */
  blockRemovalBytes: fixed(8 * MiB, REAL_IO),
  blockRemovalRestMs: fixed(50, REAL_IO),
  /** What each file that is removed or scrubbed counts in addition to its size. */
  blockFileOverheadBytes: fixed(64 * KiB, REAL_IO),
  /**
   * Bytes of tables that are verified at once while they have never been verified. A store with no more is verified
   * before it opens, and a larger one in scrub rounds of this size.
   */
  unverifiedReadBytes: fixed(64 * MiB, REAL_IO),
  /** A defragmentation waits for each obstacle for half of its caller's deadline, within these bounds. */
  defragmentWaitMsMin: fixed(1_000, TIMEOUT),
  defragmentWaitMsMax: fixed(30_000, TIMEOUT),
  /** How often it looks whether an obstacle is gone. */
  defragmentCheckMs: fixed(10, NO_BRANCH),
  /** The pause before it repeats an attempt, which writes to the disk. */
  defragmentRetryMs: fixed(100, NO_BRANCH),
  /** The idempotency records whose responses one log entry drops. */
  defragmentRecordsPerEntry: fixed(1_000, NO_BRANCH),
  /** LevelDB is reopened when its manifest is this much longer than twice its length at the last opening. */
  manifestGrowthBytes: fixed(512 * KiB, REAL_IO),
  /** How long new writes, and then new scans, wait for the running ones to end before that is postponed. */
  reopenWaitMs: fixed(50, REAL_IO),
  /** How long writes wait for the flush before that. */
  reopenFlushMs: fixed(500, REAL_IO),
  /** Up to this rate, reads of single keys add no blocks to LevelDB's cache. */
  uncachedReadsPerSecondMax: fixed(1_000, REAL_IO),
  /** A write buffer is flushed at this size already, if less than that was written in the last interval. */
  earlyFlushBytes: fixed(2 * MiB, REAL_IO),
  earlyFlushIntervalMs: fixed(10_000, REAL_IO),
  /** The share of the open-file limit that the scrub may use. */
  scrubOpenShareMax: fixed(1 / 16, REAL_IO),
} as const;
