// Limits of the checks on wall clocks (docs/design/backup.md).

export const timeLimits = {
  /** Clocks agree if they differ by no more than this. */
  agreementMs: 1_000,
  /** How long a step must last before a member follows it: one of its own clock alone, and one that a quorum reports. */
  ownStepMs: 60_000,
  agreedStepMs: 5_000,
  /** How often a member adds its wall clock to the frames that it sends to a peer, and how long such a report counts. */
  reportIntervalMs: 1_000,
  reportMsMax: 5_000,
  /** A backup's times may go back by this much without counting as a step, because its writers' clocks differ. */
  writerSkewMsMax: 5_000,
  /** Times that jump ahead by more than this, and later return, are taken to come from a wrong clock. */
  excursionMsMin: 3_600_000,
} as const;
