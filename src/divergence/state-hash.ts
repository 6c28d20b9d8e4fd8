// Hashes one replica's state at a revision, reading it from disk in rate-limited slices.
//
// Invariant: replicas that have applied the same log get the same hashes, regardless of what each has applied since,
// has physically removed or the layout that it uses. A hash that a replica cannot compute exactly is left empty. The
// exception is a replica that lacks the revision; see collect.ts.

import { createHash } from 'node:crypto';
import type { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { UserTable } from '../../proto/gen/users.js';
import { EMPTY } from '../../proto/wire.js';
import { limits } from '../limits.js';
import { batches } from '../mvcc/format/feed.js';
import { decodeLease } from '../mvcc/format/lease-records.js';
import { leaseOfKey, leaseRange, metaKey, readCounters } from '../mvcc/format/state-records.js';
import { scanAt, scanCurrent } from '../mvcc/read/scan.js';
import type { StateView } from '../mvcc/state/state-view.js';
import type { MvccStore } from '../mvcc/state-machine.js';
import { STANDBY_POSITION } from '../mvcc/tables/standby-table.js';

/** Must be incremented whenever the same state would produce different hashes. */
export const HASH_FORMAT = 1;

export const NO_HASHES: StateHashResponse = { keys: EMPTY, history: EMPTY, tables: EMPTY, index: 0, revision: 0 };

type LogPosition = Pick<StateHashResponse, 'index' | 'revision'>;

/** Whether a replica has applied the requested index without reaching the revision. It or the requester has diverged. */
export const lacksRevision = ({ index, revision }: LogPosition, at: LogPosition): boolean =>
  index >= at.index && revision < at.revision;

/** Replaces the hash of the keys on a replica that lacks the revision and no longer has the state at the index. */
const LACKS_REVISION = Buffer.from('lacks the revision');

/** Runs one slice of the work, pausing in proportion to its cost. */
export type Pace = <T>(slice: () => Promise<T>) => Promise<T>;

const TO_LAST = Buffer.of(0);
/** A slice returns the position of the next slice, or one of these symbols. */
const DONE = Symbol('done');
const UNAVAILABLE = Symbol('unavailable');
type Next<Position> = Position | typeof DONE | typeof UNAVAILABLE;

class Digest {
  readonly #hash = createHash('sha256');
  readonly #head = Buffer.alloc(48);
  #sliceRecords = 0;
  #sliceBytes = 0;

  /** `revision` is the revision of a history event, or 0 when hashing a key rather than an event. */
  add(revision: number, { key, value, createRevision, modRevision, version, lease }: KeyValue): void {
    const head = this.#head;
    head.writeDoubleLE(revision, 0);
    head.writeDoubleLE(createRevision, 8);
    head.writeDoubleLE(modRevision, 16);
    head.writeDoubleLE(version, 24);
    head.writeBigInt64LE(lease, 32);
    head.writeUInt32LE(key.length, 40);
    head.writeUInt32LE(value.length, 44);
    this.#hash.update(head).update(key).update(value);
    this.#sliceRecords++;
    this.#sliceBytes += key.length + value.length;
  }

  /** Returns whether the current slice is full, and if so starts the next one. */
  endsSlice(): boolean {
    if (this.#sliceRecords < limits.hashSliceRecords && this.#sliceBytes < limits.hashSliceBytes) return false;
    this.#sliceRecords = 0;
    this.#sliceBytes = 0;
    return true;
  }

  finish(): Uint8Array {
    return this.#hash.digest();
  }
}

async function keysSlice(view: StateView, at: StateHashRequest, from: Buffer, digest: Digest): Promise<Next<Buffer>> {
  const { revision, compactRevision } = await readCounters(view);
  // Revisions are cluster-wide, so an idle partition may be compacted beyond its own newest revision. Its current keys
  // are then still the keys at `at.revision`.
  const isCurrent = revision <= at.revision;
  if (!isCurrent && compactRevision > at.revision) return UNAVAILABLE;
  for await (const kvs of isCurrent ? scanCurrent(view, from, TO_LAST) : scanAt(view, from, TO_LAST, at.revision)) {
    for (const kv of kvs) {
      digest.add(0, kv);
      if (digest.endsSlice()) return Buffer.concat([kv.key, Buffer.of(0)]);
    }
  }
  return DONE;
}

async function historySlice(
  view: StateView,
  at: StateHashRequest,
  from: number,
  digest: Digest,
): Promise<Next<number>> {
  if (from > at.revision) return DONE;
  if ((await readCounters(view)).compactRevision >= from) return UNAVAILABLE;
  let last = from;
  for await (const changes of view.history.scan({ revision: from, sub: 0 }, at.revision)) {
    for (const { revision, type, kv } of changes) {
      if (revision !== last && digest.endsSlice()) return revision;
      last = revision;
      // A deletion is hashed with version 0, which distinguishes it from any put.
      digest.add(revision, type === 'put' ? kv : { ...kv, createRevision: 0, version: 0, lease: 0n });
    }
  }
  return DONE;
}

/** Leases and users have no revisions, so they can be compared only between replicas that are at the same index. */
async function hashTables(view: StateView, { index }: StateHashRequest): Promise<Uint8Array> {
  if (view.appliedIndex !== index) return EMPTY;
  const { revision, compactRevision } = await readCounters(view);
  const hash = createHash('sha256').update(`${revision} ${compactRevision}\n`);
  for await (const records of batches(view.iterate(leaseRange))) {
    for (const [key, record] of records) {
      // Owners and checkpoints are left out, because a downgrade by release 0.6.0 or earlier may have removed them
      // from only some replicas. [compat:data]
      const { id, ttlSeconds } = decodeLease(leaseOfKey(key), record);
      hash.update(`${id} ${ttlSeconds}\n`);
    }
  }
  hash.update((await view.get(STANDBY_POSITION)) ?? EMPTY);
  return hash.update(UserTable.encode(UserTable.decode((await view.get(metaKey('users'))) ?? EMPTY))).digest();
}

/** Rejects with CorruptionError if a record is damaged or missing, and with any error from `pace`. */
export async function hashReplica(
  store: Pick<MvccStore, 'frozen'>,
  at: StateHashRequest,
  pace: Pace,
): Promise<StateHashResponse> {
  let began: LogPosition = NO_HASHES;
  let hasPassedIndex = false;
  // Each slice opens its own view. A view held during a pause would keep deleted data, and data under a retired
  // encryption key, on disk.
  const inView = <T>(read: (view: StateView) => Promise<T>): Promise<T | typeof UNAVAILABLE> =>
    pace(async () => {
      const view = await store.frozen();
      try {
        // The replica is behind, or was discarded since the last slice.
        if (view.appliedIndex < at.index) return UNAVAILABLE;
        if (began.index === 0) began = { index: view.appliedIndex, revision: (await readCounters(view)).revision };
        hasPassedIndex ||= view.appliedIndex > at.index;
        return hasPassedIndex && lacksRevision(began, at) ? UNAVAILABLE : await read(view);
      } finally {
        await view.close();
      }
    });
  const inSlices = async <Position>(
    first: Position,
    slice: (view: StateView, at: StateHashRequest, from: Position, digest: Digest) => Promise<Next<Position>>,
  ): Promise<Uint8Array> => {
    const digest = new Digest();
    for (let from = first; ;) {
      const next: Next<Position> = await inView((view) => slice(view, at, from, digest));
      if (next === UNAVAILABLE) return EMPTY;
      if (next === DONE) return digest.finish();
      from = next;
    }
  };
  // Hash first what becomes unavailable first: the lease and user tables with the next log entry, past events with the
  // next compaction, and keys with a compaction beyond the revision.
  const tables = await inView((view) => hashTables(view, at));
  const history = await inSlices(at.compactRevision + 1, historySlice);
  const keys = await inSlices<Buffer>(Buffer.alloc(0), keysSlice);
  if (hasPassedIndex && lacksRevision(began, at)) return { ...NO_HASHES, ...began, keys: LACKS_REVISION };
  return { ...began, keys, history, tables: tables === UNAVAILABLE ? EMPTY : tables };
}
