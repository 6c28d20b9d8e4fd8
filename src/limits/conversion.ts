// Limits of the conversion to segments after an upgrade (docs/design/membership.md).

import { MiB } from './units.js';

export const conversionLimits = {
  /** A member with less than this to convert does not wait for the others. */
  conversionTurnBytesMin: 8 * MiB,
  /** A member waits this long for others that show no progress, and then converts anyway. */
  conversionTurnStalledMs: 600_000,
  /** How often a waiting member checks again. After a failure, this pause doubles up to the maximum. */
  conversionCheckMs: 1_000,
  conversionRetryMsMax: 600_000,
  conversionSpaceCheckMsMax: 30_000,
  /** A conversion works for at least this long, and then pauses for as long as it has worked, within these bounds. */
  conversionSliceMs: 5,
  conversionPauseMsMin: 1,
  conversionPauseMsMax: 200,
  /** Commands wait for the last round of a conversion, which starts once a round has been this short. */
  conversionLastRoundChanges: 1_000,
  conversionLastRoundBytes: 4 * MiB,
  /** Records per write when a state is built, and when the layout that a conversion has replaced is removed. */
  conversionWriteRecords: 2_000,
} as const;
