// Removes the keys of a mass deletion in slices, after the deletion has taken effect as a whole.
//
// The command's flush stores a record of the deletion instead of its changes. Each slice then writes the same records as
// an ordinary deletion, in one flush with the counters and the deletion's new position.
//
// Invariant: the visible state is the stored state without the keys that the pending deletions cover. While any is
// pending, reads hide those keys, no frozen view is handed out, and no other command is applied. After a crash the sweep
// is finished before the store opens.

import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { GroupState } from '../../storage/storage-types.js';
import { type DeferredDeletion, putDeferredDeletions } from '../format/deferred-deletions.js';
import { firstBatch, unpinnedBatches } from '../format/feed.js';
import { NO_END } from '../format/key-range.js';
import {
  attachmentKey,
  type Current,
  currentKey,
  currentRange,
  decodeCurrent,
  keyOfCurrent,
} from '../format/state-records.js';
import type { MvccEvent, RevisionEvents } from '../state-machine-types.js';
import type { LeaseKeys } from '../tables/lease-keys.js';
import { KeySet } from './key-set.js';
import type { Memory } from './memory.js';
import type { PendingDeletions } from './pending-deletions.js';
import type { WriteBehind } from './write-behind.js';

/** Approximate bytes of values that one slice of a lease's keys reads. */
const SLICE_BYTES = 2 * 1024 * 1024;
/** Keys of several leases that are sorted in one event-loop tick. */
const MERGE_KEYS = 5_000;

type Slice = readonly (readonly [name: string, current: Current])[];

export interface SweepHost {
  readonly memory: Memory;
  readonly state: GroupState;
  readonly writes: WriteBehind;
  announce(part: RevisionEvents): void;
}

/** Resolves when the deletions are on disk. Nothing may be applied meanwhile. */
export async function sweepDeletions(host: SweepHost, pending: PendingDeletions): Promise<void> {
  const { memory, state, writes } = host;
  const flush = async (): Promise<void> => {
    // The first call may only join a flush that started earlier.
    await writes.flush();
    await writes.flush();
    await writes.pause();
  };
  // Slices are read from disk, so it must have the changes of earlier commands.
  await flush();
  for (const [at, deletion] of pending.all.entries()) {
    const { revision, leases } = deletion;
    const later = pending.all.slice(at + 1);
    let { sub } = deletion;
    const slices = leases.length === 0 ? slicesOfRange(state, deletion) : slicesOfLeases(host, pending, deletion);
    for await (const slice of slices) {
      const events = slice.map(([name, old]) => deleteKey(memory, name, old, revision, sub++));
      const last = slice.at(-1);
      if (last === undefined) continue;
      putDeferredDeletions(memory.batch, [{ ...deletion, sub, start: `${last[0]}\0` }, ...later]);
      host.announce({ revision, events, isPart: true });
      await flush();
    }
    // Earlier releases left attachments of keys that no longer have the lease.
    for (const id of leases) {
      const range = { gte: attachmentKey(id, EMPTY), lt: afterAttachments(id) };
      for await (const entries of unpinnedBatches(state, range)) {
        for (const [key] of entries) memory.batch.del(key);
        await flush();
      }
    }
  }
  putDeferredDeletions(memory.batch, []);
  await flush();
}

/** The first record key after the attachments of a lease. */
function afterAttachments(id: bigint): Buffer {
  const key = attachmentKey(id, EMPTY);
  let at = key.length - 1;
  while (key[at] === 0xff) at--;
  key[at] = (key[at] as number) + 1;
  return key.subarray(0, at + 1);
}

function deleteKey(memory: Memory, name: string, old: Current, revision: number, sub: number): MvccEvent {
  const kv = { key: old.kv.key, createRevision: 0, modRevision: revision, version: 0, value: EMPTY, lease: 0n };
  const change = { type: 'delete' as const, name, sub, kv, old, prev: old.kv };
  memory.versions.record(change, memory.batch, memory.counters, memory.leases);
  return change;
}

async function* slicesOfRange(state: GroupState, { start, end }: DeferredDeletion): AsyncGenerator<Slice> {
  for (let from = start; from < end; ) {
    const range = currentRange(fromName(from), end === NO_END ? undefined : fromName(end));
    const slice = (await firstBatch(state, range, limits.massDeletionSliceKeys)).map(([place, record]) => {
      const key = keyOfCurrent(place);
      return [toName(key), decodeCurrent(key, record)] as const;
    });
    const last = slice.at(-1);
    if (last === undefined) return;
    from = `${last[0]}\0`;
    yield slice;
  }
}

async function* slicesOfLeases(
  { state, writes }: SweepHost,
  pending: PendingDeletions,
  { start, leases }: DeferredDeletion,
): AsyncGenerator<Slice> {
  const sets = leases.map((id) => pending.leaseKeys.get(id) as LeaseKeys);
  const all = sets.length === 1 ? (sets[0] as LeaseKeys) : await union(sets, writes);
  for (let from = start; ; ) {
    const names = all.names(from, undefined, limits.massDeletionSliceKeys);
    if (names.length === 0) return;
    const slice: [string, Current][] = [];
    let bytes = 0;
    // Point reads, because other keys may lie between those of a lease.
    for (const name of names) {
      from = `${name}\0`;
      const key = fromName(name);
      const record = state.getSync(currentKey(key));
      if (record === undefined) continue;
      slice.push([name, decodeCurrent(key, record)]);
      bytes += record.length;
      if (bytes >= SLICE_BYTES) break;
    }
    yield slice;
  }
}

async function union(sets: readonly LeaseKeys[], writes: WriteBehind): Promise<KeySet> {
  const all = new KeySet();
  let added = 0;
  for (const set of sets) {
    for (const name of set) {
      all.add(name);
      if (++added % MERGE_KEYS === 0) await writes.pause();
    }
  }
  return all;
}
