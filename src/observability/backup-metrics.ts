// Metrics of a continuous backup, for kvd and for `kvctl backup run`.

import type { BackupStats } from '../backup/continuous/settings.js';
import type { Clock } from '../runtime/ports.js';
import type { Sources } from './sources.js';

export function addBackupMetrics(sources: Sources, stats: BackupStats, clock: Clock): void {
  sources.gauge('hexkeep_backup_active', 'Whether this process is the one that writes the backup.', () =>
    Number(stats.isActive),
  );
  sources.gauge(
    'hexkeep_backup_lag_seconds',
    'Time since the last moment that the backup is known to cover; 0 if this process is not active.',
    () => stats.lagMs(clock) / 1_000,
  );
  sources.gauge('hexkeep_backup_revision', 'The newest revision that this process has stored.', () => stats.revision);
  sources.gauges(
    'hexkeep_backup_last_success_timestamp_seconds',
    'When this process last stored changes, and the time of the newest full snapshot that it knows; 0 if never.',
    'task',
    () => [
      ['log', stats.lastWriteMs / 1_000],
      ['full', stats.lastFullMs / 1_000],
    ],
  );
  sources.gauge(
    'hexkeep_backup_backlog_objects',
    'Old objects that are still to be merged or removed because the target is slow; 0 while that work keeps up.',
    () => stats.backlogObjects,
  );
  sources.counters('hexkeep_backup_failures_total', 'Failed backup operations, which are retried.', 'task', () =>
    Object.entries(stats.failures),
  );
  sources.counter(
    'hexkeep_backup_gaps_total',
    'Times that history was compacted before it was copied.',
    () => stats.gaps,
  );
  sources.counter(
    'hexkeep_backup_divergences_total',
    'Times that the cluster had gone back to an earlier state, so that the backup started a new history.',
    () => stats.divergences,
  );
}
