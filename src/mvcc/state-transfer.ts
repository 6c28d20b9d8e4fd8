// Exports and imports whole states: as chunks for a follower, and as blocks of a cluster snapshot.

import { EventType, type KeyValue } from '../../proto/gen/kv.js';
import type { LimitTable } from '../../proto/gen/limits.js';
import { type MemberRecordInit, MemberRecords, type PlacementInit } from '../../proto/gen/placement.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import {
  type AbandonedRange,
  type SnapshotBlock,
  type SnapshotChange,
  SnapshotHead,
  type SnapshotLease,
} from '../../proto/gen/snapshot.js';
import type { FailoverStateInit } from '../../proto/gen/standby.js';
import type { UserTable } from '../../proto/gen/users.js';
import { fromName, toName } from '../bytes.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { ConfState } from '../raft/raft-types.js';
import type { GroupState, StateBatch, StateReplacement } from '../storage/storage-types.js';
import { batches, type StatePair } from './format/feed.js';
import { decodeLease, encodeLease, encodeStub } from './format/lease-records.js';
import { toSnapshotLease } from './format/snapshot-lease.js';
import {
  attachmentKey,
  leaseKey,
  leaseOfKey,
  leaseRange,
  metaKey,
  putConf,
  putCounters,
  readCounters,
  refOfCurrent,
  stubKey,
} from './format/state-records.js';
import type { StoredChange } from './history/history-types.js';
import { openHistory } from './history/segments/segment-history.js';
import { importRecords, lengthOf } from './history/segments/segment-transfer.js';
import { StateBuilder } from './history/state-builder.js';
import { openView, type StateView } from './state/state-view.js';
import { type LeaseLife, type LeaseRecord, SUB_BY_KEY } from './state-machine-types.js';
import { AbandonedRevisions } from './tables/abandoned-revisions.js';
import { ATTACHED } from './tables/lease-table.js';
import { putFirstLimits } from './tables/limit-table.js';
import { putFirstPlacement } from './tables/registry.js';
import { putFirstTable } from './tables/routing-record.js';
import { putFirstFailover } from './tables/standby-table.js';
import { putFirstUsers } from './tables/user-table.js';

// ---- snapshots for followers ----

