// The changes of one command before they take effect: one revision, made visible and written
// together, or dropped.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type {
  Compare,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
} from '../../../proto/gen/rpc.js';
import type { TxnCame, TxnChange } from '../../../proto/gen/txn.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { isEmptyRange, isSingle, rangeContains } from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import { nextVersion, own } from '../types.js';
import type { TxnSource } from './evaluate.js';
import { shapeRange } from './range-response.js';

/** Keys to be read for a transaction: those of [key, end) before it, at `revision` (0: the newest). */
export interface Scan {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly revision: number;
  /** Of the newest keys only. The reader may pass all versions to it, in order, and then returns none. */
  readonly consume?: (name: string, current: Current) => void;
}

export type Evaluation<T> = Generator<Scan, T, KeyValue[]>;

/** What a transaction reads of the state before it. */
export interface BaseState {
  readonly revision: number;
  readonly compactRevision: number;
  current(key: string): Current | null;
  /** Whether `key` may be attached to a lease. */
  acceptsLease(id: bigint, key: string): boolean;
}

export interface KeyChange {
  readonly type: 'put' | 'delete';
  readonly name: string;
  /** Grows with each change of a transaction. */
  readonly sub: number;
  /** For a delete: key and modRevision only. */
  readonly kv: KeyValue;
  /** What it takes the place of: of an earlier change of the same transaction, too. */
  readonly old: Current | null;
  /** The key goes to another partition or comes from one: nobody is told of an event. */
  readonly moved?: boolean;
  /** Of one that comes: the revision of this change, since `kv` keeps its own. */
  readonly came?: number;
  /** Of one that comes: its lease was gone where it was, and it does not hang on a later one of the same ID. */
  readonly isLoose?: boolean;
}

/** As it is announced. */
export interface AnnouncedChange extends KeyChange {
  /** The version before the transaction. */
  readonly prev: KeyValue | undefined;
}

export class WriteTxn implements TxnSource<Scan, KeyValue[]> {
  readonly #base: BaseState;
  /** Revision of its changes. */
  readonly revision: number;
  readonly changes: AnnouncedChange[] = [];
  #nextSub: number;
  /** By key; undefined: there is one change at most. */
  #latest: Map<string, KeyChange> | undefined;
  /** The key that was asked for last, and its version before the transaction: most are asked for more than once. */
  #asked: string | undefined;
  #found: Current | null = null;
  /** False: nobody is told here what it reads, so it is not read. */
  isHeard = true;

  /** `revision`: from the sequencer; 0: the next one of `base`. `firstSub`: the place of its first change. */
  constructor(base: BaseState, revision = 0, firstSub = 0) {
    this.#base = base;
    this.#nextSub = firstSub;
    this.revision = revision > 0 ? revision : base.revision + 1;
  }

  /** Revision that a reader inside the transaction sees. */
  get readRevision(): number {
    return this.changes.length > 0 ? this.revision : this.#base.revision;
  }

  get(name: string): KeyValue | undefined {
    const change = this.#changeOf(name);
    if (change !== undefined) return change.type === 'put' ? change.kv : undefined;
    return this.#before(name)?.kv;
  }

  /** The newest one of a key. */
  #changeOf(name: string): KeyChange | undefined {
    if (this.#latest !== undefined) return this.#latest.get(name);
    const [only] = this.changes;
    return only?.name === name ? only : undefined;
  }

