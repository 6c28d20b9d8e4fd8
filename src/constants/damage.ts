// Limits for detecting damage, and for rescuing damaged data (docs/design/storage.md). Use them through src/limits.ts.

import { fixed } from './declare.js';
import { KiB } from './units.js';

const REAL_DISK = 'Only the real disk uses it.';

export const damageLimits = {
  /** Block files whose existence and length a round of the scrub checks. */
  scrubProbedFiles: fixed(64, REAL_DISK),
  /** Tables whose index and filter are kept for verifying reads. LevelDB keeps about as many. */
  checkedIndexesMax: fixed(1_000, REAL_DISK),
  /** Tables that LevelDB has replaced, and that may wait for the scrub. Further ones are verified on the event loop. */
  replacedTablesMax: fixed(32, REAL_DISK),
  /** Bytes of tables that the check of a scan verifies in one event-loop tick. */
  checkStepBytes: fixed(512 * KiB, REAL_DISK),
  /** Consecutive damaged blocks of a segment after which a rescue can still find the next one. */
  salvageSkippedBlocksMax: fixed(256, REAL_DISK),
};
