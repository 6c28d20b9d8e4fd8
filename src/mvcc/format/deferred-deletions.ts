// The record of mass deletions that have taken effect, but whose keys are not all removed from disk yet. It exists only
// until their sweep ends (state/deletion-sweep.ts).

import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey } from './state-records.js';

/** Deletes keys in byte order, with consecutive sub-revisions. Keys are in the string form of `toName`. */
export interface DeferredDeletion {
  readonly revision: number;
  /** Distinguishes the deletions of one revision: the sub-revision of its first key. Release 0.1.0 stored none. [compat:data] */
  readonly id: number;
  /** The sub-revision of the next key. */
  readonly sub: number;
  /** The keys in [start, end) remain to be deleted. `end` may be NO_END. */
  readonly start: string;
  readonly end: string;
  /** If not empty, only the keys attached to these leases are deleted. The leases themselves are already gone. */
  readonly leases: readonly bigint[];
}

const DELETIONS = metaKey('deletions');

export function putDeferredDeletions(batch: StateBatch, all: readonly DeferredDeletion[]): void {
  if (all.length === 0) return batch.del(DELETIONS);
  batch.put(DELETIONS, Buffer.from(JSON.stringify(all.map((one) => ({ ...one, leases: one.leases.map(String) })))));
}

export function getDeferredDeletions(state: Pick<GroupState, 'getSync'>): DeferredDeletion[] {
  const record = state.getSync(DELETIONS);
  if (record === undefined) return [];
  const all = JSON.parse(Buffer.from(record).toString()) as (Omit<DeferredDeletion, 'leases'> & { leases: string[] })[];
  return all.map((one) => ({ ...one, id: one.id ?? one.sub, leases: one.leases.map(BigInt) }));
}
