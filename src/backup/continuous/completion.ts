// Lets a continuous backup catch up before its cluster or its writer stops.

import { errors, messageOf } from '../../errors.js';
import { sleep } from '../../runtime/sleep.js';
import { within } from '../../runtime/within.js';
import type { SourceStatus } from '../changes/source.js';
import type { Repository } from '../repository/repository.js';
import type { BackupRuntime, BackupStats } from './settings.js';

/** A stop waits no longer than this for a target that is slow or hangs. */
export const COMPLETION_MS_MAX = 10_000;
const POLL_MS = 100;
/** Without a quorum nothing more is copied, but an upload may still be under way. */
const LAST_UPLOAD_MS = 1_000;

export interface Stopping {
  readonly repository: Repository;
  readonly runtime: BackupRuntime;
  /** Of the writer in this process. */
  readonly stats: BackupStats;
  /** The backup must reach the revision of this status. It is read again after each look at the target. */
  wanted(): SourceStatus;
  /** Whether the change stream can still advance. */
  hasQuorum(): boolean;
}

/** Resolves when the backup can restore what is wanted, or after logging why it cannot. Never rejects. */
export async function completeBackup(stopping: Stopping): Promise<void> {
  const { repository, runtime, stats, wanted, hasQuorum } = stopping;
  const { clock, timers, logger } = runtime;
  const stop = new AbortController();
  const { signal } = stop;
  // Leases, users and rules have no revisions, so a writer also waits for a round that begins after now.
  const sinceMs = clock.monotonicMs() + POLL_MS;
  let restorable = 0;
  const wait = async (): Promise<void> => {
    const history = await repository.currentHistory(wanted(), signal);
    for (let quorumMs = clock.monotonicMs(); !signal.aborted; await sleep(timers, POLL_MS, signal)) {
      restorable = (await repository.catalog(history, signal)).ranges.at(-1)?.end.revision ?? 0;
      const isCopying = stats.isActive && stats.coveredAtMs < sinceMs && hasQuorum();
      if (restorable >= wanted().revision && !isCopying) return;
      if (hasQuorum()) quorumMs = clock.monotonicMs();
      else if (clock.monotonicMs() - quorumMs >= LAST_UPLOAD_MS) throw errors.noLeader();
    }
  };
  try {
    await within(wait(), COMPLETION_MS_MAX, timers);
    logger.info({ revision: restorable }, 'backup: complete');
  } catch (error) {
    const fields = { restorable, revision: wanted().revision, error: messageOf(error) };
    logger.warn(fields, 'backup: stopping before the backup is complete; keep the data directories');
  } finally {
    stop.abort();
  }
}
