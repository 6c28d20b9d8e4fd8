// Leases and the keys attached to them, as every replica knows them. Time is lease/'s.
//
// A lease is a record of its home group. Another partition that holds keys with it has a stub: the home knows
// of every stub (rule F1), and forgets a lease only when all of them have been cut (F3).

import { fromName, toName } from '../../bytes.js';
import type { GroupState, StateBatch } from '../../storage/types.js';
import { batches } from '../format/feed.js';
import { type Interval, isKeyWithin, NO_END } from '../format/key-range.js';
import {
  attachmentKey,
  decodeLease,
  decodeStub,
  encodeLease,
  encodeStub,
  leaseKey,
  leaseOfKey,
  leaseRange,
  NO_PARTITIONS,
  stubKey,
  stubRange,
} from '../format/state-records.js';
import { KeySet } from '../state/key-set.js';
import type { LeaseLife, LeaseObserver, LeaseOwner, LeaseRecord } from '../types.js';

/** What keys can hang on. */
interface Holder {
  readonly keys: Set<string>;
  /** The same keys in order, from the first permission check of a large lease on. */
  sorted?: KeySet;
}

/** Up to this many keys are checked one by one. */
const UNSORTED_KEYS_MAX = 32;

/** U7: grows whenever a partition is allowed to accept keys that it did not accept before. */
export const versionOf = ({ partitions, reopened = 0 }: LeaseRecord): number => partitions.length + reopened;

interface Attached extends Holder {
  record: LeaseRecord;
}

interface Stub extends Holder {
  readonly incarnation: number;
  /** U7: it accepts no keys until the home has a higher version than this. Undefined: it is open. */
  closedAt: number | undefined;
}

/** What happened to an attachment since the last write; `born`: it is not on disk. */
interface Pending {
  readonly id: bigint;
  readonly name: string;
  readonly born: boolean;
  attached: boolean;
}

export class LeaseTable {
  /** Leases whose home this group is. Invariant: an ID is in one of the two maps at most. */
  #leases = new Map<bigint, Attached>();
  /** Of leases with another home. */
  #stubs = new Map<bigint, Stub>();
  /** Attachments that changed since the last write: one that came and went again is never written. */
  #pending = new Map<string, Pending>();
  readonly #observers: LeaseObserver[] = [];

  observe(observer: LeaseObserver): void {
    this.#observers.push(observer);
  }

  get(id: bigint): LeaseRecord | undefined {
    return this.#leases.get(id)?.record;
  }

  /** Whether keys may be attached to it in this group (F1: a put is checked when it is applied). */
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

  /** The incarnation of a stub. */
  stub(id: bigint): number | undefined {
    return this.#stubs.get(id)?.incarnation;
  }

