// The newest versions of a group's keys, in three layers: unflushed changes, the cache, and the disk.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { Scratch } from '../../storage/scratch.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import type { KeyChange } from '../eval/write-txn.js';
import { batches } from '../format/feed.js';
import { isToLast, upperBound } from '../format/key-range.js';
import { scanCurrent, scanNames } from '../format/scan.js';
import {
  type Counters,
  type Current,
  changeBytes,
  currentKeyIn,
  currentRange,
  decodeCurrent,
  keyOfCurrent,
  newCounters,
  sinceOf,
} from '../format/state-records.js';
import { own } from '../state-machine-types.js';
import { CurrentCache, cachedBytes } from './cache.js';
import { DirtyKeys } from './dirty-keys.js';
import { KeyIndex, type PastNames } from './key-index.js';

/** Notified when keys are attached to a lease or detached from it. */
export interface Attachments {
  attach(id: bigint, name: string): void;
  detach(id: bigint, name: string): void;
}

/** Limits on synchronous disk reads for a range whose keys are in the index. These reads block the event loop. */
const READ_AT_ONCE_MAX = { keys: 64, bytes: 256 * 1024 };

const TO_LAST = Buffer.of(0);
const KEYS = new Scratch();

/** The end of a range as a name; undefined if the range is unbounded. */
const endOf = (end: Uint8Array): string | undefined => (isToLast(end) ? undefined : toName(end));

type Disk = Pick<GroupState, 'getSync' | 'iterate'>;

type Change = readonly [name: string, current: Current | null];

const byName = (a: Change, b: Change): number => (a[0] < b[0] ? -1 : 1);

/** Merges the sorted changes in `over` into a scan of the disk. */
async function* merge(disk: AsyncGenerator<KeyValue[]>, over: readonly Change[]): AsyncGenerator<KeyValue[]> {
  let at = 0;
  for await (const batch of disk) {
    const out: KeyValue[] = [];
    for (const kv of batch) {
      const name = toName(kv.key);
      for (; at < over.length && (over[at] as Change)[0] < name; at++) add(out, over[at] as Change);
      if (over[at]?.[0] === name) add(out, over[at++] as Change);
      else out.push(kv);
    }
    yield out;
  }
  const rest: KeyValue[] = [];
  for (; at < over.length; at++) add(rest, over[at] as Change);
  if (rest.length > 0) yield rest;
}

function add(out: KeyValue[], [, current]: Change): void {
  if (current !== null) out.push(current.kv);
}

export class Versions {
  /** Invariant: every change missing from the disk is in `#unwritten` or `#beingWritten`. */
  #disk: Disk;
  readonly #cache: CurrentCache;
  /** The state's counters, once `learnKeys` has passed them. */
  #counters: Readonly<Counters> = newCounters();
  readonly #index = new KeyIndex();
  readonly #hasWindows: boolean;
  #unwritten: DirtyKeys;
  /** The changes in the flush that is in flight. They are older than `#unwritten`. */
  #beingWritten: DirtyKeys | undefined;

  /** `hasWindows` is true if no revision is ever split across flushes. */
  constructor(disk: Disk & Pick<GroupState, 'spareCache'>, hasWindows: boolean) {
    this.#disk = disk;
    this.#cache = new CurrentCache(limits.mvccCacheBytesMax, disk.spareCache, () => cachedBytes(this.#counters));
    this.#hasWindows = hasWindows;
    this.#unwritten = new DirtyKeys(hasWindows);
  }

  get unwrittenRecords(): number {
    return this.#unwritten.length;
  }

  get unwrittenBytes(): number {
    return this.#unwritten.bytes;
  }

  get areUnwrittenHot(): boolean {
    return this.#unwritten.isHot;
  }

  /** Switches reads to `disk`, which must contain the same records. */
  readFrom(disk: Disk): void {
    this.#disk = disk;
  }

