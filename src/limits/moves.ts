// Limits and timeouts of key moves between partitions. Use them through src/limits.ts.

import { fixed, local, NO_BRANCH } from './declare.js';
import { KiB, MiB } from './units.js';

export const moveLimits = {
  /** Keys in one page (batch) of a key migration between partitions. Writes wait while a page moves. */
  movePageKeys: local(100, [1, 4]),
  /**
   * The minimum number of keys in a page (batch) of a key migration. Pages are smaller when the latency between members
   * is low, because processing the keys then dominates the delay for writes.
   */
  movePageKeysMin: local(32, [1, 4]),
  /** Bytes moved, and keys scanned, for one page (batch) of a key migration. */
  movePageBytes: local(256 * 1024, [1, 500]),
  movePageScanKeys: local(1_000, [1, 10]),
  /**
   * Before a batch of keys migrates, their leases are registered in the target partitions. Keys whose leases take
   * longer than this are left for the next batch.
   */
  moveLeasesMs: local(500, [10, 100], 'slows'),
  /** Approximate bytes of idempotency records that are copied with one batch of a key migration. */
  movePageIdempotencyBytes: local(1024 * 1024, [1, 500]),
  /**
   * The pause between two pages (batches) of a key migration is `movePauseFactor` times the duration of the page,
   * capped at `movePauseMsMax`, which is enough for the delayed writes to finish. While pages are slower than usual,
   * the pause is multiplied by up to `movePauseStretchMax`.
   */
  movePauseFactor: fixed(6, NO_BRANCH),
  movePauseMsMax: local(80, [1, 20]),
  movePauseStretchMax: fixed(8, NO_BRANCH),
  /** The delay before retrying a failed batch of a key migration. */
  moveRetryMs: local(100, [10, 90]),
  /**
   * A key migration that falls this many bytes behind clients' writes throttles writes to the keys that still have to
   * move.
   */
  moveDebtBytesMax: local(4 * MiB, [1, 20_000]),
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
  /**
   * Size limit of the first batch (page) of keys moved in a term, and the increment for each later one. Batches start
   * small because members are slow until the JIT has warmed up.
   */
  moveRampUpBytes: local(512, [1, 50]),
  /** If even the fastest of this many small pages was slow, latency is the cause, and small pages only prolong the move. */
  moveRampUpTrialPages: local(8, [1, 3]),
  /** In the scan for a key migration, a key counts once more for each multiple of this size. */
  moveScanBytesPerKey: local(16 * KiB, [16, 200]),
} as const;
