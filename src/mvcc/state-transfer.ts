// Whole states: as chunks for a follower, as blocks of a snapshot of the cluster, and the way back from those.

import { EventType, type KeyValue } from '../../proto/gen/kv.js';
import type { LimitTable } from '../../proto/gen/limits.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import type { SnapshotBlock, SnapshotChange, SnapshotLease } from '../../proto/gen/snapshot.js';
import type { UserTable } from '../../proto/gen/users.js';
import { fromName, toName } from '../bytes.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupState, StateBatch, StateSnapshot } from '../storage/types.js';
import { batches, type Entry } from './format/feed.js';
import {
  ALL_HISTORY,
  attachmentKey,
  decodeChange,
  decodeLease,
  encodeLease,
  encodeStub,
  getCounters,
  leaseKey,
  leaseOfKey,
  leaseRange,
  newCounters,
  plainRanges,
  putCounters,
  revisionOfChange,
  singlePast,
  stubKey,
  subOfChange,
} from './format/state-records.js';
import { scanChanges } from './format/version-blocks.js';
import { Versions } from './state/versions.js';
import { ATTACHED } from './tables/lease-table.js';
import { putFirstLimits } from './tables/limit-table.js';
import { putFirstTable } from './tables/routing-record.js';
import { putFirstUsers } from './tables/user-table.js';
import { type LeaseLife, type LeaseRecord, SUB_BY_KEY } from './types.js';

// ---- for a follower ----

/** All of a state in order, with a record for each change and each version: what earlier releases know. */
async function* singleRecords(view: StateSnapshot): AsyncGenerator<readonly Entry[]> {
  const [first, second, third, last] = plainRanges;
  for (const range of [first, second]) yield* batches(view.iterate(range));
  for await (const entries of batches(view.iterate(ALL_HISTORY))) yield entries.flatMap(singlePast);
  yield* batches(view.iterate(third));
  yield* scanChanges(view, 0, Number.MAX_SAFE_INTEGER - 1);
  yield* batches(view.iterate(last));
}

/** [key length u32][key][value length u32][value] pairs; closes the view. */
export async function* exportChunks(view: StateSnapshot): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const entries of singleRecords(view)) {
      for (const [key, value] of entries) {
        parts.push(length(key), key, length(value), value);
        bytes += 8 + key.length + value.length;
        if (bytes < limits.snapshotChunkBytes) continue;
        yield Buffer.concat(parts);
        parts = [];
        bytes = 0;
      }
    }
    if (parts.length > 0) yield Buffer.concat(parts);
  } finally {
    await view.close();
  }
}

function length(bytes: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(4);
  out.writeUInt32LE(bytes.length);
  return out;
}

export function decodeChunk(chunk: Uint8Array): [Buffer, Buffer][] {
  const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  const pairs: [Buffer, Buffer][] = [];
  let at = 0;
  const take = (): Buffer => {
    invariant(at + 4 <= bytes.length, 'a snapshot chunk is cut short');
    const size = bytes.readUInt32LE(at);
    at += 4 + size;
    invariant(at <= bytes.length, 'a snapshot chunk is cut short');
    return bytes.subarray(at - size, at);
  };
  while (at < bytes.length) pairs.push([take(), take()]);
  return pairs;
}

// ---- a snapshot of the cluster ----

const NO_LEASES: SnapshotLease[] = [];
const NO_EVENTS: SnapshotChange[] = [];

/**
 * Everything at or below `revision`, of a view in which nothing of that is still to come; closes the view. Changes that
 * are newer are left out. Leases have no revisions: they are those of the view. One that is not among them, although
 * a key of that revision hangs on it, has ended since.
 *
 * Throws `compacted` instead of the first block when the view can not tell any more what was there.
 */
export async function* stateAt(view: StateSnapshot, revision: number): AsyncGenerator<SnapshotBlock, void, void> {
  try {
    const { compactRevision, removedRevision } = getCounters(view);
    if (compactRevision > revision) throw errors.compacted();
    const origin = {
      clusterId: 0n,
      memberId: 0n,
      partitions: 0,
      serverVersion: '',
      unconfirmed: false,
      users: undefined,
      limits: undefined,
      grows: false,
    };
    yield { head: { revision, compactRevision, removedRevision, ...origin }, leases: NO_LEASES, events: NO_EVENTS };
    for await (const records of batches(view.iterate(leaseRange), limits.snapshotBlockRecords)) {
      yield { head: undefined, leases: records.map(toLease), events: NO_EVENTS };
    }
    for await (const records of scanChanges(view, 0, revision, limits.snapshotBlockRecords)) {
      yield { head: undefined, leases: NO_LEASES, events: records.map(toEvent) };
    }
  } finally {
    await view.close();
  }
}

function toLease([key, value]: Entry): SnapshotLease {
  const { id, ttlSeconds, revoking, owner } = decodeLease(leaseOfKey(key), value);
  return { ID: id, ttl: ttlSeconds, ending: revoking, owner: owner?.name ?? '', ownerRevision: owner?.revision ?? 0 };
}

function toEvent([key, value]: Entry): SnapshotChange {
  const revision = revisionOfChange(key);
  const { type, kv, moved } = decodeChange(revision, value);
  const came = moved ? revision : 0;
  return { type: type === 'put' ? EventType.PUT : EventType.DELETE, kv, sub: subOfChange(key), came };
}

// ---- a group made from one ----

