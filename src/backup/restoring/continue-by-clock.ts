// Gives a restore the revision of the clock (docs/design/backup.md). Members are restored at different moments, but their
// replicas must be equal. So each of several only proposes its revision, and their cluster takes the first proposal.

import type { AbandonedRange, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { ConfigError } from '../../errors.js';
import { clockRevision, REVISION_MARGIN } from '../../multiraft/clock-revision.js';
import { automaticContinuation, type KnownHistory } from '../continuation.js';
import { completeRevisionOf } from './loader.js';

/** The clock passed this revision in January 2026, so a margin above a lower one cannot overtake it. */
const BELOW_EVERY_CLOCK = 1_000 * REVISION_MARGIN;

export interface ClockContinuation {
  /** The revision of the restored replicas. It depends only on the snapshot if there are several members. */
  readonly continueAt: number;
  /** What this member proposes that the cluster skips at its first start. */
  readonly proposedSkip?: AbandonedRange;
  readonly warning?: string | undefined;
}

/** `recorded` is what is known besides the snapshot. Throws ConfigError if that or the snapshot contradicts the clock. */
export function continueByClock(
  head: SnapshotHead,
  recorded: KnownHistory,
  isOnlyMember: boolean,
  wallMs: number,
): ClockContinuation {
  const flagFor = (at: number): string => `--continue-at=${at}${isOnlyMember ? '' : ' for every member'}`;
  const known = {
    revision: Math.max(head.revision, recorded.revision),
    timeMs: Math.max(head.timeMs, recorded.timeMs) || (recorded.fileTimeMs ?? 0),
  };
  const { revision, warning } = automaticContinuation(known, wallMs, flagFor);
  if (isOnlyMember) return { continueAt: revision, warning };
  // The cluster could take the lower proposal of a member that lacks the record.
  if (recorded.revision > head.revision && clockRevision(known.revision, wallMs) === undefined) {
    throw new ConfigError(
      `revision ${recorded.revision} has been used, and this machine's clock gives no higher one. Nothing was changed. Correct the clock if it is behind, or use ${flagFor(revision)}`,
    );
  }
  // A kvd of release 0.6.0 ignores the proposal, and serves from here.
  const continueAt = head.revision + (head.revision < BELOW_EVERY_CLOCK ? REVISION_MARGIN : 0);
  const proposedSkip = { after: completeRevisionOf(head), until: Math.max(revision, continueAt + 1) };
  return { continueAt, proposedSkip, warning };
}
