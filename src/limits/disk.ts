// Limits for hung and full disks (docs/design/operation.md). Use them through src/limits.ts.

import { KiB, MiB } from './units.js';

export const diskLimits = {
  /** Election timeouts without progress after which the log is stalled. etcd's followers campaign after one to two. */
  logStallElections: 2,
  /** The same for the state. It is longer, because LevelDB also holds writes back while its compactions lag. */
  stateStallElections: 5,
  /** Election timeouts after a disk's recovery during which leader balancing gives the member no leadership. */
  diskProbationElections: 10,
  /** How long the disk must have had space before a member reopens a store that failed for lack of it. */
  diskReopenAfterMs: 2_000,
  /** The same if the file system has reported free space all along, so that nothing shows when it has recovered. */
  diskReopenUnmeasuredAfterMs: 10_000,
  /** The same if the disk is still full but the reserve covers a start. Deletions then get a chance to free space. */
  diskReopenFullAfterMs: 30_000,
  /** For this long after a release that another program took, a member does not count on the reserve for a start. */
  diskReleaseWatchedMs: 300_000,
  /** The reserve on a file system is twice the member's data there, within these bounds and this share of its size. */
  diskReserveBytesMin: 8 * MiB,
  diskReserveBytesMax: 64 * MiB,
  diskReserveShareMax: 1 / 16,
  /** The size of one file of the reserve. Each also holds an inode. */
  diskReserveFileBytes: 512 * KiB,
  /** A file system with fewer free inodes is full. */
  diskInodesMin: 32,
  /** How often free space is measured while nothing is written. */
  diskSpacePollMs: 500,
  /** Descriptors that a store keeps open for its block files, and their share of the open-file limit. */
  blockFilesOpenMax: 1_024,
  blockFilesOpenShareMax: 1 / 32,
  /** The removal of block files rests after this many bytes, which limits it to 160 MiB per second. */
  blockRemovalBytes: 8 * MiB,
  blockRemovalRestMs: 50,
  /** What each file that is removed or scrubbed counts in addition to its size. */
  blockFileOverheadBytes: 64 * KiB,
  /** A member verifies the tables of a store before it opens it if they hold at most this much. */
  startVerifiedBytesMax: 64 * MiB,
  /** Otherwise a scrub round reads this much of them, until all have been verified once. */
  scrubFirstRoundBytes: 64 * MiB,
  /** The share of the open-file limit that the scrub may use. */
  scrubOpenShareMax: 1 / 16,
} as const;
