// Finds out, as a read of an attempt, whether the attempt may start a saga with an ID.

import { nameOf } from '../../base/bytes.js';
import { when } from '../../kv/txn.js';
import { internalsOf } from '../../stm/internals.js';
import type { StmAttempt } from '../../stm/stm.js';
import type { Space } from '../shared/space.js';
import { recordKey } from './records.js';

/** The keys of the records that each attempt adds. */
const startedByAttempt = new WeakMap<StmAttempt, Set<string>>();

/** Returns false if the attempt starts a saga with this ID already. The server refuses a second put of its record. */
export function noteStart(attempt: StmAttempt, space: Space, id: string): boolean {
  const name = nameOf(recordKey(space, id));
  const started = startedByAttempt.getOrInsertComputed(attempt, () => new Set<string>());
  if (started.has(name)) return false;
  started.add(name);
  return true;
}

/** Resolves to true once for an ID without a record. The attempt conflicts if a record is added or deleted before its commit. */
export async function takeFreeId(attempt: StmAttempt, space: Space, id: string): Promise<boolean> {
  const key = recordKey(space, id);
  const { options, misuse, reads } = internalsOf(attempt);
  const createRevision = (await misuse.asRead(space.kv.get(key, { ...options, keysOnly: true })))?.createRevision ?? 0;
  reads.expect(`the saga ${nameOf(key)} at ${createRevision}`, () => when.createRevision(key, '=', createRevision));
  return createRevision === 0 && noteStart(attempt, space, id);
}