  #before(name: string): Current | null {
    if (this.#asked !== name) {
      this.#found = this.#base.current(name);
      this.#asked = name;
    }
    return this.#found;
  }

  *#read(key: Uint8Array, end: Uint8Array): Evaluation<KeyValue[]> {
    if (isSingle(end)) {
      const kv = this.get(toName(key));
      return kv === undefined ? [] : [kv];
    }
    if (isEmptyRange(key, end)) return [];
    return this.overlay(yield { key, end, revision: 0 }, key, end);
  }

  compared({ key, rangeEnd }: Compare): Evaluation<KeyValue[]> {
    return this.#read(key, rangeEnd);
  }

  *range(r: RangeRequest): Evaluation<RangeResponse> {
    const { key, rangeEnd, revision } = r;
    if (revision > this.readRevision) throw errors.futureRevision();
    if (revision > 0 && revision < this.#base.compactRevision) throw errors.compacted();
    if (!this.isHeard) return { header: undefined, kvs: [], more: false, count: 0 };
    const isPast = revision > 0 && revision < this.readRevision;
    const kvs = isPast ? yield { key, end: rangeEnd, revision } : yield* this.#read(key, rangeEnd);
    return shapeRange(r, kvs, kvs.length);
  }

  *delete(r: DeleteRangeRequest): Evaluation<DeleteRangeResponse> {
    const first = this.changes.length;
    for (const kv of yield* this.#readToDelete(r.key, r.rangeEnd)) this.deleteKey(toName(kv.key));
    const prevKvs = r.prevKv ? this.changes.slice(first).map(({ old }) => (old as Current).kv) : [];
    return { header: undefined, deleted: this.changes.length - first, prevKvs };
  }

  /**
   * Returns the keys that are still to be deleted. A large range is deleted while it is read: collecting it first would read
   * each version twice and keep both copies. A member that runs out of memory here does so again at every start.
   */
  *#readToDelete(key: Uint8Array, end: Uint8Array): Evaluation<KeyValue[]> {
    if (isSingle(end) || isEmptyRange(key, end) || this.changes.some(({ kv }) => rangeContains(key, end, kv.key))) {
      return yield* this.#read(key, end);
    }
    const consume = (name: string, current: Current): void => {
      this.#asked = name;
      this.#found = current;
      this.#add('delete', name, this.#tombstone(current.kv.key));
    };
    return yield { key, end, revision: 0, consume };
  }

  /** Throws leaseNotFound, keyNotFound. */
  put(r: PutRequest): PutResponse {
    const name = toName(r.key);
    const before = this.get(name);
    if ((r.ignoreValue || r.ignoreLease) && before === undefined) throw errors.keyNotFound();
    const lease = r.ignoreLease && before !== undefined ? before.lease : r.lease;
    if (lease !== 0n && !this.#base.acceptsLease(lease, name)) throw errors.leaseNotFound();
    const value = r.ignoreValue && before !== undefined ? before.value : r.value;
    this.#add('put', name, nextVersion(before, this.revision, { key: r.key, value, lease }));
    return { header: undefined, prevKv: r.prevKv ? before : undefined };
  }

  /** A change that was evaluated elsewhere, on the same state: nothing about it is in question. */
  apply(change: TxnChange): void {
    const name = toName(change.key);
    // Those in between are in other partitions. Decisions of earlier versions do not tell: then it is 0.
    this.#nextSub = Math.max(this.#nextSub, change.sub);
    if (change.came !== undefined) this.#come(name, change, change.came);
    else if (change.went) this.deleteKey(name, true);
    else if (change.deleted) this.deleteKey(name);
    else this.#add('put', name, nextVersion(this.get(name), this.revision, change));
  }

  #come(
    name: string,
    { key, value, lease }: TxnChange,
    { createRevision, modRevision, version, isLoose }: TxnCame,
  ): void {
    const kv = { key: own(key), createRevision, modRevision, version, value: own(value), lease };
    this.#add('put', name, kv, { moved: true, came: this.revision, isLoose });
  }

  /** `moved`: to another partition. */
  deleteKey(name: string, moved = false): void {
    const before = this.get(name);
    if (before === undefined) return;
    this.#add('delete', name, this.#tombstone(own(before.key)), moved ? { moved } : undefined);
  }

  #tombstone(key: Uint8Array): KeyValue {
    return { key, createRevision: 0, modRevision: this.revision, version: 0, value: EMPTY, lease: 0n };
  }

  #add(
    type: KeyChange['type'],
    name: string,
    kv: KeyValue,
    move?: Pick<KeyChange, 'moved' | 'came' | 'isLoose'>,
  ): void {
    const before = this.#before(name);
    const earlier = this.#changeOf(name);
    const old = earlier === undefined ? before : earlier.type === 'put' ? earlier : null;
    const change = { type, name, sub: this.#nextSub++, kv, old, prev: before?.kv, ...move };
    this.changes.push(change);
    if (this.changes.length === 1) return;
    this.#latest ??= new Map(this.changes.map((one) => [one.name, one]));
    this.#latest.set(name, change);
  }

  /** Applies its own changes to what [key, end) held before it. */
  overlay(kvs: readonly KeyValue[], key: Uint8Array, end: Uint8Array): KeyValue[] {
    if (this.changes.length === 0) return kvs.slice();
    const merged = new Map<string, KeyValue>();
    for (const kv of kvs) merged.set(toName(kv.key), kv);
    for (const change of this.#latest?.values() ?? this.changes) {
      const { name } = change;
      if (!rangeContains(key, end, change.kv.key)) continue;
      if (change.type === 'put') merged.set(name, change.kv);
      else merged.delete(name);
    }
    return [...merged.keys()].sort().map((name) => merged.get(name) as KeyValue);
  }
}
