// Checks balanced ownership: former owners are fenced, a resource has one owner at a time, and once the faults have ended
// every resource has an owner and the workers have equal shares.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings, inputOf, outputOf } from './findings.js';
import { type Acquisition, acquisitionsOf, byName, checkBeliefs, checkTokens } from './lock.js';
import type { Checker } from './types.js';

/** A group whose workers and resources all have the same weight. */
export type GroupState = {
  /** The resources in the store, each with the name in its owner key, or null if there is none. */
  readonly owners: { readonly [resource: string]: string | null };
  /** The resources whose handlers are running, by worker. */
  readonly running: { readonly [worker: string]: readonly string[] };
};

const FUNCTIONS = new Set(['acquire', 'release', 'lost', 'write', 'final']);

/** Returns the anomalies of a group that should be at rest. */
export function problemsOf({ owners, running }: GroupState): [anomaly: string, message: string][] {
  const problems: [string, string][] = [];
  for (const [resource, owner] of Object.entries(owners)) {
    if (owner === null || !running[owner]?.includes(resource))
      problems.push(['unowned', `no handler runs for ${resource}, whose owner key names ${owner ?? 'nobody'}`]);
  }
  for (const [worker, resources] of Object.entries(running)) {
    for (const resource of resources.filter((one) => owners[one] !== worker))
      problems.push(['not-stopped', `${worker} still runs the handler of ${resource}, which it does not own`]);
  }
  const counts = Object.values(running).map(({ length }) => length);
  if (Math.max(...counts) - Math.min(...counts) > 1)
    problems.push(['unbalanced', `the workers own ${counts.join(', ')} resources`]);
  return problems;
}

/**
 * Operations: `acquire` (a handler starts), `release` (it returns) and `lost` (its session ends) are observations of
 * {resource, token}. `write` {resource, token} is guarded, and returns its revision. `final` observes a `GroupState`.
 *
 * `exclusion` also checks that two handlers never overlap, which holds unless processes pause or clocks drift too far.
 */
export function checkOwnership({ exclusion }: { readonly exclusion: boolean }): Checker {
  return (history) => {
    const operations = pair(history);
    for (const { f, index } of operations) {
      if (!FUNCTIONS.has(f)) throw new Error(`${f} at ${index} is not an ownership operation`);
    }
    const findings = new Findings();
    const acquisitions = acquisitionsOf(operations, 'acquire', 'resource');
    const writes = operations.filter(({ f, type }) => f === 'write' && type === 'ok');
    checkWrites(writes, acquisitions, findings);
    if (exclusion) {
      const ends = operations.filter(({ f }) => f === 'release' || f === 'lost');
      checkTokens(acquisitions, findings);
      checkBeliefs(acquisitions, ends, 'resource', 'two-owners', findings);
    }
    for (const final of operations.filter(({ f }) => f === 'final')) {
      for (const [anomaly, message] of problemsOf(final.output as GroupState)) findings.add(anomaly, message, [final]);
    }
    return findings.verdict('ownership', { acquisitions: acquisitions.length, writes: writes.length });
  };
}

/** A token is the revision of its acquisition, so no other token may lie between a write's token and its revision. */
function checkWrites(writes: readonly Operation[], acquisitions: readonly Acquisition[], findings: Findings): void {
  const byResource = byName(acquisitions);
  for (const write of writes) {
    const [resource, token] = [inputOf(write).name('resource'), inputOf(write).number('token')];
    const revision = outputOf(write).number('revision');
    const later = byResource.get(resource)?.find((other) => other.token > token && other.token <= revision);
    if (later === undefined) continue;
    const message = `${resource} accepted a write with token ${token} at revision ${revision}, after token ${later.token} was issued`;
    findings.add('stale-write', message, [later.operation, write]);
  }
}
