// Chooses the revision at which a cluster continues after it has gone back in time (docs/design/backup.md).

import { ConfigError } from '../errors.js';
import { limits } from '../limits.js';
import { clockRevision, REVISION_MARGIN, revisionsIn } from '../multiraft/clock-revision.js';
import { timeText } from './time-text.js';

/** What the surviving data and the records of earlier recoveries say about a cluster. */
export interface KnownHistory {
  /** The highest revision that is known to have been used. */
  readonly revision: number;
  /** When the data was written or saved, by the clocks of that time. 0 if unknown. */
  readonly timeMs: number;
  /** The modification time of the data's file. It stands in for the time that a snapshot in etcd's format lacks. */
  readonly fileTimeMs?: number;
}

export interface AutomaticContinuation {
  readonly revision: number;
  /** Set if the clock could not be used, or may be wrong. */
  readonly warning?: string;
}

/**
 * The revision at which a recovery continues by default. Throws ConfigError if the data's time contradicts the clock;
 * `flagFor` gives the flag with which the operator can continue anyway.
 */
export function automaticContinuation(
  known: KnownHistory,
  wallMs: number,
  flagFor: (revision: number) => string,
): AutomaticContinuation {
  const ageMs = known.timeMs > 0 ? wallMs - known.timeMs : 0;
  const now = timeText(wallMs);
  const times = `the clock shows ${now}, and the data is from ${timeText(known.timeMs)}`;
  const byClock = clockRevision(known.revision, wallMs);
  if (ageMs < -limits.clockBehindMsMax || ageMs > limits.clockAheadMsMax) {
    const flag = flagFor(byClock ?? known.revision + REVISION_MARGIN);
    throw new ConfigError(
      `the revision to continue at depends on the time, but ${times}. Nothing was changed. Correct the clock or, if it is right, use ${flag}`,
    );
  }
  if (byClock !== undefined && ageMs <= limits.clockAheadWarningMs) return { revision: byClock };
  if (byClock !== undefined) {
    const warning = `${times}. If the clock is ahead, correct it and recover again before clients connect, or a later recovery may issue lower fencing tokens than this one`;
    return { revision: byClock, warning };
  }
  // The data's age makes a later recovery from the same data continue higher.
  const aged = known.timeMs > 0 ? revisionsIn(ageMs + limits.clockBehindMsMax) : 0;
  const revision = known.revision + REVISION_MARGIN + aged;
  const warning = `the clock (${now}) gives no usable revision above ${known.revision}, so the cluster continues at ${revision}. Fencing tokens repeat if an unrecorded recovery has continued higher. Make sure that the next recovery continues above this one`;
  return { revision, warning };
}
