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
  TxnRequest,
  TxnResponse,
} from '../../../proto/gen/rpc.js';
import type { TxnCame, TxnChange } from '../../../proto/gen/txn.js';
import { decodeInteger, encodeInteger, INT64_MAX, INT64_MIN } from '../../../proto/integers.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { firstIndex } from '../../collections.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { NameMap } from '../../name-map.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import {
  addInterval,
  divide,
  type Interval,
  isEmptyRange,
  isKeyWithin,
  isSingle,
  isToLast,
  NO_END,
  rangeContains,
  rangeOf,
} from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import { nextVersion, own } from '../state-machine-types.js';
import { ChangedKeys } from './changed-keys.js';
import { evaluateTxn, keepIfDeciding, type TxnSource } from './evaluate.js';
import { spansOf } from './request-checks.js';
import type { ResponseReads, VisibleKeys } from './response-reads.js';
import { type Bounds, type Changed, type Evaluation, Overlay, type Scan, type Visit } from './scan.js';

/** The state before the transaction. */
export interface BaseState {
  readonly revision: number;
  readonly compactRevision: number;
  /** `isReplaced` tells the state that the key is being put or deleted, so that it need not cache this version. */
  current(key: string, isReplaced?: boolean): Current | null;
  /** Like `current`, but without the value if that can be read later. */
  withoutValue?(key: string): Current | null;
  /** The number of keys in [key, end), if it is known without a read. */
  knownCount?(key: Uint8Array, end: Uint8Array): number | undefined;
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

const TO_LAST = Buffer.of(0);
/** A larger version is not kept from its comparison until its change. */
const KEPT_VALUE_BYTES_MAX = 1_024;

const boundsOf = (key: Uint8Array, end: Uint8Array): Interval => ({
  start: toName(key),
  end: isToLast(end) ? NO_END : toName(end),
});

const scanOf = ({ start, end }: Interval): Pick<Scan, 'key' | 'end' | 'revision'> => ({
  key: fromName(start),
  end: end === NO_END ? TO_LAST : fromName(end),
  revision: 0,
});

function byName(changes: readonly AnnouncedChange[]): ChangedKeys<AnnouncedChange> {
  const latest = new ChangedKeys<AnnouncedChange>();
  for (const change of changes) latest.set(change.name, change);
  return latest;
}

export class WriteTxn implements TxnSource<Scan, void>, VisibleKeys {
  readonly #base: BaseState;
  /** Revision of its changes. */
  readonly revision: number;
  readonly changes: AnnouncedChange[] = [];
  /** Bytes of the replaced values that `changes` holds. */
  replacedBytes = 0;
  #nextSub: number;
  /** The latest change of each key. Undefined while there is at most one change. */
  #latest: ChangedKeys<AnnouncedChange> | undefined;
  /** The most recently read key, and its version before the transaction. Most keys are read more than once. */
  #lastReadName: string | undefined;
  #lastRead: Current | null = null;
  /** The versions of the single keys that a request with several comparisons has compared. It usually replaces them. */
  #compared: NameMap<Current | null> | undefined;
  /** Undefined if this replica does not need the response, so that nothing is read for it. */
  reads: ResponseReads | undefined;
  /**
   * Decides whether a range deletion of `keys` keys, which brings the transaction to this many changes and `replacedBytes`, is
   * deferred. If undefined, none is.
   */
  shouldDefer: ((changes: number, bytes: number, keys: number) => boolean) | undefined;
  /** Range deletions whose keys are not in `changes`. Their sub-revisions are reserved. */
  readonly deferred: DeferredDeletion[] = [];
  /** The union of their ranges, sorted and disjoint. */
  readonly #deferredRanges: Interval[] = [];
  #request: TxnRequest | undefined;
  /** The keys that `#request` may put, in order. Undefined until the first range deletion. */
  #putNames: readonly string[] | undefined;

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

  /** Runs a request. Call it at most once. */
  evaluate(request: TxnRequest): Evaluation<TxnResponse> {
    this.#request = request;
    return evaluateTxn(this, request);
  }

  get(name: string, isReplaced = false): KeyValue | undefined {
    const change = this.#changeOf(name);
    if (change !== undefined) return change.type === 'put' ? change.kv : undefined;
    return this.#isDeferred(name) ? undefined : this.#before(name, isReplaced)?.kv;
  }

  #isDeferred(name: string): boolean {
    return this.deferred.length > 0 && isKeyWithin(this.#deferredRanges, name);
  }

  /** The parts of [key, end) that no deferred deletion covers, in order. */
  #undeleted(key: Uint8Array, end: Uint8Array): Interval[] {
    // No key is empty, and an end of one zero byte would stand for the last key.
    return divide(boundsOf(key, end), this.#deferredRanges).filter((part) => !part.isInside && part.end !== '\0');
  }

