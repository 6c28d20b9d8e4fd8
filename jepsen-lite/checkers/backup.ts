// Checks cluster snapshots: each must contain every write acknowledged before it was requested, and must match the
// cluster's state at its revision. The bank checker verifies that a snapshot contains no partial transaction.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Verdict } from './types.js';

/**
 * Operations: `transfer` returns its `revision`. `backup` returns the snapshot's `revision` and whether the snapshot is
 * `unconfirmed`, in which case it may be stale. `compare` compares a snapshot with a later read of the cluster at the
 * same revision and returns the `differing` keys. Anomalies: `stale-backup`, `other-history`.
 */
export function checkBackup(history: History): Verdict {
  const operations = pair(history).filter(({ type }) => type === 'ok');
  const findings = new Findings();
  const backups = operations.filter(({ f }) => f === 'backup');
  const transfers = operations.filter(({ f }) => f === 'transfer');
  for (const backup of backups) if (!isUnconfirmed(backup)) findStale(findings, backup, transfers);
  const compared = operations.filter(({ f }) => f === 'compare');
  for (const comparison of compared) findDiffering(findings, comparison);
  return findings.verdict('backup', {
    backups: backups.length,
    unconfirmed: backups.filter(isUnconfirmed).length,
    compared: compared.length,
  });
}

const revisionOf = ({ output }: Operation): number => (output as { readonly revision: number }).revision;

const isUnconfirmed = ({ output }: Operation): boolean =>
  (output as { readonly unconfirmed?: boolean }).unconfirmed === true;

function findStale(findings: Findings, backup: Operation, transfers: readonly Operation[]): void {
  const before = transfers.filter(({ endIndex }) => endIndex < backup.index);
  const missing = before.find((transfer) => revisionOf(transfer) > revisionOf(backup));
  if (missing === undefined) return;
  const message = `a snapshot has revision ${revisionOf(backup)}, although ${revisionOf(missing)} was acknowledged before it was requested`;
  findings.add('stale-backup', message, [missing, backup]);
}

function findDiffering(findings: Findings, comparison: Operation): void {
  const { differing } = comparison.output as { readonly differing: readonly string[] };
  if (differing.length === 0) return;
  const message = `a snapshot and the cluster differ at revision ${revisionOf(comparison)}: ${differing.join(', ')}`;
  findings.add('other-history', message, [comparison]);
}
