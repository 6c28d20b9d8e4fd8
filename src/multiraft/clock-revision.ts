// The revision that a time stands for, at which recoveries continue (docs/design/backup.md).

import { limits } from '../limits.js';

/** More revisions than a recovery can have lost: over a day of 10,000 writes per second. */
export const REVISION_MARGIN = 1_000_000_000;

export const revisionsIn = (ms: number): number => Math.floor(ms) * limits.clockRevisionsPerMs;

/**
 * Undefined if the revision is not above `known`, or the time is impossible.
 *
 * Invariant: with correct clocks, no cluster passes the revision of the current time, so that revision is above all that
 * were issued, also by clusters of which nothing is left. A margin on top of it would break this.
 */
export function clockRevision(known: number, wallMs: number): number | undefined {
  const revision = revisionsIn(wallMs - limits.clockEpochMs);
  return revision > Math.max(known, REVISION_MARGIN) && revision <= limits.clockRevisionMax ? revision : undefined;
}
