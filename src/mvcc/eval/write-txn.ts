// Collects the changes of one command before they take effect. They share one revision, and are either committed
// together or discarded.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type {
  AddRequest,
  AddResponse,
  Compare,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
} from '../../../proto/gen/rpc.js';
import type { TxnCame, TxnChange } from '../../../proto/gen/txn.js';
import { decodeInteger, encodeInteger, INT64_MAX, INT64_MIN } from '../../../proto/integers.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import { type Interval, isEmptyRange, isSingle, isToLast, NO_END, rangeContains } from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import { nextVersion, own } from '../state-machine-types.js';
import { compareOne, type TxnSource } from './evaluate.js';
import { shapeRange, versionsRead } from './range-response.js';

/** A request to read [key, end) as it was before the transaction, at `revision` (0 for the newest). */
export interface Scan {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly revision: number;
  /**
   * Only for reads at the newest revision. The reader may pass all versions to this callback, in key order, and then
   * returns an empty list.
   */
  readonly consume?: (name: string, current: Current) => void;
  /** If set, the reader passes only the number of keys to this callback, and returns an empty list. */
  readonly counted?: (count: number) => void;
  /** Only for reads at the newest revision. The reader may leave out the versions for which this returns false. */
  readonly keeps?: (kv: KeyValue) => boolean;
  /** The reader may return only the first `wanted` versions, and then passes the number of all keys to `total`. */
  readonly first?: { readonly wanted: number; total(count: number): void };
}

export type Evaluation<T> = Generator<Scan, T, KeyValue[]>;

/** The state before the transaction. */
export interface BaseState {
  readonly revision: number;
  readonly compactRevision: number;
  /** `isReplaced` tells the state that the key is being put or deleted, so that it need not cache this version. */
  current(key: string, isReplaced?: boolean): Current | null;
  /** Whether `key` may be attached to a lease. */
  acceptsLease(id: bigint, key: string): boolean;
}

export interface KeyChange {
  readonly type: 'put' | 'delete';
  readonly name: string;
  /** Sub-revision: increases with each change of a transaction. */
  readonly sub: number;
  /** For a delete: key and modRevision only. */
  readonly kv: KeyValue;
  /** The version that this change replaces, which may come from an earlier change of the same transaction. */
  readonly old: Current | null;
  /** The key is moving to or from another partition, so watchers get no event. */
  readonly moved?: boolean;
  /** For a key that moves in: the revision of the move. `kv` keeps its original revisions. */
  readonly came?: number;
  /**
   * For a key that moves in: its lease no longer existed in the source partition, so it must not be attached to a later
   * lease with the same ID.
   */
  readonly isLoose?: boolean;
}

/** A change as it is passed to event listeners. */
export interface AnnouncedChange extends KeyChange {
  /** The version before the transaction. */
  readonly prev: KeyValue | undefined;
}

const NO_DELETIONS: readonly DeferredDeletion[] = [];
const TO_LAST = Buffer.of(0);

const boundsOf = (key: Uint8Array, end: Uint8Array): Interval => ({
  start: toName(key),
  end: isToLast(end) ? NO_END : toName(end),
});

const scanOf = ({ start, end }: Interval): Scan => ({
  key: fromName(start),
  end: end === NO_END ? TO_LAST : fromName(end),
  revision: 0,
});

export class WriteTxn implements TxnSource<Scan, KeyValue[]> {
  readonly #base: BaseState;
  /** Revision of its changes. */
  readonly revision: number;
  readonly changes: AnnouncedChange[] = [];
  #nextSub: number;
  /** The latest change of each key. Undefined while there is at most one change. */
  #latest: Map<string, KeyChange> | undefined;
  /** The most recently read key, and its version before the transaction. Most keys are read more than once. */
  #lastReadName: string | undefined;
  #lastRead: Current | null = null;
  /** False if this replica does not need the response. Range operations then skip their reads. */
  isHeard = true;
  /**
   * Decides whether a range deletion that brings the transaction to this many changes is deferred. It must not be if the
   * transaction puts a key in a range that it deletes. If undefined, none is.
   */
  shouldDefer: ((changes: number) => boolean) | undefined;
  /** Range deletions whose keys are not in `changes`. Their sub-revisions are reserved. */
  deferred = NO_DELETIONS;

  /**
   * `revision` comes from the sequencer; 0 means the next revision of `base`. `firstSub` is the sub-revision of the
   * first change.
   */
  constructor(base: BaseState, revision = 0, firstSub = 0) {
    this.#base = base;
    this.#nextSub = firstSub;
    this.revision = revision > 0 ? revision : base.revision + 1;
  }

  /** Revision that a reader inside the transaction sees. */
  get readRevision(): number {
    return this.changes.length + this.deferred.length > 0 ? this.revision : this.#base.revision;
  }

  get(name: string, isReplaced = false): KeyValue | undefined {
    const change = this.#changeOf(name);
    if (change !== undefined) return change.type === 'put' ? change.kv : undefined;
    return this.#isDeferred(name) ? undefined : this.#before(name, isReplaced)?.kv;
  }

