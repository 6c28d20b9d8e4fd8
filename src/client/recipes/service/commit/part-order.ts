// Finds out whether the parts of several nested attempts can share a commit. No attempt sees what a part writes, and the
// comparisons of a part see no write of their own commit.

import type { CompareInit, RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { nameOf } from '../../../base/bytes.js';
import type { Connection } from '../../../connection/connection.js';
import { isAbsoluteKey, resolveGuard } from '../../../connection/guard.js';
import type { OuterAttempt } from '../../../stm/internals.js';
import type { StmPart } from '../../../stm/write-set.js';

interface Access extends Pick<CompareInit, 'key' | 'rangeEnd'> {
  readonly isWrite: boolean;
}

/** What an operation may compare or write, in any branch of its nested transactions. */
export function* accessesOf({
  requestPut,
  requestAdd,
  requestDeleteRange,
  requestTxn,
}: RequestOpInit): Generator<Access> {
  for (const write of [requestPut, requestAdd, requestDeleteRange]) if (write) yield { ...write, isWrite: true };
  const { compare = [], success = [], failure = [] } = requestTxn ?? {};
  for (const one of compare) yield { ...resolveGuard(one), isWrite: false };
  for (const nested of [...success, ...failure]) yield* accessesOf(nested);
}

/** What the attempts have done, by the `nameOf` each key in their namespace. */
interface Attempts {
  hasRead(name: string): boolean;
  hasWritten(name: string): boolean;
}

/**
 * Whether one commit of `operations` may have another effect than a commit for each attempt. To keep it simple, every range
 * counts, and so do two operations of one attempt.
 */
export function dependOnOrder(
  { namespace }: Connection,
  operations: readonly RequestOpInit[],
  attempts: Attempts,
): boolean {
  const prefix = nameOf(namespace?.prefix ?? Buffer.of());
  /** The first operation that has used each absolute key. */
  const users = new Map<string, number>();
  /** The operation that has written each absolute key. */
  const writers = new Map<string, number>();
  for (const [i, operation] of operations.entries()) {
    for (const { key = Buffer.of(), rangeEnd, isWrite } of accessesOf(operation)) {
      if ((rangeEnd?.length ?? 0) > 0) return true;
      const absolute = (isAbsoluteKey(key) ? '' : prefix) + nameOf(key);
      if (((isWrite ? users : writers).get(absolute) ?? i) < i) return true;
      if (!users.has(absolute)) users.set(absolute, i);
      if (isWrite) writers.set(absolute, i);
      if (!absolute.startsWith(prefix)) continue;
      const name = absolute.slice(prefix.length);
      if (attempts.hasWritten(name) || (isWrite && attempts.hasRead(name))) return true;
    }
  }
  return false;
}

/** Whether the runs that have made `parts`, and the reads and writes that the attempt sees, need separate commits. */
export function needSeparateCommits(
  connection: Connection,
  parts: readonly StmPart[],
  { reads, writes }: OuterAttempt,
): boolean {
  // A guard that fails would also fail the other runs.
  if (parts.some(({ guard }) => guard !== undefined)) return true;
  const ranges = Array.from(reads.expected.values(), ({ key = Buffer.of(), rangeEnd }) => ({
    from: nameOf(key),
    to: rangeEnd === undefined ? `${nameOf(key)}\0` : nameOf(rangeEnd),
  }));
  const operations = parts.map((part) => part.op);
  return dependOnOrder(connection, operations, {
    hasRead: (name) => reads.has(name) || ranges.some(({ from, to }) => from <= name && name < to),
    hasWritten: (name) => writes.visible(name) !== undefined,
  });
}