  /**
   * The newest version of a key, or null if it does not exist. `isLast` hints that the version is about to be replaced.
   */
  current(name: string, isLast = false): Current | null {
    const found = this.#inMemory(name, isLast);
    if (found !== undefined) return found;
    if (this.#index.lacks(name)) return null;
    const current = this.#onDisk(name);
    this.#cache.set(name, current);
    return current;
  }

  /**
   * Like `current`, for a key that is being put or deleted. The version is not cached: it would never be read again, and
   * would evict versions that will.
   */
  replaced(name: string): Current | null {
    const found = this.#inMemory(name, true);
    if (found !== undefined) return found;
    return this.#index.lacks(name) ? null : this.#onDisk(name);
  }

  #onDisk(name: string): Current | null {
    const record = this.#disk.getSync(currentKeyIn(KEYS, name));
    return record === undefined ? null : decodeCurrent(fromName(name), record);
  }

  /** Whether `current` would have to read the key from disk. */
  isUnread(name: string): boolean {
    const isInMemory = this.#unwritten.has(name) || this.#beingWritten?.has(name) === true || this.#cache.has(name);
    return !isInMemory && !this.#index.lacks(name);
  }

  /**
   * Prefetches the newest versions of these keys into the cache, with one bounded scan. The state must not change
   * meanwhile.
   */
  async read(names: readonly string[]): Promise<void> {
    const wanted = new Set(names);
    const sorted = [...names].sort();
    const range = currentRange(fromName(sorted[0] as string), fromName(`${sorted.at(-1)}\0`));
    // Limit the scan: looking past the end of the range would skip over all deleted records there.
    const limit = names.length === 1 ? 1 : limits.movePageScanKeys;
    for await (const entries of batches(this.#disk.iterate({ ...range, limit }), limit)) {
      for (const [k, record] of entries) {
        const name = toName(keyOfCurrent(k));
        if (wanted.delete(name)) this.#cache.set(name, decodeCurrent(fromName(name), record));
      }
    }
    // Cache a miss only for a single key. With several keys, the limit may have ended the scan early.
    if (names.length === 1) for (const name of wanted) this.#cache.set(name, null);
  }

  #inMemory(name: string, isLast = false): Current | null | undefined {
    const unwritten = this.#unwritten.get(name);
    if (unwritten !== undefined) return unwritten;
    const beingWritten = this.#beingWritten?.get(name);
    return beingWritten === undefined ? this.#cache.get(name, isLast) : beingWritten;
  }