  /** The latest change of a key in this transaction. */
  #changeOf(name: string): KeyChange | undefined {
    if (this.#latest !== undefined) return this.#latest.get(name);
    const [only] = this.changes;
    return only?.name === name ? only : undefined;
  }

  #before(name: string, isReplaced: boolean): Current | null {
    if (this.#lastReadName !== name) {
      const compared = this.#compared?.get(name);
      this.#lastRead = compared === undefined ? this.#base.current(name, isReplaced) : compared;
      this.#lastReadName = name;
    }
    return this.#lastRead;
  }

  /** Once the transaction holds many replaced values, the next change of this key does without its old value. */
  #skipValue(name: string): void {
    if (this.replacedBytes <= limits.massDeletionBytes || this.#base.withoutValue === undefined) return;
    if (this.#changeOf(name) !== undefined) return;
    // A coordinator gets the keys of a range without their values, and cannot read one of them again.
    if (this.#lastReadName === name && this.#lastRead?.kv.value.length === 0) return;
    this.#lastRead = this.#base.withoutValue(name);
    this.#lastReadName = name;
  }

  /** The latest change of each key in a range, in key order. */
  #changesIn(bounds: Bounds): AnnouncedChange[] {
    return (
      this.#latest?.within(bounds) ??
      this.changes.filter(({ kv }) => rangeContains(bounds.key, bounds.rangeEnd, kv.key))
    );
  }

  *visit(bounds: Bounds, revision: number, wanted: number, visit: Visit): Evaluation<void> {
    const { key, rangeEnd: end } = bounds;
    if (isEmptyRange(key, end)) return;
    if (revision > 0) return yield { kind: 'visit', key, end, revision, wanted, visit };
    if (isSingle(end)) {
      const kv = this.get(toName(key));
      if (kv !== undefined) visit(kv);
      return;
    }
    const changes = this.#changesIn(bounds).map(
      ({ type, name, kv }): Changed => [name, type === 'put' ? kv : undefined],
    );
    const overlay = new Overlay(changes, visit);
    for (const part of this.#undeleted(key, end)) {
      // Each change can remove one of the first keys.
      if (overlay.isOpen)
        yield { kind: 'visit', ...scanOf(part), wanted: wanted + changes.length, visit: overlay.visit };
    }
    overlay.end();
  }

  *count(bounds: Bounds, revision: number): Evaluation<number> {
    const { key, rangeEnd: end } = bounds;
    if (isEmptyRange(key, end)) return 0;
    if (revision === 0 && isSingle(end)) return Number(this.get(toName(key)) !== undefined);
    let count = 0;
    const counted = (found: number): void => {
      count += found;
    };
    if (revision > 0) yield { kind: 'count', key, end, revision, counted };
    else for (const part of this.#undeleted(key, end)) yield { kind: 'count', ...scanOf(part), counted };
    return revision > 0 ? count : count + this.#addedTo(bounds);
  }

  knownCount(bounds: Bounds): number | undefined {
    if (isSingle(bounds.rangeEnd) || this.deferred.length > 0) return undefined;
    const count = this.#base.knownCount?.(bounds.key, bounds.rangeEnd);
    return count === undefined ? undefined : count + this.#addedTo(bounds);
  }

  /** How many keys the transaction has added to a range, less those that it has deleted one by one. */
  #addedTo(bounds: Bounds): number {
    let added = 0;
    for (const { type, name, prev } of this.#changesIn(bounds)) {
      if (!this.#isDeferred(name)) added += Number(type === 'put') - Number(prev !== undefined);
    }
    return added;
  }

  *compared(c: Compare): Evaluation<KeyValue[]> {
    if (isSingle(c.rangeEnd)) return this.#comparedKey(toName(c.key));
    const kvs: KeyValue[] = [];
    yield* this.visit(c, 0, Number.POSITIVE_INFINITY, (kv) => keepIfDeciding(c, kv, kvs));
    return kvs;
  }

  #comparedKey(name: string): KeyValue[] {
    const isFirst = this.#lastReadName === undefined;
    const kv = this.get(name);
    const isKept = !isFirst && this.#lastReadName === name && (kv?.value.length ?? 0) <= KEPT_VALUE_BYTES_MAX;
    if (isKept && this.#lastRead?.separateBytes === undefined) {
      this.#compared ??= new NameMap();
      this.#compared.set(name, this.#lastRead);
    }
    return kv === undefined ? [] : [kv];
  }

