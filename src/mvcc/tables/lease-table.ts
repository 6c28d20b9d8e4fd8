// The replicated table of leases and their attached keys. Deadlines are tracked in src/lease.
//
// A lease's record is stored in its home group. Any other partition that holds keys attached to it has a stub. The home
// knows of every stub (rule F1), and deletes a lease only after all its stubs have been removed, or cut (F3).

import { fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { batches } from '../format/feed.js';
import { type Interval, isKeyWithin, NO_END } from '../format/key-range.js';
import type { CheckpointChange } from '../format/lease-checkpoints.js';
import { decodeLease, decodeStub, encodeLease, encodeStub, NO_PARTITIONS } from '../format/lease-records.js';
import { attachmentKey, leaseKey, leaseOfKey, leaseRange, stubKey } from '../format/state-records.js';
import type { LeaseLife, LeaseObserver, LeaseOwner, LeaseRecord } from '../state-machine-types.js';
import { LeaseKeys } from './lease-keys.js';

/** A lease or stub to which keys can be attached. */
interface Holder {
  keys: LeaseKeys;
}

/**
 * The lease's version, which increases whenever another partition starts or resumes accepting keys for the lease. A
 * revocation uses it to detect that its permission check is outdated (U7).
 */
export const versionOf = ({ partitions, reopened = 0 }: LeaseRecord): number => partitions.length + reopened;

interface HomeLease extends Holder {
  record: LeaseRecord;
}

interface Stub extends Holder {
  readonly grantIndex: number;
  /**
   * The lease version at which a revocation closed this stub to new keys (U7). It can be reopened only once the lease
   * has a higher version. Undefined if it is open.
   */
  closedAt: number | undefined;
}

/** An attachment that changed since the last flush. `isNew` means that it is not on disk. */
interface Pending {
  readonly id: bigint;
  readonly name: string;
  readonly isNew: boolean;
  attached: boolean;
}

export class LeaseTable {
  /** The leases that this group stores. Invariant: no ID is in both `#leases` and `#stubs`. */
  #leases = new Map<bigint, HomeLease>();
  /** Local records of leases that another group stores, so that keys here can be attached to them. */
  #stubs = new Map<bigint, Stub>();
  /** Attachments that changed since the last flush. One that was added and removed again is never written. */
  #pending = new Map<string, Pending>();
  readonly #observers: LeaseObserver[] = [];

  observe(observer: LeaseObserver): void {
    this.#observers.push(observer);
  }

  get(id: bigint): LeaseRecord | undefined {
    return this.#leases.get(id)?.record;
  }

  /** Whether keys may be attached to the lease in this group (F1: a put is checked when it is applied). */
  accepts(id: bigint): boolean {
    const lease = this.#leases.get(id);
    if (lease !== undefined) return !lease.record.revoking;
    return this.#stubs.has(id) && !this.isClosed(id);
  }

  isClosed(id: bigint): boolean {
    return this.#stubs.get(id)?.closedAt !== undefined;
  }

  *all(): Iterable<LeaseRecord> {
    for (const { record } of this.#leases.values()) yield record;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** The log index of the lease's grant, as recorded in its stub; undefined if there is no stub. */
  stub(id: bigint): number | undefined {
    return this.#stubs.get(id)?.grantIndex;
  }

  *stubs(): Iterable<LeaseLife> {
    for (const [id, { grantIndex }] of this.#stubs) yield { id, grantIndex };
  }

  get stubCount(): number {
    return this.#stubs.size;
  }

  keyCount(id: bigint): number {
    return this.#holder(id)?.keys.size ?? 0;
  }

  /** Whether `test` accepts the name of any attached key. */
  someKey(id: bigint, test: (name: string) => boolean): boolean {
    for (const name of this.#holder(id)?.keys ?? []) if (test(name)) return true;
    return false;
  }

  /** Detaches all keys of a lease in memory, and returns them. The caller must delete their attachment records. */
  takeKeys(id: bigint): LeaseKeys {
    const holder = this.#holder(id);
    if (holder === undefined) return new LeaseKeys();
    const { keys } = holder;
    holder.keys = new LeaseKeys();
    return keys;
  }

  keys(id: bigint): Uint8Array[] {
    return [...(this.#holder(id)?.keys ?? [])].map((key) => fromName(key));
  }

  /**
   * Returns an attached key outside all `permitted` intervals (sorted and disjoint), or undefined if there is none.
   * This takes one search per interval, however many keys there are.
   */
  keyOutside(id: bigint, permitted: readonly Interval[]): string | undefined {
    const holder = this.#holder(id);
    if (holder === undefined) return undefined;
    if (holder.keys.size <= limits.leaseKeysUnsortedMax)
      return [...holder.keys].find((name) => !isKeyWithin(permitted, name));
    let from = '';
    for (const { start, end } of permitted) {
      const [found] = from < start ? holder.keys.names(from, start, 1) : [];
      if (found !== undefined || end === NO_END) return found;
      from = end;
    }
    return holder.keys.names(from, undefined, 1)[0];
  }

  hasKey(id: bigint, name: string): boolean {
    return this.#holder(id)?.keys.has(name) === true;
  }

  hasKeyIn(id: bigint, { start, end }: Interval): boolean {
    return this.#holder(id)?.keys.names(start, end === NO_END ? undefined : end, 1).length === 1;
  }

  #holder(id: bigint): Holder | undefined {
    return this.#leases.get(id) ?? this.#stubs.get(id);
  }

  grant(batch: StateBatch, id: bigint, ttlSeconds: number, grantIndex: number, owner?: LeaseOwner): void {
    const plain = { id, ttlSeconds, grantIndex, revoking: false, partitions: NO_PARTITIONS };
    const record = owner === undefined ? plain : { ...plain, owner };
    this.#leases.set(id, { record, keys: new LeaseKeys() });
    batch.put(leaseKey(id), encodeLease(record));
    for (const observer of this.#observers) observer.granted(record);
  }

  /** Deletes a lease. Its keys must already have been deleted, and so detached. */
  revoke(batch: StateBatch, id: bigint): void {
    this.#detachRest(id);
    batch.del(leaseKey(id));
    this.#leases.delete(id);
    for (const observer of this.#observers) observer.revoked(id);
  }

  /**
   * Returns the lease if it exists and comes from this grant of the ID (`grantIndex`), not from an earlier or later
   * one.
   */
  #findLife({ id, grantIndex }: LeaseLife): HomeLease | undefined {
    const lease = this.#leases.get(id);
    return lease?.record.grantIndex === grantIndex ? lease : undefined;
  }

  isAlive(life: LeaseLife): boolean {
    return this.#findLife(life) !== undefined;
  }

  /**
   * F1: registers a partition that will hold keys of the lease. Has no effect if, at apply time, the lease is gone or
   * being revoked.
   */
  register(batch: StateBatch, partition: number, life: LeaseLife): void {
    if (this.#findLife(life)?.record.revoking === false) this.addPartition(batch, life.id, partition);
  }

  /** Like `register`, without its checks. A standby also copies the keys of a lease that is being revoked. */
  addPartition(batch: StateBatch, id: bigint, partition: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.record.partitions.includes(partition)) return;
    this.#change(batch, lease, { partitions: [...lease.record.partitions, partition] });
  }

  /**
   * Raises the lease's version, so that revocations in progress must repeat their permission checks in the other
   * partitions (U7).
   */
  raiseVersion(batch: StateBatch, life: LeaseLife): void {
    const lease = this.#findLife(life);
    if (lease === undefined || lease.record.revoking) return;
    this.#change(batch, lease, { reopened: (lease.record.reopened ?? 0) + 1 });
  }

  /** F3: marks the lease as being revoked. From now on, no new key is attached to it, here or elsewhere. */
  revoking(batch: StateBatch, life: LeaseLife): void {
    const lease = this.#findLife(life);
    if (lease === undefined || lease.record.revoking) return;
    this.#change(batch, lease, { revoking: true });
    for (const observer of this.#observers) observer.revoking(lease.record);
  }

  /**
   * F8: sets or clears a checkpoint. Clearing raises the version, so a checkpoint that was proposed earlier but reaches
   * the log later has no effect.
   */
  checkpoint(batch: StateBatch, change: CheckpointChange): void {
    const lease = this.#findLife(change);
    if (lease === undefined) return;
    const { remainingMs } = change;
    const version = lease.record.checkpoint?.version ?? 0;
    if (remainingMs === 0) this.#change(batch, lease, { checkpoint: { remainingMs, version: version + 1 } });
    else if (change.version === version) this.#change(batch, lease, { checkpoint: { remainingMs, version } });
  }

  #change(batch: StateBatch, lease: HomeLease, change: Partial<LeaseRecord>): void {
    lease.record = { ...lease.record, ...change };
    batch.put(leaseKey(lease.record.id), encodeLease(lease.record));
  }

  /** Whether this life of the lease exists and is being revoked, so that its record may be deleted. */
  isEnding(life: LeaseLife): boolean {
    return this.#findLife(life)?.record.revoking === true;
  }

  /**
   * Adds a stub, the local record of a lease that is stored elsewhere. Does nothing if the ID already has one: the stub
   * of an earlier grant stays until its keys are deleted, because they do not belong to the new lease.
   */
  addStub(batch: StateBatch, life: LeaseLife): void {
    if (!this.#stubs.has(life.id)) this.putStub(batch, life);
  }

  /** Adds an open stub, which takes over the keys of an earlier one. On a standby, the source deletes those. */
  putStub(batch: StateBatch, { id, grantIndex }: LeaseLife): void {
    this.#stubs.set(id, { grantIndex, closedAt: undefined, keys: this.#stubs.get(id)?.keys ?? new LeaseKeys() });
    batch.put(stubKey(id), encodeStub(grantIndex));
  }

  /**
   * Whether there is a stub for exactly this grant of the lease ID. Commands for another grant must not affect it (F6).
   */
  hasStub({ id, grantIndex }: LeaseLife): boolean {
    return this.#stubs.get(id)?.grantIndex === grantIndex;
  }

  /**
   * Stops new keys from being attached to the lease in this partition. `version` is the lease version that the
   * revocation read.
   */
  closeStub(batch: StateBatch, { id, grantIndex }: LeaseLife, version: number): void {
    const stub = this.#stubs.get(id);
    if (stub?.grantIndex !== grantIndex) return;
    stub.closedAt = Math.max(stub.closedAt ?? 0, version);
    batch.put(stubKey(id), encodeStub(grantIndex, stub.closedAt));
  }

  /**
   * Lets keys be attached to the lease again, unless a revocation blocked that at `version` or later, since that
   * revocation may still succeed.
   */
  reopenStub(batch: StateBatch, { id, grantIndex }: LeaseLife, version: number): void {
    const stub = this.#stubs.get(id);
    if (stub?.grantIndex !== grantIndex || stub.closedAt === undefined || version <= stub.closedAt) return;
    stub.closedAt = undefined;
    batch.put(stubKey(id), encodeStub(grantIndex));
  }

  /** Deletes a stub. Its keys must already have been deleted, and so detached. */
  removeStub(batch: StateBatch, id: bigint): void {
    this.#detachRest(id);
    batch.del(stubKey(id));
    this.#stubs.delete(id);
  }

  /**
   * F6: logs of releases before 0.1.0 can attach a key to a lease that is gone. That key must not belong to the next
   * lease with the same ID, so no attachment record is written: a restart would load it under the new lease.
   * [compat:data]
   */
  attach(id: bigint, name: string): void {
    const holder = this.#holder(id);
    holder?.keys.add(name);
    this.#changed(id, name, holder !== undefined);
  }

  detach(id: bigint, name: string): void {
    const holder = this.#holder(id);
    holder?.keys.delete(name);
    this.#changed(id, name, false);
  }

  /** Removes leftover attachments. Releases before 0.1.0 left some for keys that no longer exist. [compat:data] */
  #detachRest(id: bigint): void {
    for (const name of this.#holder(id)?.keys ?? []) this.#changed(id, name, false);
  }

  #changed(id: bigint, name: string, attached: boolean): void {
    const place = `${id}/${name}`;
    const pending = this.#pending.get(place);
    if (pending !== undefined) pending.attached = attached;
    else this.#pending.set(place, { id, name, isNew: attached, attached });
  }

  writeAttachments(batch: StateBatch): void {
    for (const { id, name, isNew, attached } of this.#pending.values()) {
      const key = attachmentKey(id, fromName(name));
      if (attached) batch.put(key, ATTACHED);
      else if (!isNew) batch.del(key);
    }
    this.#pending.clear();
  }

  loaded(key: Uint8Array, value: Uint8Array): void {
    const record = decodeLease(leaseOfKey(key), value);
    this.#leases.set(record.id, { record, keys: new LeaseKeys() });
  }

  loadedStub(key: Uint8Array, value: Uint8Array): void {
    this.#stubs.set(leaseOfKey(key), { ...decodeStub(value), keys: new LeaseKeys() });
  }

  /**
   * Loads an attachment; call it after all leases and stubs are loaded. If the lease is gone, the next flush deletes
   * the record, before the ID can be reused.
   */
  loadedKey(id: bigint, key: Uint8Array): void {
    const holder = this.#holder(id);
    if (holder !== undefined) holder.keys.add(toName(key));
    else this.#changed(id, toName(key), false);
  }

  /** Atomically takes over the contents of `loaded`, which must not be used afterwards. */
  become(loaded: LeaseTable): void {
    this.#pending = loaded.#pending;
    this.#leases = loaded.#leases;
    this.#stubs = loaded.#stubs;
  }

  announceReset(): void {
    for (const observer of this.#observers) observer.reset();
  }
}

/** The value of every attachment's record. */
export const ATTACHED = Buffer.from([1]);

/** Removes all checkpoints from a stopped replica that may lack the entries that cleared them (F8). */
export async function forgetCheckpoints(state: GroupState, batch: StateBatch): Promise<void> {
  for await (const records of batches(state.iterate(leaseRange))) {
    for (const [key, record] of records) {
      const lease = decodeLease(leaseOfKey(key), record);
      if (lease.checkpoint !== undefined) batch.put(key, encodeLease({ ...lease, checkpoint: undefined }));
    }
  }
}