  /**
   * Scans the newest versions in [key, end), in order, as of this call, by merging unflushed changes over the disk. A
   * flush in flight is harmless, because all of its changes are merged too. `wanted` is the number of versions after
   * which the caller expects to stop.
   */
  scan(key: Uint8Array, end: Uint8Array, batchKeys?: number, wanted?: number): AsyncGenerator<KeyValue[]> {
    const over = this.#changesIn(key, end);
    // The iterator takes its snapshot here, in the same tick as `over` was collected.
    const disk = scanCurrent(this.#disk, key, end, batchKeys, wanted);
    return over.length === 0 ? disk : merge(disk, over.sort(byName));
  }

  /** Collects the results of `scan` in one array. */
  async all(key: Uint8Array, end: Uint8Array): Promise<KeyValue[]> {
    const kvs: KeyValue[] = [];
    for await (const batch of this.scan(key, end)) for (const kv of batch) kvs.push(kv);
    return kvs;
  }

  /**
   * Passes the versions that `scan` would find to `consume`, in order. They are cheap to retain, and no key shares a
   * buffer with a large value.
   */
  async each(key: Uint8Array, end: Uint8Array, consume: (name: string, current: Current) => void): Promise<void> {
    const over = this.#changesIn(key, end).sort(byName);
    const pass = (name: string, current: Current | null): void => {
      if (current !== null) consume(name, current);
    };
    let at = 0;
    for await (const entries of batches(this.#disk.iterate(currentRange(key, upperBound(end))))) {
      for (const [k, record] of entries) {
        const name = toName(keyOfCurrent(k));
        for (; at < over.length && (over[at] as Change)[0] <= name; at++) pass(...(over[at] as Change));
        // Copy the record: copies share Node's buffer pool, while each buffer from the disk has its own ArrayBuffer.
        if (over[at - 1]?.[0] !== name) consume(name, decodeCurrent(fromName(name), own(record)));
      }
    }
    for (const change of over.slice(at)) pass(...change);
  }

  /** Counts the keys in [key, end) from the index; undefined if the index is not complete. */
  count(key: Uint8Array, end: Uint8Array): number | undefined {
    return this.#index.count(toName(key), endOf(end));
  }

  /** Like `count`, at an old revision. Also undefined if too many keys were created or deleted since. */
  countAt(revision: number, key: Uint8Array, end: Uint8Array): number | undefined {
    return this.#index.countAt(revision, toName(key), endOf(end));
  }

  /** The first names in [from, end) at an old revision. Undefined in the same cases as `countAt`. */
  namesAt(revision: number, from: string, end: Uint8Array): PastNames | undefined {
    return this.#index.namesAt(revision, from, endOf(end));
  }

  /** Counts the keys in [key, end) with a keys-only scan. */
  async counted(key: Uint8Array, end: Uint8Array): Promise<number> {
    const unwritten = this.#namesUnwritten(key, end);
    let count = 0;
    for (const exists of unwritten.values()) if (exists) count++;
    for await (const names of scanNames(this.#disk, key, end)) {
      for (const name of names) if (!unwritten.has(name)) count++;
    }
    return count;
  }

  /** Maps each key in [key, end) that has unflushed changes to whether it exists now. */
  #namesUnwritten(key: Uint8Array, end: Uint8Array): Map<string, boolean> {
    return new Map(this.#changesIn(key, end).map(([name, current]) => [name, current !== null]));
  }

  #changesIn(key: Uint8Array, end: Uint8Array): Change[] {
    const [from, to] = [toName(key), endOf(end)];
    const changes: Change[] = [];
    const isIn = (name: string): boolean => name >= from && (to === undefined || name < to);
    for (const change of this.#unwritten) if (isIn(change[0])) changes.push(change);
    for (const change of this.#beingWritten ?? []) {
      if (isIn(change[0]) && !this.#unwritten.has(change[0])) changes.push(change);
    }
    return changes;
  }

  /**
   * Returns the first `wanted` versions in [key, end) without a scan. Undefined if the index is incomplete, there are
   * too many keys, or too many are uncached.
   */
  known(key: Uint8Array, end: Uint8Array, wanted = Number.POSITIVE_INFINITY): KeyValue[] | undefined {
    const count = this.count(key, end);
    if (count === undefined || Math.min(count, wanted) > limits.rangeFastPathKeysMax) return undefined;
    const kvs: KeyValue[] = [];
    const read = { keys: 0, bytes: 0 };
    // A list reads each of its pages once, so it should not displace cached keys. Point reads for an uncached page would
    // only be repeated by the scan.
    const isLongPage = wanted < count && wanted > READ_AT_ONCE_MAX.keys;
    if (isLongPage && this.#index.names(toName(key), endOf(end), 1).some((name) => this.isUnread(name)))
      return undefined;
    for (const name of this.#index.names(toName(key), endOf(end), wanted)) {
      const found = this.#inMemory(name, isLongPage);
      // Each read fills the cache, so a range that is requested often ends up in memory.
      const current = found ?? this.current(name);
      invariant(current !== null, `"${name}" is in the key index but does not exist`);
      kvs.push(current.kv);
      if (found !== undefined) continue;
      read.keys++;
      read.bytes += current.kv.value.length;
      if (read.keys > READ_AT_ONCE_MAX.keys || read.bytes > READ_AT_ONCE_MAX.bytes) return undefined;
    }
    return kvs;
  }

  /** The only key in [key, end); undefined unless the index shows exactly one. */
  only(key: Uint8Array, end: Uint8Array): KeyValue | undefined {
    if (!this.#index.isWhole) return undefined;
    const [name, another] = this.#index.names(toName(key), endOf(end), 2);
    return name === undefined || another !== undefined ? undefined : this.current(name)?.kv;
  }

  /**
   * Builds the key index in the background; commands may be applied meanwhile. Resolves to an error message if the
   * number of keys differs from `counters`, otherwise to undefined.
   */
  async learnKeys(counters: Readonly<Counters>): Promise<string | undefined> {
    this.#counters = counters;
    this.#index.log.reset(counters.revision);
    const scan = scanNames(this.#disk, EMPTY, TO_LAST);
    const isWhole = await this.#index.fill(scan, this.#namesUnwritten(EMPTY, TO_LAST));
    if (!isWhole || this.#index.size === counters.keyCount) return undefined;
    const { size } = this.#index;
    this.#index.clear();
    return `the disk holds ${size} keys, but the key counter is ${counters.keyCount}`;
  }

  dropKeyIndex(): void {
    this.#index.clear();
  }

  /** For tests: a key that is in the index and not in the state, or the other way round. */
  async misplacedKey(): Promise<string | undefined> {
    if (!this.#index.isWhole) return undefined;
    const names = this.#index.names('', undefined, Number.POSITIVE_INFINITY);
    const found = (await this.all(EMPTY, TO_LAST)).map(({ key }) => toName(key));
    return found.find((name, i) => name !== names[i]) ?? names[found.length];
  }

  /**
   * Makes a change visible. Part of its history goes into `batch`. `writeUnwritten` later adds the rest, and writes the
   * current version once, however often the key has changed.
   */
  record(change: KeyChange, batch: StateBatch, counters: Counters, leases: Attachments): void {
    const { type, name, sub, kv, old, came } = change;
    counters.sizeBytes += changeBytes(change);
    if (old !== null) {
      counters.liveBytes -= kv.key.length + old.kv.value.length;
      counters.keyCount--;
      if (old.kv.lease !== 0n && (type === 'delete' || old.kv.lease !== kv.lease)) {
        leases.detach(old.kv.lease, name);
      }
    }
    if ((type === 'put') === (old === null)) this.#index.log.add(name, sinceOf(change), type === 'put');
    if (type === 'put') {
      counters.liveBytes += kv.key.length + kv.value.length;
      counters.keyCount++;
      if (kv.lease !== 0n && old?.kv.lease !== kv.lease && !change.isLoose) leases.attach(kv.lease, name);
      if (old === null) this.#index.changed(name, true);
      this.#unwritten.put(name, kv, sub, came, old, batch);
    } else {
      this.#index.changed(name, false);
      this.#unwritten.delete(name, change, old, batch);
    }
  }

  /** Adds the unflushed changes to `batch`. Later changes go into the next batch. */
  writeUnwritten(batch: StateBatch): void {
    this.#unwritten.write(batch);
    this.#beingWritten = this.#unwritten;
    this.#unwritten = new DirtyKeys(this.#hasWindows);
  }

  /** Called when the batch from `writeUnwritten` is on disk. */
  written(): void {
    for (const [name, current] of this.#beingWritten ?? []) {
      // Do not cache moved keys: no client has requested them, and a whole partition would evict the working set.
      // Deleted keys need no entry if the index is complete.
      if (current === null ? this.#index.isWhole : current.came !== undefined) this.#cache.delete(name);
      else this.#cache.set(name, current);
    }
    this.#beingWritten = undefined;
  }

  clear(): void {
    this.#unwritten = new DirtyKeys(this.#hasWindows);
    this.#beingWritten = undefined;
    this.#cache.clear();
    this.#index.clear();
  }
}