  *range(r: RangeRequest): Evaluation<RangeResponse> {
    const { revision } = r;
    if (revision > this.readRevision) throw errors.futureRevision();
    if (revision > 0 && revision < this.#base.compactRevision) throw errors.compacted();
    if (this.reads === undefined) return { header: undefined, kvs: [], more: false, count: 0 };
    return yield* this.reads.range(this, r, revision > 0 && revision < this.readRevision ? revision : 0);
  }

  *delete(r: DeleteRangeRequest): Evaluation<DeleteRangeResponse> {
    const previous = r.prevKv && this.reads !== undefined ? yield* this.reads.previous(this, r) : { prevKvs: [] };
    const firstSub = this.#nextSub;
    if (isSingle(r.rangeEnd)) this.deleteKey(toName(r.key));
    else yield* this.#deleteRange(boundsOf(r.key, r.rangeEnd));
    return { header: undefined, deleted: this.#nextSub - firstSub, ...previous };
  }

  /**
   * A deferred deletion cannot order its keys against puts of the same revision. The range is therefore divided at the keys that
   * the request may put, and those are deleted one by one. The changes and their order stay the same.
   */
  *#deleteRange({ start, end }: Interval): Evaluation<void> {
    if (start >= end) return;
    const bounds = rangeOf({ key: start, end });
    const put = this.#middlePutIn({ start, end });
    if (put !== undefined) {
      if ((yield* this.count(bounds, 0)) === 0) return;
      yield* this.#deleteRange({ start, end: put });
      this.deleteKey(put);
      return yield* this.#deleteRange({ start: `${put}\0`, end });
    }
    const count = this.shouldDefer === undefined ? 0 : yield* this.count(bounds, 0);
    const total = this.changes.length + count;
    const isLarge = (): boolean => count > 0 && this.shouldDefer?.(total, this.replacedBytes, count) === true;
    if (!isLarge() && (yield* this.#deleteEach(bounds, isLarge))) return;
    const sub = this.#nextSub;
    this.deferred.push({ revision: this.revision, id: sub, sub, start, end, leases: [] });
    addInterval(this.#deferredRanges, { start, end });
    this.#nextSub += count;
  }

  #middlePutIn({ start, end }: Interval): string | undefined {
    if (this.#request === undefined) return undefined;
    this.#putNames ??= spansOf(this.#request)
      .flatMap(({ key, isPut }) => (isPut ? toName(key) : []))
      .sort();
    const names = this.#putNames;
    const rank = (bound: string): number => firstIndex(0, names.length, (at) => (names[at] as string) >= bound);
    const [from, to] = [rank(start), rank(end)];
    return from < to ? names[(from + to) >> 1] : undefined;
  }

  /**
   * Deletes a range in key order while it is read. Collecting it first would read each version twice. Returns false,
   * without any change, if its values make it large. The transaction must not have put any of its keys.
   */
  *#deleteEach(bounds: Bounds, isLarge: () => boolean): Evaluation<boolean> {
    const [changes, nextSub] = [this.changes.length, this.#nextSub];
    // Remembered, because a sweep may change the result of `isLarge` while the stopped scan closes.
    let isStopped = false;
    const consume = (name: string, current: Current): boolean => {
      this.#lastReadName = name;
      this.#lastRead = current;
      this.deleteKey(name);
      isStopped ||= isLarge();
      return !isStopped;
    };
    for (const part of this.#undeleted(bounds.key, bounds.rangeEnd)) {
      yield { kind: 'delete', ...scanOf(part), consume };
      if (!isStopped) continue;
      [this.changes.length, this.#nextSub] = [changes, nextSub];
      this.#latest = changes > 1 ? byName(this.changes) : undefined;
      return false;
    }
    return true;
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
    const prevKv = r.prevKv && before !== undefined ? (this.reads?.replaced(before) ?? before) : undefined;
    return { header: undefined, prevKv };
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
    // Skipped sub-revisions belong to changes in other partitions. In transactions committed by releases before 0.1.0,
    // `change.sub` is 0. [compat:data]
    this.#nextSub = Math.max(this.#nextSub, change.sub);
    if (change.came !== undefined) this.#moveIn(name, change, change.came);
    else if (change.went) this.deleteKey(name, true);
    else if (change.deleted) this.deleteKey(name);
    else this.#add('put', name, nextVersion(this.get(name), this.revision, change));
  }

  /** Like `apply`, for changes among which are range deletions. */
  *applyAll(changes: readonly TxnChange[]): Evaluation<void> {
    for (const change of changes) {
      this.#nextSub = Math.max(this.#nextSub, change.sub);
      if (isSingle(change.rangeEnd)) this.apply(change);
      else yield* this.delete({ key: change.key, rangeEnd: change.rangeEnd, prevKv: false });
    }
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
    if (!moved) this.#skipValue(name);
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
    if (move === undefined) this.#skipValue(name);
    const before = this.#before(name, true);
    if (before?.separateBytes !== undefined) this.#lastReadName = undefined;
    this.replacedBytes += before?.kv.value.length ?? 0;
    const earlier = this.#changeOf(name);
    const old = earlier === undefined ? before : earlier.type === 'put' ? earlier : null;
    const change = { type, name, sub: this.#nextSub++, kv, old, prev: before?.kv, ...move };
    this.changes.push(change);
    if (this.changes.length === 1) return;
    this.#latest ??= byName(this.changes);
    this.#latest.set(name, change);
  }
}
