// Checks that a multi-key read is a consistent snapshot: it shows all writes at or below its revision, and no others.
// Each read specifies how stale it may be.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings, groupBy, inputOf, Latest, outputOf } from './findings.js';
import type { Verdict } from './types.js';

export interface SnapshotOptions {
  /** Clock drift stays within its bound, so staleness limits can be checked. Default true. */
  readonly clocksHold?: boolean;
  /** No member restarted, so each member's revisions must not go backwards. Default true. */
  readonly membersStay?: boolean;
}

interface Write {
  readonly operation: Operation;
  readonly keys: readonly string[];
  readonly revision: number;
  readonly member: string;
}

interface Read {
  readonly operation: Operation;
  readonly keys: readonly string[];
  /**
   * The read is a transaction, which touches only its keys' partitions. A range also touches those of the keys in
   * between.
   */
  readonly txn: boolean;
  /** Maximum staleness. 0 means linearizable; null means serializable. */
  readonly ageMsMax: number | null;
  readonly revision: number;
  readonly member: string;
  /** The result: per key, the revision of its last change and the keys changed in the same transaction. */
  readonly shown: ReadonlyMap<string, { readonly revision: number; readonly together: readonly string[] }>;
}

const MS = 1e6;

/**
 * Operations: `write` (`{keys}`, returns `{revision, member}`) and `read` (`{keys, ageMsMax, txn}`, returns `{revision,
 * member, shown}`, where `shown` lists `[key, revision, keys changed together]`). Keys are never deleted.
 */
export function checkSnapshots(history: History, options: SnapshotOptions = {}): Verdict {
  const completed = pair(history).filter(({ type }) => type === 'ok');
  const writes = completed.filter(({ f }) => f === 'write').map(writeOf);
  const reads = completed.filter(({ f }) => f !== 'write').map(readOf);
  const findings = new Findings();
  const byRevision = latestOf(writes, ({ revision }) => revision);
  const byEnd = latestOf(writes, ({ operation }) => operation.endIndex);
  const byEndNs = latestOf(writes, ({ operation }) => operation.endNs);
  for (const read of reads) {
    const { operation, ageMsMax } = read;
    checkWhole(read, byRevision, findings);
    if (ageMsMax === 0) checkFresh(read, byEnd, operation.index - 1, findings);
    else if (ageMsMax !== null && options.clocksHold !== false)
      checkFresh(read, byEndNs, operation.startNs - ageMsMax * MS, findings);
  }
  if (options.membersStay !== false) checkMembers(writes, reads, findings);
  const counts = { writes: writes.length, reads: reads.length };
  return findings.verdict('snapshot', { ...counts, serializable: reads.filter((r) => r.ageMsMax === null).length });
}

function writeOf(operation: Operation): Write {
  const output = outputOf(operation);
  return {
    operation,
    keys: inputOf(operation).list('keys').map(String),
    revision: output.number('revision'),
    member: output.text('member'),
  };
}

function readOf(operation: Operation): Read {
  if (operation.f !== 'read') throw new Error(`there is no "${operation.f}" operation (at ${operation.index})`);
  const [input, output] = [inputOf(operation), outputOf(operation)];
  const shown = output.list('shown').map((entry) => {
    const [key, revision, together] = entry as [string, number, readonly string[]];
    return [key, { revision, together }] as const;
  });
  return {
    operation,
    keys: input.list('keys').map(String),
    txn: input.flag('txn'),
    ageMsMax: input.numberOrNull('ageMsMax'),
    revision: output.number('revision'),
    member: output.text('member'),
    shown: new Map(shown),
  };
}

type ByKey = ReadonlyMap<string, Latest<Write>>;

function latestOf(writes: readonly Write[], at: (write: Write) => number): ByKey {
  const each = writes.flatMap((write) => write.keys.map((key) => [key, write] as const));
  const sizeOf = ({ revision }: Write): number => revision;
  const byKey = groupBy(each, ([key]) => key);
  return new Map(
    [...byKey].map(([key, list]) => [
      key,
      new Latest(
        list.map(([, write]) => write),
        at,
        sizeOf,
      ),
    ]),
  );
}

const shownOf = (read: Read, key: string): number => read.shown.get(key)?.revision ?? 0;

function checkWhole(read: Read, writes: ByKey, findings: Findings): void {
  const { operation, revision } = read;
  for (const [key, { revision: changed, together }] of read.shown) {
    if (changed > revision) {
      const message = `a read at revision ${revision} shows ${key} as of revision ${changed}`;
      findings.add('from-the-future', message, [operation]);
    }
    const lacking = together.find((other) => read.keys.includes(other) && shownOf(read, other) < changed);
    if (lacking === undefined) continue;
    const message = `a read shows what was written to ${key} at revision ${changed}, but not what the same transaction wrote to ${lacking}`;
    findings.add('half-a-transaction', message, [operation]);
  }
  for (const key of read.keys) {
    const newest = writes.get(key)?.upTo(revision);
    if (newest === undefined || shownOf(read, key) >= newest.revision) continue;
    const message = `a read at revision ${revision} lacks what was written to ${key} at revision ${newest.revision}`;
    findings.add('incomplete-read', message, [newest.operation, operation]);
  }
}

/** The read must include every write acknowledged by `limit` (a history index or a time, as `writes` is indexed). */
function checkFresh(read: Read, writes: ByKey, limit: number, findings: Findings): void {
  for (const key of read.keys) {
    const newest = writes.get(key)?.upTo(limit);
    if (newest === undefined || shownOf(read, key) >= newest.revision) continue;
    const age = read.ageMsMax === 0 ? 'before it began' : `more than ${read.ageMsMax} ms before it began`;
    const message = `a read lacks revision ${newest.revision} of ${key}, which was acknowledged ${age}`;
    findings.add('stale-read', message, [newest.operation, read.operation]);
  }
}

interface Result {
  readonly operation: Operation;
  readonly revision: number;
}

/**
 * A member's revisions must not decrease across writes and linearizable reads, nor across identical serializable reads.
 */
function checkMembers(writes: readonly Write[], reads: readonly Read[], findings: Findings): void {
  const linearizable = reads.filter(({ ageMsMax }) => ageMsMax === 0);
  const others = reads.filter(({ ageMsMax }) => ageMsMax === null);
  checkForward(
    groupBy([...writes, ...linearizable], ({ member }) => member),
    findings,
  );
  checkForward(
    groupBy(others, ({ member, keys, txn }) => `${member} ${keys} ${txn}`),
    findings,
  );
}

function checkForward(groups: ReadonlyMap<string, readonly Result[]>, findings: Findings): void {
  for (const results of groups.values()) {
    const before = new Latest(
      results,
      ({ operation }) => operation.endIndex,
      ({ revision }) => revision,
    );
    for (const { operation, revision } of results) {
      const newest = before.upTo(operation.index - 1);
      if (newest === undefined || newest.revision <= revision) continue;
      const message = `a member returned revision ${revision} after it had returned ${newest.revision}`;
      findings.add('revision-goes-back', message, [newest.operation, operation]);
    }
  }
}
