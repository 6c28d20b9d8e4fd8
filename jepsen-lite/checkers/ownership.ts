// Checks balanced ownership: former owners are fenced, a resource has one owner at a time, no worker exceeds its cap,
// and a directory names only real owners. Once the faults have ended, every resource has an owner, the directory and the
// status know it, and the workers that are not drained have equal shares.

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
  /** The workers that are drained. At least one other is not. */
  readonly drained?: readonly string[];
  /** For each resource, its token according to the owner key and according to each of the other sources, or null. */
  readonly tokens?: { readonly [resource: string]: { readonly [source: string]: number | null } };
};

const FUNCTIONS = new Set(['acquire', 'release', 'lost', 'write', 'lookup', 'count', 'waste', 'final']);

/** Returns the anomalies of a group that should be at rest. */
export function problemsOf({
  owners,
  running,
  drained = [],
  tokens = {},
}: GroupState): [anomaly: string, message: string][] {
  const problems: [string, string][] = [];
  for (const [resource, owner] of Object.entries(owners)) {
    if (owner === null || !running[owner]?.includes(resource))
      problems.push(['unowned', `no handler runs for ${resource}, whose owner key names ${owner ?? 'nobody'}`]);
  }
  for (const [worker, resources] of Object.entries(running)) {
    for (const resource of resources.filter((one) => owners[one] !== worker))
      problems.push(['not-stopped', `${worker} still runs the handler of ${resource}, which it does not own`]);
  }
  for (const [resource, bySource] of Object.entries(tokens)) {
    if (new Set(Object.values(bySource)).size > 1)
      problems.push(['stale-owner', `the tokens of ${resource} differ: ${JSON.stringify(bySource)}`]);
  }
  for (const worker of drained.filter((name) => (running[name]?.length ?? 0) > 0))
    problems.push(['not-drained', `${worker} is drained, but still owns ${running[worker]}`]);
  const counts = Object.entries(running).flatMap(([worker, { length }]) => (drained.includes(worker) ? [] : [length]));
  if (Math.max(...counts) - Math.min(...counts) > 1)
    problems.push(['unbalanced', `the workers own ${counts.join(', ')} resources`]);
  return problems;
}

/**
 * Operations: `acquire` (a handler starts), `release` (it returns) and `lost` (its session ends) are observations of
 * {resource, token}. `write` {resource, token} is guarded, and returns its revision. `final` observes a `GroupState`.
 * `lookup` observes a directory's {resource, token, address}, which an `acquire` must have had as well. `count` observes
 * a worker's {owned, resourcesMax}, and `waste` a preparation {resource, why} that the library should have avoided.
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
    const lookups = operations.filter(({ f }) => f === 'lookup');
    checkLookups(lookups, acquisitions, findings);
    for (const count of operations.filter(({ f }) => f === 'count')) {
      const [owned, cap] = [inputOf(count).number('owned'), inputOf(count).number('resourcesMax')];
      if (owned > cap) findings.add('above-cap', `a worker with a cap of ${cap} owns ${owned} resources`, [count]);
    }
    for (const waste of operations.filter(({ f }) => f === 'waste')) {
      const [resource, why] = [inputOf(waste).name('resource'), inputOf(waste).text('why')];
      findings.add('wasted-preparation', `a preparation for ${resource} ${why}`, [waste]);
    }
    if (exclusion) {
      const ends = operations.filter(({ f }) => f === 'release' || f === 'lost');
      checkTokens(acquisitions, findings);
      checkBeliefs(acquisitions, ends, 'resource', 'two-owners', findings);
    }
    for (const final of operations.filter(({ f }) => f === 'final')) {
      for (const [anomaly, message] of problemsOf(final.output as GroupState)) findings.add(anomaly, message, [final]);
    }
    return findings.verdict('ownership', {
      acquisitions: acquisitions.length,
      writes: writes.length,
      lookups: lookups.length,
    });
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

/** A directory may be stale, but it must never pair a token with another resource or another worker's address. */
function checkLookups(lookups: readonly Operation[], acquisitions: readonly Acquisition[], findings: Findings): void {
  const byResource = byName(acquisitions);
  for (const lookup of lookups) {
    const seen = inputOf(lookup);
    const [resource, token, address] = [seen.name('resource'), seen.number('token'), seen.text('address')];
    const real = byResource.get(resource)?.find((acquisition) => acquisition.token === token);
    if (real !== undefined && inputOf(real.operation).text('address') === address) continue;
    findings.add('wrong-route', `a directory routes ${resource} to ${address}, which never had token ${token}`, [
      lookup,
    ]);
  }
}