/** Where history stands when all of it is written. */
export interface HistoryEnd {
  readonly revision: number;
  readonly compactRevision: number;
  readonly removedRevision: number;
  /** Of the system group: no higher revision has been handed out. */
  readonly revisionBound: number;
}

/** Changes or leases, and their bytes, that are written at a time. */
const BATCH_RECORDS = 2_000;
const BATCH_BYTES = 4 * 1024 * 1024;

/**
 * Changes become the same records that applying commands would have left. They come in the order of revisions; the
 * versions before a key's first one may be missing, as they are after a compaction.
 */
export class HistoryWriter {
  readonly #state: GroupState;
  readonly #versions: Versions;
  readonly #counters = newCounters();
  #batch: StateBatch;
  #records = 0;
  #bytes = 0;
  #revision = 0;
  #byKey = 0;
  /** Keys that went from one partition to another in this revision, and those of them that are known to have arrived. */
  readonly #went: KeyValue[] = [];
  readonly #arrived = new Set<string>();
  /** Live keys that hang on a lease, by name. */
  readonly leased = new Map<string, bigint>();
  readonly #attachments = {
    attach: (id: bigint, name: string): void => void this.leased.set(name, id),
    detach: (_: bigint, name: string): void => void this.leased.delete(name),
  };

  constructor(state: GroupState) {
    this.#state = state;
    this.#versions = new Versions(state, false);
    this.#batch = state.batch();
  }

  /** Live keys so far. */
  get keyCount(): number {
    return this.#counters.keyCount;
  }

  /** Gives a promise when it has to write before the next one. */
  add({ type, kv, sub, came }: SnapshotChange): Promise<void> | undefined {
    const revision = came || kv?.modRevision || 0;
    invariant(kv !== undefined && revision >= this.#revision, 'history is not in the order of revisions');
    if (revision > this.#revision) this.#endMoves();
    // Those that are placed by their keys may be from several partitions, which have counted them each by itself.
    this.#byKey = revision === this.#revision && this.#byKey > 0 ? this.#byKey : SUB_BY_KEY;
    const place = sub < SUB_BY_KEY && came === 0 ? sub : this.#byKey++;
    this.#revision = revision;
    const name = toName(kv.key);
    const deleted = type === EventType.DELETE;
    if (came > 0 && deleted) {
      this.#went.push(kv);
      return undefined;
    }
    if (came > 0) this.#arrived.add(name);
    // The first version of a key has none before it: no need to look.
    const old = !deleted && came === 0 && kv.version === 1 ? null : this.#versions.current(name);
    // The partition that it came from still had the put itself.
    if (came > 0 && old?.kv.modRevision === kv.modRevision) return undefined;
    const move = came > 0 ? { moved: true, came } : {};
    const change = { type: deleted ? ('delete' as const) : ('put' as const), name, sub: place, kv, old, ...move };
    this.#versions.record(change, this.#batch, this.#counters, this.#attachments);
    return this.#added(kv.key.length + kv.value.length);
  }

  /**
   * Where the new partition has removed the arrival of a key as compacted, it knows what became of the key since. What the old one
   * still has of it, as partitions do not remove history at the same time, must not come alive again.
   */
  #endMoves(): void {
    for (const kv of this.#went.splice(0)) {
      const name = toName(kv.key);
      const old = this.#arrived.has(name) ? null : this.#versions.current(name);
      if (old === null) continue;
      const change = { type: 'delete' as const, name, sub: this.#byKey++, kv, old, moved: true };
      this.#versions.record(change, this.#batch, this.#counters, this.#attachments);
      this.#records++;
    }
    this.#arrived.clear();
  }

  #added(bytes: number): Promise<void> | undefined {
    this.#records++;
    this.#bytes += bytes;
    return this.#records < BATCH_RECORDS && this.#bytes < BATCH_BYTES ? undefined : this.#write();
  }

  async #write(): Promise<void> {
    const batch = this.#batch;
    this.#versions.writeUnwritten(batch);
    await this.#state.write(batch);
    // What it remembers shares memory with the file's blocks.
    this.#versions.clear();
    this.#batch = this.#state.batch();
    this.#records = 0;
    this.#bytes = 0;
  }

  /** As `add`. */
  addLease(lease: LeaseRecord): Promise<void> | undefined {
    this.#batch.put(leaseKey(lease.id), encodeLease(lease));
    return this.#added(0);
  }

  /** As `add`, for a lease with another home that keys of this group hang on. */
  addStub({ id, incarnation }: LeaseLife): Promise<void> | undefined {
    this.#batch.put(stubKey(id), encodeStub(incarnation));
    return this.#added(0);
  }

  /** The rules by which the keys were spread. */
  addRouting(table: RoutingTable | undefined): void {
    putFirstTable(this.#batch, table);
  }

  /** Of the system group. */
  addAccess(users: UserTable | undefined, limits: LimitTable | undefined): void {
    putFirstUsers(this.#batch, users);
    putFirstLimits(this.#batch, limits);
  }

  /** The state is that of a group that has applied one entry. Resolves when it is on disk. */
  async finish(end: HistoryEnd, applied: { readonly index: number; readonly term: number }): Promise<void> {
    this.#endMoves();
    for (const [name, id] of this.leased) {
      this.#batch.put(attachmentKey(id, fromName(name)), ATTACHED);
      await this.#added(0);
    }
    putCounters(this.#batch, { ...this.#counters, ...end });
    this.#versions.writeUnwritten(this.#batch);
    await this.#state.commit(this.#batch, applied);
    await this.#state.sync();
  }
}
