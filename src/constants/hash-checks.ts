// Limits of the comparison of replicas and the scrub. Use them through src/limits.ts.

import { fixed, local, NO_BRANCH, POLICY, REAL_IO, SAFETY, SETTING, TIMEOUT } from './declare.js';
import { MiB } from './units.js';

export const hashCheckLimits = {
  /** Defaults of --corrupt-check-time and --compact-hash-check-time. */
  corruptCheckMsDefault: fixed(3_600_000, SETTING),
  compactHashCheckMsDefault: fixed(60_000, SETTING),
  /** How often a member looks for groups whose state hashes are due to be compared. */
  hashCheckPollMs: local(1_000, [100, 500]),
  /** Pause after an inconclusive comparison of replicas' state hashes; it doubles up to the maximum. */
  hashCheckRetryMsMin: local(2_000, [200, 1_000]),
  hashCheckRetryMsMax: local(600_000, [2_000, 5_000]),
  /** How long routine comparisons wait at most while replicas are cold. */
  hashCheckColdWaitMsMax: fixed(30_000, POLICY),
  /** Minimum time between the comparisons that contradictory revisions start. */
  hashCheckDoubtMs: local(60_000, [2_000, 10_000]),
  /** Hash mismatches without a majority, while a connected voter has no hash, before the tie's alarm is raised. */
  hashCheckUndecidedMax: fixed(4, SAFETY),
  /** How long a replica may take to apply the index of a hash request, and to respond to it. */
  hashApplyTimeoutMs: fixed(5_000, TIMEOUT),
  hashResponseTimeoutMs: fixed(3_600_000, TIMEOUT),
  /** HashKV times out if compactions have interfered with this many attempts to hash the partitions. */
  hashKvAttemptsMax: fixed(10, TIMEOUT),
  /** Hash requests that wait on one member. */
  hashRequestsPendingMax: local(1_024, [1, 4], 'rejects'),
  /** A replica's state is hashed in slices of about this size, each read from its own storage snapshot. */
  hashSliceRecords: local(2_000, [2, 50]),
  hashSliceBytes: local(2 * MiB, [100, 5_000]),
  /** The pause after a slice, as a multiple of the time that the slice took, and its maximum. */
  hashPauseFactor: fixed(9, NO_BRANCH),
  hashPauseMsMax: fixed(2_000, NO_BRANCH),

  /** The interval between scrub rounds. A round verifies whole table files until it has read `scrubRoundBytes`. */
  scrubRoundMs: fixed(2_000, REAL_IO),
  scrubRoundBytes: fixed(8 * MiB, REAL_IO),
  /** Scrub rounds (background verification of table files) before a file that is still in use is verified again. */
  scrubRestRounds: fixed(30, REAL_IO),
} as const;
