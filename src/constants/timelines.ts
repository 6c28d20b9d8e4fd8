// Limits of the checks that keep two timelines apart (docs/design/backup.md).

import { fixed, local, NO_BRANCH, REPORTING, SAFETY, TIMEOUT } from './declare.js';
import { MiB } from './units.js';

export const timelineLimits = {
  /** The newest revisions that a consumer compares with its source before it resumes, and the size of their events. */
  trailRevisionsMax: fixed(4_096, SAFETY),
  trailBytesMax: fixed(16 * MiB, SAFETY),
  /** Steps in which a standby reads them from its history. Passing the revisions that a sequencer skipped takes about 40. */
  trailStepsMax: fixed(1_000, SAFETY),
  /** Log objects of a backup that a new writer reads for that comparison, and how many of them at once. */
  trailLogObjectsMax: fixed(128, SAFETY),
  trailLogObjectsAtOnce: local(8, [1, 3]),
  /** Keys whose versions `backup verify` follows. Of a larger cluster it follows a sample. */
  verifiedKeysMax: fixed(500_000, SAFETY),
  /** A switchover stops the source once the standby is at most this far behind it. */
  switchoverLagMsMax: local(2_000, [100, 2_000]),
  /** By default, a switchover may pause for this long even if a lease is very short. */
  switchoverPauseLimitMsMin: fixed(2_000, TIMEOUT),
  /** The standbys whose URLs a primary stores, to ask them whether it has been superseded. */
  standbysRememberedMax: local(4, [1, 2]),
  /** The histories of its standbys that a member remembers as ended. For another one, a client must retry once. */
  refusedHistoriesMax: fixed(16, NO_BRANCH),
  /** How long a starting member waits for their responses before it serves. */
  counterpartWaitMsMax: fixed(2_000, TIMEOUT),
  /** How long a forced promotion waits for a running source to stop. With the wait above, it fits in a request's timeout. */
  promotionConfirmMsMax: fixed(5_000, TIMEOUT),
  /** The timeout of an exchange of roles, and the pause between routine ones. */
  exchangeTimeoutMs: fixed(10_000, TIMEOUT),
  counterpartRefreshMs: fixed(10_000, NO_BRANCH),
  /** How often a standby checks, for its metrics and the doctor, that it has the space to take over. */
  standbySpaceCheckMs: fixed(10_000, REPORTING),
  /** How long a promotion waits for a partition, before it lets the others serve, and a status for one that has not stopped. */
  standbyRoleWaitMs: local(1_000, [1, 100]),
  /** How long the first load waits for the replicas to reach their members, one of which may be down. */
  standbyPlacementWaitMs: local(60_000, [20_000, 60_000]),
  /** How long a standby moves keys before it copies again, and the revisions that it requests for that. */
  standbyMoveMs: local(500, [1, 200]),
  standbySpareRevisions: local(64, [1, 4]),
  /** The keys, and approximately the bytes, that a rejoining cluster compares with its source at a time. */
  reloadPageKeysMax: local(1_000, [2, 20]),
  reloadPageBytes: local(MiB, [200, 5_000]),
  /** The differences that it holds while the source has no revision left at which they could be written. */
  reloadHeldBytesMax: fixed(64 * MiB, SAFETY),
  /** How often it moves on to the source's newest revision, so that a compaction there does not make it start again. */
  reloadAdvanceMs: local(10_000, [0, 200]),
  /** The revisions that the source skips if too few are left. A page of differences takes two. */
  reloadSpareRevisions: fixed(100_000, SAFETY),
  /** How long a step of a rejoin may wait for the source. */
  rejoinStepTimeoutMs: fixed(30_000, TIMEOUT),
  /** The start of 2026 in UTC. */
  clockEpochMs: fixed(1_767_225_600_000, SAFETY),
  /** The revisions that a recovery skips for each millisecond since 2026: more than any cluster issues. */
  clockRevisionsPerMs: fixed(1_000, SAFETY),
  /** The clock reaches this in 2097. A later time is ignored, which bounds the loss if the data has no time. */
  clockRevisionMax: fixed(2 ** 51, SAFETY),
  /** How far a recovery's clock may be behind the data's time, and ahead of it. Twenty years are 7% of all revisions. */
  clockBehindMsMax: fixed(3_600_000, SAFETY),
  clockAheadMsMax: fixed(20 * 366 * 86_400_000, SAFETY),
  /** Data that is older than this causes a warning, because the clock may be ahead. */
  clockAheadWarningMs: fixed(366 * 86_400_000, SAFETY),
} as const;
