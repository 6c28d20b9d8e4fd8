// What the checks of one replica find, and the comparison of two replicas.

import { toName } from '../../src/bytes.js';
import { type Current, sinceOf, valueBytesOf } from '../../src/mvcc/format/state-records.js';

/** Named facts that must be the same on all replicas that have applied the log up to `position`. */
export interface Summary {
  readonly position: string;
  readonly facts: ReadonlyMap<string, string>;
}

export class StoreReport {
  readonly problems: string[] = [];
  readonly summaries: Summary[] = [];
  /** The number of comparisons, as a measure of the check's cost. */
  comparisons = 0;

  expect<T>(what: string, found: T, expected: T): void {
    this.comparisons++;
    if (found !== expected) this.problems.push(`${what} is ${found} instead of ${expected}`);
  }

  /** `what` precedes the name of an entry. */
  expectAll(what: string, found: ReadonlyMap<string, string>, expected: ReadonlyMap<string, string>): void {
    for (const [name, one] of expected) this.expect(`${what} ${name}`, found.get(name) ?? 'absent', one);
    for (const [name, one] of found) if (!expected.has(name)) this.expect(`${what} ${name}`, one, 'absent');
  }
}

/** Describes a version without reading its value. */
export function describeVersion(current: Current | null | undefined): string {
  if (current === null || current === undefined) return 'absent';
  const { createRevision, modRevision, version, lease } = current.kv;
  const change = `${sinceOf(current)}.${current.sub}`;
  return `[change ${change}, revisions ${createRevision}-${modRevision}, version ${version}, lease ${lease}, ${valueBytesOf(current)} bytes]`;
}

export const nameOf = ({ kv }: Pick<Current, 'kv'>): string => toName(kv.key);

export const liveBytesOf = (versions: Iterable<Current>): number =>
  [...versions].reduce((sum, one) => sum + one.kv.key.length + valueBytesOf(one), 0);

/** Where two replicas of a group differ although they have applied the same entries. */
export function differences(one: StoreReport, other: StoreReport): string[] {
  const report = new StoreReport();
  for (const { position, facts } of one.summaries) {
    const peer = other.summaries.find((summary) => summary.position === position);
    if (peer !== undefined) report.expectAll(`${position},`, facts, peer.facts);
  }
  return report.problems;
}
