// The defaults and limits of a continuous backup, and the state that it reports.

import { CONTRACT, fixed, NO_BRANCH, POLICY, SAFETY, SETTING, valuesOf } from '../../constants/declare.js';
import type { Clock, Runtime } from '../../runtime/ports.js';
import type { Catalog } from '../repository/catalog.js';

const MiB = 1024 * 1024;
const HOUR_MS = 3_600_000;

export const backupLimits = valuesOf({
  fullIntervalMsDefault: fixed(6 * HOUR_MS, SETTING),
  fullIntervalMsMin: fixed(60_000, SETTING),
  retentionMsDefault: fixed(7 * 24 * HOUR_MS, SETTING),
  /** The shortest time between two log objects. The lag is at most this plus the time of one upload. */
  flushMs: fixed(400, CONTRACT),
  /** An idle cluster gets a log object this often, which shows that the backup covers that time. */
  heartbeatMs: fixed(10_000, CONTRACT),
  /** The interval of merging, retention, and the checks for another writer and for a due full snapshot. */
  roundMs: fixed(30_000, POLICY),
  /** Small log objects stay at least this long after their merge, so that a listing in progress does not miss both. */
  mergedKeptMs: fixed(15_000, SAFETY),
  mergedBytesMax: fixed(256 * MiB, POLICY),
  /** An upload that has not finished after this time was left by a crashed writer. */
  unfinishedMsMax: fixed(24 * HOUR_MS, SAFETY),
  /** How often a member checks whether it is the one that should write. */
  roleCheckMs: fixed(500, NO_BRANCH),
  /** A failed full snapshot is retried within `roundMs`, then within twice that, up to this maximum. */
  fullRetryMsMax: fixed(HOUR_MS / 4, NO_BRANCH),
  /** The pause after a block of a full snapshot, as a multiple of the time that the block took, and its maximum. */
  fullPauseFactor: fixed(4, NO_BRANCH),
  fullPauseMsMax: fixed(100, NO_BRANCH),
});

/** The pauses between attempts to copy the change log. */
export const BACKOFF = { pauseMs: 250, pauseMsMax: 30_000 } as const;

export interface BackupSchedule {
  readonly fullIntervalMs?: number | undefined;
  /** Every point of this period stays restorable. 0 keeps everything. */
  readonly retentionMs?: number | undefined;
}

export type BackupRuntime = Pick<Runtime, 'clock' | 'timers' | 'random' | 'logger'>;

export type BackupTask = 'log' | 'full' | 'maintenance';

export class BackupStats {
  /** False while another writer does the work. */
  isActive = false;
  /** The stored log has every change up to this revision, and up to this time on the monotonic clock. */
  revision = 0;
  coveredAtMs = 0;
  /** On the wall clock; 0 means never. */
  lastWriteMs = 0;
  /** The time of the newest full snapshot in the target. */
  lastFullMs = 0;
  /** Since when the log has left out an unreachable partition, on the monotonic clock. */
  missingSinceMs: number | undefined;
  /** The objects that the last pass of retention had no time to merge or remove. */
  backlogObjects = 0;
  gaps = 0;
  /** The last revision before the newest gap that this writer has met or listed, and the time at which the gap ends. */
  lastGap: { readonly after: number; readonly timeMs: number } | undefined;
  /** Whether the log has failed after `revision`, and has not been continued yet. */
  isInterrupted = false;
  /** How often the cluster was found to have gone back, which starts a new history. */
  divergences = 0;
  /** On the wall clock; 0 means never. */
  lastDivergenceMs = 0;
  /** The names of the keys that restores need, oldest first. The empty name stands for plaintext. */
  neededKeys: readonly string[] = [];
  readonly failures: Record<BackupTask, number> = { log: 0, full: 0, maintenance: 0 };

  /** Takes the newest gap of a listing, which may be another writer's, and forgets one that retention has removed. */
  noteGaps({ gaps, ranges }: Catalog): void {
    const listed = gaps.findLast(({ cause }) => cause !== 'behind');
    const known = this.lastGap?.after ?? Number.NEGATIVE_INFINITY;
    if (listed !== undefined && listed.from.revision >= known)
      this.lastGap = { after: listed.from.revision, timeMs: listed.to.timeMs };
    // A gap that was just met is not listed until the snapshot after it is stored.
    else if (known < (ranges[0]?.full.revision ?? 0)) this.lastGap = undefined;
  }

  /** 0 while another writer does the work. It includes the lag of a partition that is left out. */
  lagMs(clock: Clock): number {
    const coveredAtMs = Math.min(this.coveredAtMs, this.missingSinceMs ?? this.coveredAtMs);
    return this.isActive ? Math.max(0, clock.monotonicMs() - coveredAtMs) : 0;
  }
}