  #isDeferred(name: string): boolean {
    return this.deferred.length > 0 && this.deferred.some(({ start, end }) => start <= name && name < end);
  }

  /** The parts of [key, end) that no deferred deletion covers, in order. */
  #undeleted(key: Uint8Array, end: Uint8Array): Interval[] {
    let parts = [boundsOf(key, end)];
    for (const gone of this.deferred) {
      parts = parts.flatMap((part) => {
        if (part.end <= gone.start || gone.end <= part.start) return [part];
        const around = [
          { start: part.start, end: gone.start },
          { start: gone.end, end: part.end },
        ];
        return around.filter(({ start, end }) => start < end);
      });
    }
    // No key is empty, and an end of one zero byte would stand for the last key.
    return parts.filter((part) => part.end !== '\0');
  }

  /** The latest change of a key in this transaction. */
  #changeOf(name: string): KeyChange | undefined {
    if (this.#latest !== undefined) return this.#latest.get(name);
    const [only] = this.changes;
    return only?.name === name ? only : undefined;
  }

  #before(name: string, isReplaced: boolean): Current | null {
    if (this.#lastReadName !== name) {
      this.#lastRead = this.#base.current(name, isReplaced);
      this.#lastReadName = name;
    }
    return this.#lastRead;
  }

  *#read(key: Uint8Array, end: Uint8Array): Evaluation<KeyValue[]> {
    if (isSingle(end)) {
      const kv = this.get(toName(key));
      return kv === undefined ? [] : [kv];
    }
    if (isEmptyRange(key, end)) return [];
    if (this.deferred.length === 0) return this.overlay(yield { key, end, revision: 0 }, key, end);
    const parts: KeyValue[][] = [];
    for (const part of this.#undeleted(key, end)) parts.push(yield scanOf(part));
    return this.overlay(parts.flat(), key, end);
  }

  compared(c: Compare): Evaluation<KeyValue[]> {
    const { key, rangeEnd } = c;
    const isPlainRange = !isSingle(rangeEnd) && !isEmptyRange(key, rangeEnd) && this.readRevision !== this.revision;
    return isPlainRange ? this.#deciding(c) : this.#read(key, rangeEnd);
  }

  /** Every replica evaluates a compare, so a large range is reduced to its first key and the first one that fails. */
  *#deciding(c: Compare): Evaluation<KeyValue[]> {
    let [isFirst, hasFailed] = [true, false];
    const keeps = (kv: KeyValue): boolean => {
      if (hasFailed) return false;
      hasFailed = !compareOne(c, kv);
      const isKept = isFirst || hasFailed;
      isFirst = false;
      return isKept;
    };
    return yield { key: c.key, end: c.rangeEnd, revision: 0, keeps };
  }

  *range(r: RangeRequest): Evaluation<RangeResponse> {
    const { key, rangeEnd, revision } = r;
    if (revision > this.readRevision) throw errors.futureRevision();
    if (revision > 0 && revision < this.#base.compactRevision) throw errors.compacted();
    if (!this.isHeard) return { header: undefined, kvs: [], more: false, count: 0 };
    const isPast = revision > 0 && revision < this.readRevision;
    const isPartial = versionsRead(r) < Number.POSITIVE_INFINITY && !isSingle(rangeEnd) && !isEmptyRange(key, rangeEnd);
    if (isPartial && (isPast || this.deferred.length === 0)) return yield* this.#firstKeys(r, isPast ? revision : 0);
    const kvs = isPast ? yield { key, end: rangeEnd, revision } : yield* this.#read(key, rangeEnd);
    return shapeRange(r, kvs, kvs.length);
  }

  /** Serves a range with a limit, or a count, without reading the other keys. */
  *#firstKeys(r: RangeRequest, revision: number): Evaluation<RangeResponse> {
    const { key, rangeEnd: end } = r;
    const changes = revision > 0 ? [] : this.changes.filter(({ kv }) => rangeContains(key, end, kv.key));
    let before: number | undefined;
    const total = (count: number): void => {
      before = count;
    };
    // Each change can remove one of the first keys.
    const kvs = yield { key, end, revision, first: { wanted: versionsRead(r) + changes.length, total } };
    const added = changes.reduce((sum, { type, old }) => sum + Number(type === 'put') - Number(old !== null), 0);
    return shapeRange(r, changes.length > 0 ? this.overlay(kvs, key, end) : kvs, (before ?? kvs.length) + added);
  }

  *delete(r: DeleteRangeRequest): Evaluation<DeleteRangeResponse> {
    const first = this.changes.length;
    if (isSingle(r.rangeEnd)) {
      this.deleteKey(toName(r.key));
    } else if (!isEmptyRange(r.key, r.rangeEnd)) {
      if (this.shouldDefer !== undefined) {
        const deleted = yield* this.#count(r.key, r.rangeEnd);
        if (deleted > 0 && this.shouldDefer(first + deleted)) return yield* this.#defer(r, deleted);
      }
      for (const kv of yield* this.#readToDelete(r.key, r.rangeEnd)) this.deleteKey(toName(kv.key));
    }
    const prevKvs = r.prevKv ? this.changes.slice(first).map(({ old }) => (old as Current).kv) : [];
    return { header: undefined, deleted: this.changes.length - first, prevKvs };
  }

  /** Counts the keys in [key, end). Exact only if the transaction has put none of them. */
  *#count(key: Uint8Array, end: Uint8Array): Evaluation<number> {
    let count = 0;
    const counted = (found: number): void => {
      count += found;
    };
    for (const part of this.#undeleted(key, end)) yield { ...scanOf(part), counted };
    for (const { type, name, kv } of this.changes) {
      if (type === 'delete' && rangeContains(key, end, kv.key) && !this.#isDeferred(name)) count--;
    }
    return count;
  }

  *#defer({ key, rangeEnd, prevKv }: DeleteRangeRequest, deleted: number): Evaluation<DeleteRangeResponse> {
    const prevKvs = prevKv && this.isHeard ? yield* this.#read(key, rangeEnd) : [];
    const deletion = { revision: this.revision, sub: this.#nextSub, ...boundsOf(key, rangeEnd), leases: [] };
    this.deferred = [...this.deferred, deletion];
    this.#nextSub += deleted;
    return { header: undefined, deleted, prevKvs };
  }

  /**
   * Returns the keys that still have to be deleted. A large range is deleted while it is read, because collecting it
   * first would read each version twice and keep both copies. A member that runs out of memory here would do so again
   * on every restart.
   */
  *#readToDelete(key: Uint8Array, end: Uint8Array): Evaluation<KeyValue[]> {
    if (this.deferred.length > 0) return yield* this.#read(key, end);
    if (this.changes.some(({ kv }) => rangeContains(key, end, kv.key))) return yield* this.#read(key, end);
    const consume = (name: string, current: Current): void => {
      this.#lastReadName = name;
      this.#lastRead = current;
      this.#add('delete', name, this.#tombstone(current.kv.key));
    };
    return yield { key, end, revision: 0, consume };
  }

  /** Throws leaseNotFound, keyNotFound. */
  put(r: PutRequest): PutResponse {
    const name = toName(r.key);
    const before = this.get(name, true);
    if ((r.ignoreValue || r.ignoreLease) && before === undefined) throw errors.keyNotFound();
    const lease = r.ignoreLease && before !== undefined ? before.lease : r.lease;
    if (lease !== 0n && !this.#base.acceptsLease(lease, name)) throw errors.leaseNotFound();
    const value = r.ignoreValue && before !== undefined ? before.value : r.value;
    this.#add('put', name, nextVersion(before, this.revision, { key: r.key, value, lease }));
    return { header: undefined, prevKv: r.prevKv ? before : undefined };
  }

  /** Puts the sum, and keeps the key's lease. Throws notAnInteger, sumOutOfBounds, leaseNotFound. */
  add({ key, delta, sumMin = INT64_MIN, sumMax = INT64_MAX }: AddRequest): AddResponse {
    const before = this.get(toName(key));
    const current = before === undefined ? 0n : decodeInteger(before.value);
    if (current === undefined) throw errors.notAnInteger();
    const sum = current + delta;
    if (sum < sumMin || sum > sumMax) throw errors.sumOutOfBounds();
    const lease = before?.lease ?? 0n;
    this.put({ key, value: encodeInteger(sum), lease, prevKv: false, ignoreValue: false, ignoreLease: false });
    return { header: undefined, sum };
  }

  /** Applies a change that was already evaluated elsewhere against the same state, so it is not validated again. */
  apply(change: TxnChange): void {
    const name = toName(change.key);
    // Skipped sub-revisions belong to changes in other partitions. In transactions committed by earlier releases,
    // `change.sub` is 0.
    this.#nextSub = Math.max(this.#nextSub, change.sub);
    if (change.came !== undefined) this.#moveIn(name, change, change.came);
    else if (change.went) this.deleteKey(name, true);
    else if (change.deleted) this.deleteKey(name);
    else this.#add('put', name, nextVersion(this.get(name), this.revision, change));
  }

  #moveIn(
    name: string,
    { key, value, lease }: TxnChange,
    { createRevision, modRevision, version, isLoose }: TxnCame,
  ): void {
    const kv = { key: own(key), createRevision, modRevision, version, value: own(value), lease };
    this.#add('put', name, kv, { moved: true, came: this.revision, isLoose });
  }

  /** `moved` is true if the key is moving to another partition. */
  deleteKey(name: string, moved = false): void {
    const before = this.get(name, true);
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
    const before = this.#before(name, true);
    const earlier = this.#changeOf(name);
    const old = earlier === undefined ? before : earlier.type === 'put' ? earlier : null;
    const change = { type, name, sub: this.#nextSub++, kv, old, prev: before?.kv, ...move };
    this.changes.push(change);
    if (this.changes.length === 1) return;
    this.#latest ??= new Map(this.changes.map((one) => [one.name, one]));
    this.#latest.set(name, change);
  }

  /** Merges this transaction's changes into `kvs`, the contents of [key, end) before the transaction. */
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
