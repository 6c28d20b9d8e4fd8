// Checks restores from a continuous backup: each must equal the recorded history at its revision.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Verdict } from './types.js';

/** Sets `keys` to `value`, which is unique, or deletes them if it is null. `ttl` is that of their lease, if any. */
export type Write = { readonly keys: readonly string[]; readonly value: string | null; readonly ttl?: number };

/** `ttl` is null if the key has no lease, or one that the restored cluster would revoke at once. */
export type RestoredKey = { readonly value: string; readonly revision: number; readonly ttl: number | null };

export type Restored = {
  readonly revision: number;
  readonly keys: Readonly<Record<string, RestoredKey>>;
  /** The keys that differ from the cluster's own history. Null if the cluster has compacted the revision. */
  readonly differing: readonly string[] | null;
};

/**
 * Operations: `write` takes a Write and returns its `revision`. `revoke` takes the `keys` of a lease and returns a
 * `revision` at or after their deletion. `restore` takes a revision and returns Restored. Anomalies: `restore-failed`,
 * `lost-write`, `unexpected-value`, `lost-lease`, `other-history`.
 */
export function checkRestore(history: History): Verdict {
  const operations = pair(history);
  const findings = new Findings();
  const changes = new Map<string, Operation[]>();
  for (const operation of operations.filter(({ f, type }) => f !== 'restore' && type !== 'fail')) {
    for (const key of writeOf(operation).keys) changes.set(key, [...(changes.get(key) ?? []), operation]);
  }
  const restores = operations.filter(({ f }) => f === 'restore');
  for (const restore of restores) {
    if (restore.type !== 'ok') {
      findings.add('restore-failed', `revision ${restore.input} could not be restored: ${restore.error}`, [restore]);
      continue;
    }
    const { revision, keys, differing } = restore.output as Restored;
    if (revision !== restore.input) {
      findings.add('other-history', `a restore to revision ${restore.input} has revision ${revision}`, [restore]);
    }
    if (differing !== null && differing.length > 0) {
      const message = `a restore and the cluster differ at revision ${revision}: ${differing.join(', ')}`;
      findings.add('other-history', message, [restore]);
    }
    for (const key of new Set([...changes.keys(), ...Object.keys(keys)])) {
      checkKey(findings, restore, key, changes.get(key) ?? []);
    }
  }
  const compared = restores.filter(({ type, output }) => type === 'ok' && (output as Restored).differing !== null);
  return findings.verdict('restore', { restores: restores.length, compared: compared.length });
}

const writeOf = ({ input }: Operation): Write => input as Write;
const revisionOf = ({ output }: Operation): number => (output as { readonly revision: number }).revision;
const isPut = (operation: Operation): boolean => typeof writeOf(operation).value === 'string';

function checkKey(findings: Findings, restore: Operation, key: string, changes: readonly Operation[]): void {
  const { revision, keys } = restore.output as Restored;
  const found = keys[key];
  const last = changes
    .filter((change) => change.type === 'ok' && revisionOf(change) <= revision)
    .sort((a, b) => revisionOf(a) - revisionOf(b))
    .at(-1);
  const at = `"${key}" in a restore to revision ${revision}`;
  const isRevoked = changes.some(({ f }) => f === 'revoke');
  if (found === undefined) {
    const mayBeDeleted = isRevoked || changes.some((change) => change.type !== 'ok' && !isPut(change));
    if (last === undefined || !isPut(last) || mayBeDeleted) return;
    return findings.add('lost-write', `${at} is missing, but was put at ${revisionOf(last)}`, [last, restore]);
  }
  const put = changes.find((change) => writeOf(change).value === found.value);
  if (put === undefined || found.revision > revision || (put.type === 'ok' && revisionOf(put) !== found.revision)) {
    return findings.add('unexpected-value', `${at} has a value that was not put at ${found.revision}`, [restore]);
  }
  if (last !== undefined && revisionOf(last) > found.revision) {
    const message = `${at} is from revision ${found.revision}, but was changed by ${revisionOf(last)}`;
    return findings.add('lost-write', message, [last, restore]);
  }
  // A lease that ended while the backup was interrupted is not in the log.
  const { ttl = null } = writeOf(put);
  if (found.ttl !== ttl && !(found.ttl === null && isRevoked)) {
    findings.add('lost-lease', `${at} has a lease TTL of ${found.ttl}, not ${ttl}`, [put, restore]);
  }
}
