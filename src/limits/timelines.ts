// Limits of the checks that keep two timelines apart (docs/design/backup.md).

const MiB = 1024 * 1024;

export const timelineLimits = {
  /** The newest revisions that a consumer compares with its source before it resumes, and the size of their events. */
  trailRevisionsMax: 4_096,
  trailBytesMax: 16 * MiB,
  /** Steps in which a standby reads them from its history. Passing the revisions that a sequencer skipped takes about 40. */
  trailStepsMax: 1_000,
  /** Segments of a backup that a new writer reads for that comparison, and how many of them at once. */
  trailSegmentsMax: 128,
  trailSegmentsAtOnce: 8,
  /** Keys whose versions `backup verify` follows. Of a larger cluster it follows a sample. */
  verifiedKeysMax: 500_000,
} as const;
