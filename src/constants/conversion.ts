// Limits of the conversion to segments after an upgrade (docs/design/membership.md).

import { fixed, local, NO_BRANCH } from './declare.js';
import { MiB } from './units.js';

export const conversionLimits = {
  /** A member with less than this to convert does not wait for the others. */
  conversionTurnBytesMin: local(8 * MiB, [0, 20_000]),
  /** A member waits this long for others that show no progress, and then converts anyway. */
  conversionTurnStalledMs: local(600_000, [1_000, 5_000]),
  /** How often a waiting member checks again. After a failure, this pause doubles up to the maximum. */
  conversionCheckMs: local(1_000, [50, 500]),
  conversionRetryMsMax: local(600_000, [1_000, 5_000]),
  conversionSpaceCheckMsMax: local(30_000, [1_000, 5_000]),
  /** A conversion works for at least this long, and then pauses for as long as it has worked, within these bounds. */
  conversionSliceMs: local(5, [0, 0], 'slows'),
  conversionPauseMsMin: local(1, [1, 200], 'slows'),
  conversionPauseMsMax: fixed(200, NO_BRANCH),
  /** Commands wait for the last round of a conversion, which starts once a round has been this short. */
  conversionLastRoundChanges: local(1_000, [1, 20]),
  conversionLastRoundBytes: local(4 * MiB, [50, 2_000]),
  /** Records per write when a state is built, and when the layout that a conversion has replaced is removed. */
  conversionWriteRecords: local(2_000, [2, 40]),
} as const;
