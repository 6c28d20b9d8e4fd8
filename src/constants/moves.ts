// Limits and timeouts of key moves between partitions. Use them through src/limits.ts.

import { fixed, local, NO_BRANCH, shared } from './declare.js';
import { KiB, MiB } from './units.js';

export const moveLimits = {
  /** Keys in one page (batch) of a key migration between partitions. The first page has the minimum. */
  movePageKeys: local(2_000, [1, 4]),
  movePageKeysMin: local(32, [1, 4]),
  /** Bytes moved, and keys scanned, for one page (batch) of a key migration. */
  movePageBytes: local(MiB, [1, 500]),
  movePageScanKeys: local(4_000, [1, 10]),
  /** The smallest limit for the bytes of a page, which the first page has. A page can always hold one key. */
  movePageBytesMin: local(8 * KiB, [1, 200]),
  /** A page without keys takes at least as long as this many writes: it prepares, stages, decides and commits. */
  movePageRounds: fixed(4, NO_BRANCH),
  /**
   * Writes wait while a page moves. Pages grow until they take longer than one without keys by this many times the
   * latency of a write, but by at most `movePageExtraMsMax`, or by that page's duration if it is longer. A migration
   * that is behind uses that maximum.
   */
  movePageExtraWrites: fixed(2, NO_BRANCH),
  movePageExtraMsMax: local(250, [0, 5]),
  /** The base size is reached with either of these. Pages stay smaller only if they would exceed that maximum time. */
  movePageBaseKeys: local(100, [1, 4]),
  movePageBaseBytes: local(256 * KiB, [1, 500]),
  /** The largest factor between the limits of two consecutive pages. */
  movePageStepMax: fixed(2, NO_BRANCH),
  /**
   * Before a batch of keys migrates, their leases are registered in the target partitions. Keys whose leases take
   * longer than this are left for the next batch.
   */
  moveLeasesMs: local(500, [10, 100], 'slows'),
  /** Approximate bytes of idempotency records that a key migration, or a standby's promotion, copies at a time. */
  idempotencyPageBytes: local(1024 * 1024, [1, 500]),
  /**
   * While clients write, partitions stay unlocked between two pages of a key migration for `movePauseFactor` times as
   * long as the page locked them, but at most for `movePauseMsMax`.
   */
  movePauseFactor: fixed(2, NO_BRANCH),
  movePauseMsMax: local(500, [1, 20]),
  /**
   * The longest pause after a page of the base size or less. It grows in proportion for larger pages. This keeps the
   * pauses from taking most of the time where every page is slow.
   */
  movePauseBaseMs: local(80, [1, 20]),
  /**
   * A key migration that falls this many bytes behind clients' writes throttles writes to the keys that still have to
   * move.
   */
  moveDebtBytesMax: local(4 * MiB, [1, 20_000]),
  /**
   * In that debt, each key counts as this many bytes more than its size. The sources count what writers add, and the
   * coordinator counts what moves.
   */
  moveDebtBytesPerKey: shared(8 * KiB, [1, 500]),
  /**
   * A key migration also throttles writes after this many batches without progress, and again after every
   * `moveStallsRepeat` batches.
   */
  moveStallsMax: local(2, [1, 2]),
  moveStallsRepeat: local(32, [4, 8]),
  /**
   * A key migration's write throttle ends after this time unless its next batch renews it, so a stuck migration does
   * not block writes.
   */
  moveThrottleMs: local(2_000, [50, 500]),
  /**
   * Keys that one batch of a key migration may scan in addition to `movePageScanKeys`, to get past the keys created
   * since the previous batch.
   */
  movePageScanExtraKeysMax: local(64_000, [1, 20], 'slows'),
  /** In the scan for a key migration, a key counts once more for each multiple of this size. */
  moveScanBytesPerKey: local(4 * KiB, [16, 200]),
} as const;