  *stubs(): Iterable<LeaseLife> {
    for (const [id, { incarnation }] of this.#stubs) yield { id, incarnation };
  }

  get stubCount(): number {
    return this.#stubs.size;
  }

  keys(id: bigint): Uint8Array[] {
    return [...(this.#holder(id)?.keys ?? [])].map((key) => fromName(key));
  }

  /**
   * An attached key that lies in none of `permitted`, which are sorted and disjoint. Once a lease is indexed this takes one search
   * for each interval, however many keys there are.
   */
  keyOutside(id: bigint, permitted: readonly Interval[]): string | undefined {
    const holder = this.#holder(id);
    if (holder === undefined) return undefined;
    if (holder.keys.size <= UNSORTED_KEYS_MAX) return [...holder.keys].find((name) => !isKeyWithin(permitted, name));
    if (holder.sorted === undefined) {
      holder.sorted = new KeySet();
      for (const name of holder.keys) holder.sorted.add(name);
    }
    let from = '';
    for (const { start, end } of permitted) {
      const [found] = from < start ? holder.sorted.names(from, start, 1) : [];
      if (found !== undefined || end === NO_END) return found;
      from = end;
    }
    return holder.sorted.names(from, undefined, 1)[0];
  }

  hasKey(id: bigint, name: string): boolean {
    return this.#holder(id)?.keys.has(name) === true;
  }

  #holder(id: bigint): Holder | undefined {
    return this.#leases.get(id) ?? this.#stubs.get(id);
  }

  grant(batch: StateBatch, id: bigint, ttlSeconds: number, incarnation: number, owner?: LeaseOwner): void {
    const plain = { id, ttlSeconds, incarnation, revoking: false, partitions: NO_PARTITIONS };
    const record = owner === undefined ? plain : { ...plain, owner };
    this.#leases.set(id, { record, keys: new Set() });
    batch.put(leaseKey(id), encodeLease(record));
    for (const observer of this.#observers) observer.granted(record);
  }

  /** Its keys must have been deleted, and so detached, before. */
  revoke(batch: StateBatch, id: bigint): void {
    this.#detachRest(id);
    batch.del(leaseKey(id));
    this.#leases.delete(id);
    for (const observer of this.#observers) observer.revoked(id);
  }

  /** The lease of this life, while it is one. */
  #living({ id, incarnation }: LeaseLife): Attached | undefined {
    const lease = this.#leases.get(id);
    return lease?.record.incarnation === incarnation ? lease : undefined;
  }

  isAlive(life: LeaseLife): boolean {
    return this.#living(life) !== undefined;
  }

  /** F1: no effect unless the lease is alive and not revoking now, as this is applied. */
  register(batch: StateBatch, partition: number, life: LeaseLife): void {
    const lease = this.#living(life);
    if (lease === undefined || lease.record.revoking || lease.record.partitions.includes(partition)) return;
    this.#change(batch, lease, { partitions: [...lease.record.partitions, partition] });
  }

  /** U7: revocations that have closed stubs before this must check them again. */
  raiseVersion(batch: StateBatch, life: LeaseLife): void {
    const lease = this.#living(life);
    if (lease === undefined || lease.record.revoking) return;
    this.#change(batch, lease, { reopened: (lease.record.reopened ?? 0) + 1 });
  }

  /** F3: from here on nothing new is attached to it, here or elsewhere. */
  revoking(batch: StateBatch, life: LeaseLife): void {
    const lease = this.#living(life);
    if (lease === undefined || lease.record.revoking) return;
    this.#change(batch, lease, { revoking: true });
    for (const observer of this.#observers) observer.revoking(lease.record);
  }

  #change(batch: StateBatch, lease: Attached, change: Partial<LeaseRecord>): void {
    lease.record = { ...lease.record, ...change };
    batch.put(leaseKey(lease.record.id), encodeLease(lease.record));
  }

  /** Whether it can be forgotten: it is this life, and all of it but the record has ended. */
  isEnding(life: LeaseLife): boolean {
    return this.#living(life)?.record.revoking === true;
  }

  /** The stub of an older life stays until it is cut: keys that hang on it are not the new life's. */
  addStub(batch: StateBatch, { id, incarnation }: LeaseLife): void {
    if (this.#stubs.has(id)) return;
    this.#stubs.set(id, { incarnation, closedAt: undefined, keys: new Set() });
    batch.put(stubKey(id), encodeStub(incarnation));
  }

  /** F6: what was meant for another life is none of this one's. */
  hasStub({ id, incarnation }: LeaseLife): boolean {
    return this.#stubs.get(id)?.incarnation === incarnation;
  }

  /** `version`: of the lease, as the revocation has read it at the home. */
  closeStub(batch: StateBatch, { id, incarnation }: LeaseLife, version: number): void {
    const stub = this.#stubs.get(id);
    if (stub?.incarnation !== incarnation) return;
    stub.closedAt = Math.max(stub.closedAt ?? 0, version);
    batch.put(stubKey(id), encodeStub(incarnation, stub.closedAt));
  }

  /** No effect if a revocation that knows of `version` has closed the stub since: that one may still succeed. */
  reopenStub(batch: StateBatch, { id, incarnation }: LeaseLife, version: number): void {
    const stub = this.#stubs.get(id);
    if (stub?.incarnation !== incarnation || stub.closedAt === undefined || version <= stub.closedAt) return;
    stub.closedAt = undefined;
    batch.put(stubKey(id), encodeStub(incarnation));
  }

  /** Its keys must have been deleted, and so detached, before. */
  removeStub(batch: StateBatch, id: bigint): void {
    this.#detachRest(id);
    batch.del(stubKey(id));
    this.#stubs.delete(id);
  }

  /**
   * F6: what is attached to a lease that is gone, as logs of earlier versions have it, is not attached to the next one of
   * that ID. So there is no record of it: a start would find it under the new lease.
   */
  attach(id: bigint, name: string): void {
    const holder = this.#holder(id);
    holder?.keys.add(name);
    holder?.sorted?.add(name);
    this.#changed(id, name, holder !== undefined);
  }

  detach(id: bigint, name: string): void {
    const holder = this.#holder(id);
    holder?.keys.delete(name);
    holder?.sorted?.delete(name);
    this.#changed(id, name, false);
  }

  /** Earlier versions left attachments of keys that do not exist. */
  #detachRest(id: bigint): void {
    for (const name of this.#holder(id)?.keys ?? []) this.#changed(id, name, false);
  }

  #changed(id: bigint, name: string, attached: boolean): void {
    const place = `${id}/${name}`;
    const pending = this.#pending.get(place);
    if (pending !== undefined) pending.attached = attached;
    else this.#pending.set(place, { id, name, born: attached, attached });
  }

  writeAttachments(batch: StateBatch): void {
    for (const { id, name, born, attached } of this.#pending.values()) {
      const key = attachmentKey(id, fromName(name));
      if (attached) batch.put(key, ATTACHED);
      else if (!born) batch.del(key);
    }
    this.#pending.clear();
  }

  loaded(key: Uint8Array, value: Uint8Array): void {
    const record = decodeLease(leaseOfKey(key), value);
    this.#leases.set(record.id, { record, keys: new Set() });
  }

  loadedStub(key: Uint8Array, value: Uint8Array): void {
    this.#stubs.set(leaseOfKey(key), { ...decodeStub(value), keys: new Set() });
  }

  /** After all leases and stubs. The record of one that is gone goes with the next write, before its ID can come again. */
  loadedKey(id: bigint, key: Uint8Array): void {
    const holder = this.#holder(id);
    if (holder !== undefined) holder.keys.add(toName(key));
    else this.#changed(id, toName(key), false);
  }

  /** At once: the state was replaced by that of another table, which is not used any more. */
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

/** For an earlier release, which knows neither owners nor closed stubs. */
export async function forgetOwners(state: GroupState, batch: StateBatch): Promise<void> {
  for await (const records of batches(state.iterate(leaseRange))) {
    for (const [key, record] of records) {
      const lease = decodeLease(leaseOfKey(key), record);
      if (lease.reopened !== undefined) batch.put(key, encodeLease({ ...lease, owner: undefined, reopened: 0 }));
    }
  }
  for await (const records of batches(state.iterate(stubRange))) {
    for (const [key, record] of records) {
      const { incarnation, closedAt } = decodeStub(record);
      if (closedAt !== undefined) batch.put(key, encodeStub(incarnation));
    }
  }
}
