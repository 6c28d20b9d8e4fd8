// Limits of the checks on wall clocks (docs/design/backup.md).

import { fixed, SAFETY, valuesOf } from './declare.js';
export const timeLimits = valuesOf({
  /** Clocks agree if they differ by no more than this. */
  agreementMs: fixed(1_000, SAFETY),
  /** How long a step must last before a member follows it: one of its own clock alone, and one that a quorum reports. */
  ownStepMs: fixed(60_000, SAFETY),
  agreedStepMs: fixed(5_000, SAFETY),
  /** How often a member adds its wall clock to the frames that it sends to a peer, and how long such a report counts. */
  reportIntervalMs: fixed(1_000, SAFETY),
  reportMsMax: fixed(5_000, SAFETY),
  /** A backup's times may go back by this much without counting as a step, because its writers' clocks differ. */
  writerSkewMsMax: fixed(5_000, SAFETY),
  /** Times that jump ahead by more than this, and later return, are taken to come from a wrong clock. */
  excursionMsMin: fixed(3_600_000, SAFETY),
});
