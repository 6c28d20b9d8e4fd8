// Checks clients that outlive restores: tokens never go back, no stale write is accepted, no watch spans a restore, and
// work resumes. It relies on every restore continuing above all earlier revisions, so revisions order the whole run.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings, groupBy, inputOf } from './findings.js';
import type { Checker } from './types.js';

const numberOf = (operation: Operation, field: string): number => inputOf(operation).number(field);
const resourceOf = (operation: Operation): string => inputOf(operation).name('resource');

/**
 * All operations are observations:
 * - `acquire` {resource, token, since}: a holder starts, whose request was sent after the history had `since` events.
 * - `write` {resource, token, revision}: the store has accepted a guarded write. `sink` {resource, token}: the sink has.
 * - `watched` {from, to}: one watch has covered these revisions.
 * - `restore` {to, continuesAt}: the cluster has been restored.
 * - `stalled` {what}: something has not recovered in time.
 */
export const checkAcrossRestores: Checker = (history) => {
  const byFunction = groupBy(pair(history), ({ f }) => f);
  const all = (f: string): Operation[] => byFunction.get(f) ?? [];
  const findings = new Findings();
  for (const acquisitions of groupBy(all('acquire'), resourceOf).values()) checkTokens(acquisitions, findings);
  const writes = all('write').sort((a, b) => numberOf(a, 'revision') - numberOf(b, 'revision'));
  checkFenced(writes, 'the store', findings);
  checkFenced(all('sink'), 'the sink', findings);
  for (const restore of all('restore')) {
    const at = numberOf(restore, 'continuesAt');
    const spanning = (operations: readonly Operation[], from: string, to: string): Operation[] =>
      operations.filter((one) => numberOf(one, from) < at && at < numberOf(one, to));
    for (const write of spanning(writes, 'token', 'revision')) {
      const message = `${resourceOf(write)} accepted token ${numberOf(write, 'token')} after the restore that continued at ${at}`;
      findings.add('stale-write', message, [restore, write]);
    }
    for (const watch of spanning(all('watched'), 'from', 'to'))
      findings.add('watch-spans-restore', `a watch continued across the restore at ${at}`, [restore, watch]);
  }
  for (const stalled of all('stalled')) findings.add('not-resumed', inputOf(stalled).name('what'), [stalled]);
  const stats = [...byFunction].map(([f, operations]) => [f, operations.length]);
  return findings.verdict('across-restores', Object.fromEntries(stats));
};

function checkTokens(acquisitions: readonly Operation[], findings: Findings): void {
  for (const later of acquisitions) {
    const [token, since] = [numberOf(later, 'token'), numberOf(later, 'since')];
    const earlier = acquisitions.find((one) => one.index < since && numberOf(one, 'token') >= token);
    if (earlier === undefined) continue;
    const message = `${resourceOf(later)} was acquired with token ${token} after token ${numberOf(earlier, 'token')}`;
    findings.add('token-went-back', message, [earlier, later]);
  }
}

/** `writes` are in the order in which `target` accepted them. */
function checkFenced(writes: readonly Operation[], target: string, findings: Findings): void {
  const newest = new Map<string, Operation>();
  for (const write of writes) {
    const [resource, token] = [resourceOf(write), numberOf(write, 'token')];
    const before = newest.get(resource) ?? write;
    if (numberOf(before, 'token') <= token) newest.set(resource, write);
    else {
      const message = `${target} accepted token ${token} for ${resource} after token ${numberOf(before, 'token')}`;
      findings.add('stale-write', message, [before, write]);
    }
  }
}