/** [key length u32][key][value length u32][value] pairs; closes the view. */
export async function* exportChunks(view: StateView): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const entries of view.history.export()) {
      for (const [key, value] of entries) {
        parts.push(lengthOf(key), key, lengthOf(value), value);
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

/** Copies a state that no store has open. */
export async function copyState(state: GroupState, replacement: StateReplacement): Promise<void> {
  const disk = state.hold();
  const view = openView(disk, await openHistory(disk));
  try {
    for await (const records of view.history.export()) await importRecords(replacement, records);
  } finally {
    await view.close().finally(disk.release);
  }
}

export function decodeChunk(chunk: Uint8Array): [Buffer, Buffer][] {
  const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  const pairs: [Buffer, Buffer][] = [];
  let at = 0;
  const take = (): Buffer => {
    invariant(at + 4 <= bytes.length, 'a snapshot chunk is truncated');
    const size = bytes.readUInt32LE(at);
    at += 4 + size;
    invariant(at <= bytes.length, 'a snapshot chunk is truncated');
    return bytes.subarray(at - size, at);
  };
  while (at < bytes.length) pairs.push([take(), take()]);
  return pairs;
}

// ---- cluster snapshots ----

const NO_LEASES: SnapshotLease[] = [];
const NO_EVENTS: SnapshotChange[] = [];

/**
 * Exports everything at or below `revision`, then closes the view. The view must already contain all writes up to that
 * revision. Leases have no revisions, so the view's leases are exported. If a key at that revision is attached to a
 * lease that is missing, the lease has ended since.
 *
 * Throws `compacted` before the first block if the view no longer has that revision.
 */
export async function* stateAt(view: StateView, revision: number): AsyncGenerator<SnapshotBlock, void, void> {
  try {
    const { compactRevision, removedRevision, sizeBytes, movedBytes = 0 } = await readCounters(view);
    if (compactRevision > revision) throw errors.compacted();
    // A state does not know its partition's number, so the reader of the part adds it.
    const sizes = [{ partition: 0, bytes: sizeBytes - movedBytes }];
    const head = { ...SnapshotHead.empty(), revision, compactRevision, removedRevision, sizes };
    yield { head, leases: NO_LEASES, events: NO_EVENTS };
    for await (const records of batches(view.iterate(leaseRange), limits.snapshotBlockRecords)) {
      yield { head: undefined, leases: records.map(toLease), events: NO_EVENTS };
    }
    for await (const records of view.history.scan({ revision: 0, sub: 0 }, revision, limits.snapshotBlockRecords)) {
      yield { head: undefined, leases: NO_LEASES, events: records.map(toEvent) };
    }
  } finally {
    await view.close();
  }
}

const toLease = ([key, value]: StatePair): SnapshotLease => toSnapshotLease(decodeLease(leaseOfKey(key), value));

const toEvent = ({ type, kv, moved, revision, sub }: StoredChange): SnapshotChange => ({
  type: type === 'put' ? EventType.PUT : EventType.DELETE,
  kv,
  sub,
  came: moved ? revision : 0,
});

// ---- restoring a group from a cluster snapshot ----

/** The group's revision counters after all history is written. */
export interface HistoryEnd {
  readonly revision: number;
  readonly compactRevision: number;
  readonly removedRevision: number;
  /** System group only: no higher revision has been assigned. */
  readonly revisionBound: number;
}

/**
 * Writes changes as the same records that applying their commands would have produced. Changes must be added in
 * revision order. A key's earlier versions may be missing, as they are after a compaction.
 */
export class HistoryWriter {
  readonly #state: GroupState;
  readonly #mayHaveGaps: boolean;
  readonly #builder: StateBuilder;
  readonly #release: () => void;
  #revision = 0;
  #byKey = 0;
  /** Keys that left a partition in the current revision, and the names of the keys known to have arrived in another. */
  readonly #movedOut: KeyValue[] = [];
  readonly #movedIn = new Set<string>();
  readonly #attachments = {
    attach: (id: bigint, name: string): void => this.#batch.put(attachmentKey(id, fromName(name)), ATTACHED),
    detach: (id: bigint, name: string): void => this.#batch.del(attachmentKey(id, fromName(name))),
  };
  readonly #compactRevision: number;
  /** The bytes of the written versions that the compaction covers: so far, and at the last removal. */
  #compactedBytes = 0;
  #compactedBytesRemoved = 0;

  /**
   * With `mayHaveGaps`, the deletion before a key's first version may be missing, because a replica ended before it.
   * The versions that are obsolete at `compactRevision` are removed as they accumulate.
   */
  constructor(state: GroupState, mayHaveGaps = false, compactRevision = -1) {
    this.#compactRevision = compactRevision;
    this.#state = state;
    this.#mayHaveGaps = mayHaveGaps;
    const disk = state.hold();
    this.#release = disk.release;
    this.#builder = new StateBuilder(disk, this.#attachments);
  }

  get #batch(): StateBatch {
    return this.#builder.batch;
  }

  /** Number of live keys so far. */
  get keyCount(): number {
    return this.#builder.counters.keyCount;
  }

  get sizeBytes(): number {
    return this.#builder.counters.sizeBytes;
  }

  /** Adds a change. Returns a promise if the batch must be written first; await it before adding more. */
  add({ type, kv, sub, came }: SnapshotChange): Promise<void> | undefined {
    const revision = came || kv?.modRevision || 0;
    invariant(kv !== undefined && revision >= this.#revision, 'history is not in revision order');
    if (revision > this.#revision) this.#endMoves();
    // Renumber changes that are ordered by key: they may come from several partitions, each of which numbered its own.
    this.#byKey = revision === this.#revision && this.#byKey > 0 ? this.#byKey : SUB_BY_KEY;
    // A reload mixes moved keys and puts in one revision, so a change that follows a renumbered one is renumbered too.
    const place = sub < SUB_BY_KEY && came === 0 && this.#byKey === SUB_BY_KEY ? sub : this.#byKey++;
    this.#revision = revision;
    const name = toName(kv.key);
    const deleted = type === EventType.DELETE;
    if (came > 0 && deleted) {
      this.#movedOut.push(kv);
      return undefined;
    }
    if (came > 0) this.#movedIn.add(name);
    // A key's first version has no predecessor, so skip the lookup.
    const isFirst = !deleted && came === 0 && kv.version === 1 && !this.#mayHaveGaps;
    const old = isFirst ? null : this.#builder.newest(name);
    // Skip a moved key whose version is already written, because the snapshot also contained the original put from the
    // source partition.
    if (came > 0 && old?.kv.modRevision === kv.modRevision) return undefined;
    const move = came > 0 ? { moved: true, came } : {};
    const change = { type: deleted ? ('delete' as const) : ('put' as const), name, sub: place, kv, old, ...move };
    this.#builder.add(change);
    if (old !== null && revision <= this.#compactRevision) this.#compactedBytes += refOfCurrent(old).bytes;
    // More changes of this revision may follow.
    if (this.#compactedBytes - this.#compactedBytesRemoved >= limits.builtStateWriteBytes)
      return this.#removeCompacted(revision - 1);
    return this.#builder.writeIfFull();
  }

  #removeCompacted(to: number): Promise<void> {
    this.#compactedBytesRemoved = this.#compactedBytes;
    return this.#builder.removeHistory(to);
  }

  /** Writes the changes so far, which frees their memory. */
  async flush(): Promise<void> {
    if (this.#builder.history.isUnwritten) await this.#builder.write();
  }

  /**
   * Deletes keys that moved out in this revision and have no arrival. If the target partition has compacted a key's
   * arrival away, its own history says what happened to the key since. Partitions remove history at different times, so
   * the source may still have an old version, which must not be revived.
   */
  #endMoves(): void {
    for (const kv of this.#movedOut.splice(0)) {
      const name = toName(kv.key);
      const old = this.#movedIn.has(name) ? null : this.#builder.newest(name);
      if (old === null) continue;
      const change = { type: 'delete' as const, name, sub: this.#byKey++, kv, old, moved: true };
      this.#builder.add(change);
    }
    this.#movedIn.clear();
  }

  /** Adds a lease. The result is as for `add`. */
  addLease(lease: LeaseRecord): Promise<void> | undefined {
    this.#batch.put(leaseKey(lease.id), encodeLease(lease));
    return this.#builder.writeIfFull();
  }

  /**
   * Adds the stub (local record) of a lease that is stored in another group and has keys in this one. The result is as
   * for `add`.
   */
  addStub({ id, grantIndex }: LeaseLife): Promise<void> | undefined {
    this.#batch.put(stubKey(id), encodeStub(grantIndex));
    return this.#builder.writeIfFull();
  }

  /** Adds the routing table by which the keys were distributed. */
  addRouting(table: RoutingTable | undefined): void {
    putFirstTable(this.#batch, table);
  }

  /** Adds users and limits. System group only. */
  addAccess(users: UserTable | undefined, limits: LimitTable | undefined): void {
    putFirstUsers(this.#batch, users);
    putFirstLimits(this.#batch, limits);
  }

  /** System group only. */
  addAbandoned(ranges: readonly AbandonedRange[]): void {
    if (ranges.length > 0) new AbandonedRevisions().store(this.#batch, ranges);
  }

  addFailover(failover: FailoverStateInit): void {
    putFirstFailover(this.#batch, failover);
  }

  /** System group only. */
  addPlacement(placement: PlacementInit): void {
    putFirstPlacement(this.#batch, placement);
  }

  /** Adds the zones and regions of members. System group only. */
  addMembers(records: readonly MemberRecordInit[]): void {
    if (records.length > 0) this.#batch.put(metaKey('member-records'), MemberRecords.encode({ records }));
  }

  /** Commits the state with `applied` as its only applied entry. Resolves when it is on disk. */
  async finish(end: HistoryEnd, applied: { readonly index: number; readonly term: number }): Promise<void> {
    this.#endMoves();
    if (this.#compactedBytes > 0) await this.#removeCompacted(this.#compactRevision);
    const { counters } = this.#builder;
    const removedRevision = Math.max(counters.removedRevision, end.removedRevision);
    putCounters(this.#batch, { ...counters, ...end, removedRevision });
    this.#builder.history.list.use();
    await this.#builder.write((batch) => this.#state.commit(batch, applied));
    await this.#state.sync();
    this.#release();
  }

  /** Stores the Raft configuration of the finished state. Resolves when it is on disk. */
  async writeConf(conf: ConfState): Promise<void> {
    const batch = this.#state.batch();
    putConf(batch, conf);
    await this.#state.write(batch);
    await this.#state.sync();
  }
}
