// The newest versions of a group's keys, in three layers: unflushed changes, the cache, and the disk.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StoreIterator } from '../../runtime/ports.js';
import { Scratch } from '../../storage/scratch.js';
import type { StateBatch, StateGeneration } from '../../storage/storage-types.js';
import type { KeyChange } from '../eval/write-txn.js';
import { type Interval, intervalOfRange, isToLast, NO_END, upperBound } from '../format/key-range.js';
import {
  type Counters,
  type Current,
  changeBytes,
  currentBytes,
  currentKeyIn,
  currentRange,
  decodeCurrent,
  newCounters,
  refOfCurrent,
  sinceOf,
  Tag,
  valueBytesOf,
  writeCurrent,
} from '../format/state-records.js';
import type { History } from '../history/history-types.js';
import { type Search, searchOf } from '../history/resolve.js';
import { CurrentCache, cachedBytes } from './cache.js';
import type { KeyBuckets } from './key-buckets.js';
import { KeyIndex } from './key-index.js';
import type { KeyLog } from './key-log.js';
import { chained, type MergeOptions, merge, mergeNames, recordsOf } from './merged-scan.js';
import { PendingDeletions } from './pending-deletions.js';
import { type NamedVersion, ResidentVersions } from './resident-versions.js';
import { withValues } from './scanned-values.js';
import { SharedRanges } from './shared-ranges.js';
import type { StoredKeys } from './stored-keys.js';

/** Notified when keys are attached to a lease or detached from it. */
export interface Attachments {
  attach(id: bigint, name: string): void;
  detach(id: bigint, name: string): void;
}

/** Limits on synchronous disk reads for a range whose keys are in the index. These reads block the event loop. */
const READ_AT_ONCE_MAX = { keys: 64, bytes: 256 * 1024 };
/** A lookup in LevelDB costs as much as scanning this many records. */
const LOOKUP_RECORDS = 8;
/** Approximate memory for the objects of a decoded version. */
const VERSION_OBJECT_BYTES = 300;

const TO_LAST = Buffer.of(0);
const KEYS = new Scratch();
const VALUES = new Scratch();

/** The end of a range as a name; undefined if the range is unbounded. */
const endOf = (end: Uint8Array): string | undefined => (isToLast(end) ? undefined : toName(end));

async function lengthOf(scan: AsyncIterable<readonly unknown[]>): Promise<number> {
  let count = 0;
  for await (const { length } of scan) count += length;
  return count;
}

/** How often the key index has left a question to the disk. */
export interface IndexMisses {
  /** Point reads of keys that did not exist. */
  key: number;
  /** Scans of a part of a bucket, for a count. */
  bucket: number;
  /** Scans of a whole range for its count, during the sweep of a lease's keys. */
  range: number;
}

export interface ScanOptions {
  /** The approximate size of a batch. */
  readonly batchKeys?: number | undefined;
  /** The number of versions after which the caller expects to stop. */
  readonly wanted?: number;
  /** Versions after this many may lack their values. Default: `wanted`. */
  readonly values?: number;
}

export class Versions {
  #disk: StateGeneration;
  history: History;
  /** Mass deletions that are visible, but whose keys are still stored (deletion-sweep.ts). */
  deletions = new PendingDeletions();
  readonly sharedRanges = new SharedRanges();
  /** Waits for the next event-loop tick. */
  readonly #pause: () => Promise<void>;
  readonly #resident: ResidentVersions;
  /** The state's counters, once `reset` has passed them. */
  #counters: Readonly<Counters> = newCounters();
  #index = new KeyIndex();
  readonly indexMisses: IndexMisses = { key: 0, bucket: 0, range: 0 };

  constructor(disk: StateGeneration, history: History, pause = (): Promise<void> => Promise.resolve()) {
    this.#pause = pause;
    this.#disk = disk;
    this.history = history;
    const cache = new CurrentCache(limits.mvccCacheBytesMax, disk.spareCache, () => cachedBytes(this.#counters));
    this.#resident = new ResidentVersions(cache);
  }

  get keyLog(): KeyLog {
    return this.#index.log;
  }

  get unwrittenRecords(): number {
    return this.#resident.unwrittenKeys;
  }

  get unwrittenBytes(): number {
    return this.#resident.unwrittenBytes;
  }

  /** Forgets everything, and continues with another state. */
  reset(
    disk: StateGeneration,
    history: History,
    deletions: PendingDeletions,
    buckets: KeyBuckets,
    counters: Readonly<Counters>,
  ): void {
    [this.#disk, this.history, this.deletions] = [disk, history, deletions];
    this.sharedRanges.clear();
    this.#resident.clear();
    this.#counters = counters;
    this.#index = new KeyIndex(buckets);
    this.#index.log.reset(counters.revision);
  }

  // ---- single keys ----

  /** The newest version of a key, or null if it does not exist. `isLast` hints that it is about to be replaced. */
  current(name: string, isLast = false): Current | null {
    const found = this.#resident.get(name, isLast);
    if (found !== undefined) return this.#visible(found);
    if (this.#index.lacks(name)) return null;
    const stored = this.#onDisk(name);
    if (this.#visible(stored) !== stored) return null;
    const current = stored && this.history.withValue(stored);
    this.#resident.fill(name, current, this.#resident.epoch);
    return current;
  }

  /**
   * Like `current`, for a key that is being put or deleted. The version is not cached: it would never be read again, and
   * would evict versions that will.
   */
  replaced(name: string): Current | null {
    const stored = this.overwritten(name);
    return stored && this.history.withValue(stored);
  }

  /** Like `replaced`, but the version may lack its value. */
  overwritten(name: string): Current | null {
    const found = this.#resident.get(name, true);
    if (found !== undefined) return this.#visible(found);
    return this.#index.lacks(name) ? null : this.#visible(this.#onDisk(name));
  }

  #visible(stored: Current | null): Current | null {
    return stored !== null && this.deletions.hides(stored) ? null : stored;
  }

  /** The newest stored version, even if a mass deletion hides it. It may lack its value. */
  stored(name: string): Current | null {
    const found = this.#resident.get(name, true);
    return found === undefined ? this.#onDisk(name) : found;
  }

  #onDisk(name: string): Current | null {
    const record = this.#disk.getSync(currentKeyIn(KEYS, Tag.current, name));
    if (record === undefined) this.indexMisses.key++;
    return record === undefined ? null : decodeCurrent(fromName(name), record);
  }

  /** Like `#onDisk`, and caches a version that has its value. So a range that is requested often ends up in memory. */
  #cachedFromDisk(name: string): Current | null {
    const stored = this.#onDisk(name);
    if (stored?.separateBytes === undefined) this.#resident.fill(name, stored, this.#resident.epoch);
    return stored;
  }

  /** Whether `current` would have to read the key from disk. */
  isUnread(name: string): boolean {
    return !this.#resident.has(name) && !this.#index.lacks(name);
  }

  /** Prefetches the newest versions of these keys into the cache, with one bounded scan. */
  async read(names: readonly string[]): Promise<void> {
    const { deletions } = this;
    const { epoch } = this.#resident;
    const wanted = new Set(names);
    const sorted = [...names].sort();
    // Limit the scan: looking past the end of the range would skip over all deleted records there.
    const [key, end] = [fromName(sorted[0] as string), fromName(`${sorted.at(-1)}\0`)];
    const limit =
      names.length === 1
        ? 1
        : Math.min(limits.movePageScanKeys, this.countFromIndex(key, end) || Number.POSITIVE_INFINITY);
    const isHidden = (stored: Current): boolean => !wanted.delete(toName(stored.kv.key)) || deletions.hides(stored);
    const scan = merge(this.#iterate(key, end, { limit }), [], { batchKeys: limit, isHidden });
    for await (const currents of withValues(scan, this.history.open(), this))
      for (const current of currents) this.#resident.fill(toName(current.kv.key), current, epoch);
    // Cache a miss only for a single key. With several keys, the limit may have ended the scan early.
    if (names.length === 1) for (const name of wanted) this.#resident.fill(name, null, epoch);
  }

  // ---- ranges ----

  #iterate(key: Uint8Array, end: Uint8Array, options?: { limit?: number }): StoreIterator {
    return this.#disk.iterate({ ...currentRange(Tag.current, key, upperBound(end)), ...options });
  }

  /**
   * Scans what `stored` returns for the keys in [key, end), in order, as of this call. A flush in flight is harmless,
   * because all of its changes are merged over the disk too.
   */
  scanStored(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncGenerator<Current[]> {
    return this.#merged(this.#iterate(key, end), key, end, { batchKeys });
  }

  /** `disk` must have taken its snapshot in this tick. */
  #merged(disk: StoreIterator, key: Uint8Array, end: Uint8Array, options: MergeOptions): AsyncGenerator<Current[]> {
    return merge(disk, this.#changesIn(toName(key), endOf(end) ?? NO_END), options);
  }

  /** Skips the ranges that are still being swept. */
  #iterateVisible(key: Uint8Array, end: Uint8Array): StoreIterator {
    if (this.deletions.isEmpty) return this.#iterate(key, end);
    const parts = this.#index.partsWithKeys(toName(key), endOf(end));
    return chained(parts.map((part) => this.#disk.iterate(recordsOf(part))));
  }

  /** Scans the newest versions in [key, end), in order, as of this call. */
  scan(key: Uint8Array, end: Uint8Array, options: ScanOptions = {}): AsyncGenerator<Current[]> {
    return withValues(this.scanVisible(key, end, options), this.history.open(), this, options.values ?? options.wanted);
  }

  /** Like `scan`, but the versions may lack their values. The wanted ones come from memory as far as possible. */
  scanVisible(key: Uint8Array, end: Uint8Array, { batchKeys, wanted }: ScanOptions): AsyncGenerator<Current[]> {
    const { deletions } = this;
    const total = this.countFromIndex(key, end);
    const first: Current[] = [];
    const next = total ? fromName(this.#copyFirst(toName(key), endOf(end), total, wanted ?? 0, first)) : key;
    const count = total && total - first.length;
    const options = { batchKeys, wanted, first, count, isHidden: (stored: Current) => deletions.hides(stored) };
    if (count !== 0) return this.#merged(this.#iterateVisible(next, end), next, end, options);
    // Nothing waits for the disk, but a transaction with many long ranges must let the event loop run.
    return merge(undefined, [], {
      ...options,
      pause: first.length > limits.rangeFastPathKeysMax ? this.#pause : undefined,
    });
  }

  /**
   * Adds up to `wantedMax` of the first versions of a range of `total` keys to `out`, until a scan becomes cheaper. Returns the
   * name at which the rest of the range starts. The index must be exact for the range.
   */
  #copyFirst(from: string, end: string | undefined, total: number, wantedMax: number, out: Current[]): string {
    let [next, bytes, lookups] = [from, 0, 0];
    const wanted = Math.min(total, wantedMax);
    // A list reads each of its pages once, so it should not displace cached keys.
    const isPage = wanted < total;
    const isLongPage = isPage && wanted > limits.scanLookupsMax;
    for (;;) {
      const names = this.#index.names(next, end, Math.min(wanted - out.length, out.length + limits.scanLookupsMax) + 1);
      if (!names?.length) return next;
      for (const name of names) {
        if (out.length === wanted || bytes >= limits.scanCopiedBytesMax) return name;
        let current = this.#resident.get(name, isPage);
        if (current === undefined) {
          if (++lookups > limits.scanLookupsMax || (isLongPage && lookups * LOOKUP_RECORDS > out.length)) return name;
          current = isPage ? this.#onDisk(name) : this.#cachedFromDisk(name);
        }
        if (current === null) invariant(false, `"${name}" is in the key index but does not exist`);
        bytes += VERSION_OBJECT_BYTES + name.length + current.kv.value.length;
        out.push(current);
      }
      next = `${names.at(-1)}\0`;
    }
  }

  /** The search for the value of a stored version, which tries the cache first. */
  search(stored: Current): Search {
    const search = searchOf(stored);
    const name = search.next && toName(stored.kv.key);
    if (name === undefined || !this.#resident.has(name)) return search;
    search.fromMemory = () => {
      const cached = this.#resident.get(name, true);
      return cached && sinceOf(cached) === sinceOf(stored) && cached.sub === stored.sub ? cached.kv : undefined;
    };
    return search;
  }

  /** Whether the key index lists only keys of [key, end) that exist. */
  #isIndexExact(key: Uint8Array | string, end: Uint8Array): boolean {
    if (this.deletions.isEmpty) return true;
    return !this.deletions.overlaps(
      { start: typeof key === 'string' ? key : toName(key), end: endOf(end) ?? NO_END },
      true,
    );
  }

  /** Counts the keys in [key, end) from the index; undefined if the index does not know. */
  countFromIndex(key: Uint8Array, end: Uint8Array): number | undefined {
    return this.#isIndexExact(key, end) ? this.#index.count(toName(key), endOf(end)) : undefined;
  }

  /** Like `countFromIndex`, at an old revision. Also undefined if too many keys were created or deleted since. */
  countFromIndexAt(revision: number, key: Uint8Array, end: Uint8Array): number | undefined {
    const changes = this.keyLog.since(revision, intervalOfRange(key, end));
    const count = changes && this.countFromIndex(key, end);
    return changes === undefined || count === undefined ? undefined : count - changes.added;
  }

  /** An upper bound for the keys in [key, end), which needs no scan. */
  countMax(key: Uint8Array, end: Uint8Array): number {
    const { known, unknownMax } = this.#index.tally(toName(key), endOf(end));
    return known + unknownMax;
  }

  /**
   * Counts the keys in [key, end) at `revision`, or else as of this call. It scans only the outer buckets, if they are not
   * cached. Undefined beyond the key log, and while the range has keys of a lease that are being swept.
   */
  countScanningEdges(
    revision: number | undefined,
    key: Uint8Array,
    end: Uint8Array,
  ): number | Promise<number> | undefined {
    const added = revision === undefined ? 0 : this.keyLog.since(revision, intervalOfRange(key, end))?.added;
    if (added === undefined) return undefined;
    if (!this.#isIndexExact(key, end)) {
      this.indexMisses.range++;
      return undefined;
    }
    const { known, unknown } = this.#index.tally(toName(key), endOf(end));
    if (unknown.length === 0) return known - added;
    this.indexMisses.bucket += unknown.length;
    const parts = Promise.all(unknown.map((part) => lengthOf(this.scanNames(part))));
    const counted = parts.then((counts) => counts.reduce((sum, count) => sum + count, known - added));
    // The caller may read its page first.
    counted.catch(() => {});
    return counted;
  }

  /** Counts the keys in [key, end) as of this call, by a scan of the whole range if the index cannot help. */
  async countScanning(key: Uint8Array, end: Uint8Array): Promise<number> {
    return this.countScanningEdges(undefined, key, end) ?? lengthOf(this.scan(key, end, { values: 0 }));
  }

  /** Like `scanStored`, for the names alone. */
  scanNames({ start, end }: Interval): AsyncGenerator<string[]> {
    const range = recordsOf({ start, end });
    return mergeNames(this.#disk.iterate({ ...range, keysOnly: true }), this.#changesIn(start, end));
  }

  /** The unflushed changes in [start, end), in order. */
  #changesIn(start: string, end: string): NamedVersion[] {
    return this.#resident.changesIn(start, end).sort((a, b) => (a[0] < b[0] ? -1 : 1));
  }

  /**
   * Returns the first `wanted` versions in [key, end) without a scan. Undefined if the index lacks their names, there are
   * too many keys, or too many are uncached. Without `hasValues`, the versions may lack their values.
   */
  known(key: Uint8Array, end: Uint8Array, wanted = Number.POSITIVE_INFINITY, hasValues = true): KeyValue[] | undefined {
    const count = this.countFromIndex(key, end);
    if (count === undefined || Math.min(count, wanted) > limits.rangeFastPathKeysMax) return undefined;
    const kvs: KeyValue[] = [];
    const read = { keys: 0, bytes: 0 };
    // A list reads each of its pages once, so it should not displace cached keys. Point reads for an uncached page would
    // only be repeated by the scan.
    const isLongPage = wanted < count && wanted > READ_AT_ONCE_MAX.keys;
    if (isLongPage && this.#index.names(toName(key), endOf(end), 1)?.some((name) => this.isUnread(name)))
      return undefined;
    const names = this.#index.names(toName(key), endOf(end), Math.min(count, wanted));
    if (names === undefined) return undefined;
    for (const name of names) {
      const found = this.#resident.get(name, isLongPage);
      const current = found ?? (hasValues ? this.current(name) : this.#cachedFromDisk(name));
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
    if (!this.#isIndexExact(key, end)) return undefined;
    const [name, another] = this.#index.names(toName(key), endOf(end), 2) ?? [];
    return name === undefined || another !== undefined ? undefined : this.current(name)?.kv;
  }

  // ---- the key index ----

  get storedKeys(): StoredKeys {
    return this.#index.stored;
  }

  /** For the simulator's checks: the contents of the cache and of the key index. */
  inspect(): { readonly cached: readonly NamedVersion[] } & ReturnType<KeyIndex['inspect']> {
    return { cached: this.#resident.cached(), ...this.#index.inspect() };
  }

  /** For tests: a key that is in the index and not in the state, or the other way round. */
  async misplacedKey(): Promise<string | undefined> {
    const names = this.#index.names('', undefined, Number.POSITIVE_INFINITY);
    if (names === undefined || !this.#isIndexExact(EMPTY, TO_LAST)) return undefined;
    const { deletions } = this;
    const found: string[] = [];
    for await (const batch of this.scanStored(EMPTY, TO_LAST))
      for (const one of batch) if (!deletions.hides(one)) found.push(toName(one.kv.key));
    return found.find((name, i) => name !== names[i]) ?? names[found.length];
  }

  // ---- changes ----

  /** Makes a change visible, and adds it to the history. `write` later stores the key's current version. */
  record(change: KeyChange, batch: StateBatch, counters: Counters, leases: Attachments): void {
    const { type, name, sub, kv, old, came, moved } = change;
    const revision = sinceOf(change);
    const isPut = type === 'put';
    counters.sizeBytes += changeBytes(change);
    if (moved === true && !isPut)
      counters.movedBytes =
        (counters.movedBytes ?? 0) + changeBytes(change) + (old === null ? 0 : refOfCurrent(old).bytes);
    this.history.add({ type, name, kv, moved, revision, sub }, old, batch);
    if (old !== null) this.#subtract(name, old, counters, isPut && old.kv.lease === kv.lease ? undefined : leases);
    if (isPut === (old === null)) {
      this.#index.log.add(name, revision, old && refOfCurrent(old));
      this.#index.changed(name, isPut);
    }
    this.#resident.change(name, isPut ? { kv, sub, came } : null, old === null);
    this.sharedRanges.changed(name);
    if (!isPut) return;
    counters.liveBytes += kv.key.length + kv.value.length;
    counters.keyCount++;
    if (kv.lease !== 0n && old?.kv.lease !== kv.lease && !change.isLoose) leases.attach(kv.lease, name);
  }

  #subtract(name: string, old: Current, counters: Counters, leases: Attachments | undefined): void {
    counters.liveBytes -= name.length + valueBytesOf(old);
    counters.keyCount--;
    if (old.kv.lease !== 0n) leases?.detach(old.kv.lease, name);
  }

  /** Makes the mass deletions of one revision visible. */
  defer(added: PendingDeletions): void {
    this.deletions = this.deletions.with(added);
    for (const deletion of added.all) {
      if (deletion.isRange) this.#index.hide(deletion.record);
      deletion.isIndexed = !deletion.isRange;
      this.#index.log.skip({ revision: deletion.record.revision, ...deletion.bounds });
    }
    this.sharedRanges.clear();
  }

  /**
   * Called when the oldest mass deletion has been swept. The ranges of one revision leave the key index together, because that
   * takes time in proportion to the remaining ones.
   */
  endDeletion(): void {
    const [ended, next] = this.deletions.all;
    this.deletions = this.deletions.withoutOldest();
    if (ended?.isIndexed === false && next?.record.revision !== ended.record.revision)
      this.#index.keepHidden(this.deletions.ranges);
  }

  /** Removes a version that a mass deletion hides. */
  unlink(name: string, old: Current, counters: Counters, leases: Attachments): void {
    this.#subtract(name, old, counters, leases);
    this.#index.changed(name, false);
    this.#resident.change(name, null, false);
  }

  /**
   * Adds the changes so far to `batch`, and resolves when it may be written. Changes that are made meanwhile go into the
   * next batch. With `isCached`, the versions are also stored in the cache.
   */
  async write(batch: StateBatch, isCached: boolean, pause?: () => Promise<void>): Promise<void> {
    const { history } = this;
    const written = history.write(batch);
    // The error is thrown below.
    written.catch(() => {});
    let count = 0;
    // Do not cache moved keys: no client has requested them, and a whole partition would evict the working set.
    // Deleted keys need no entry if the index has all names, and those of a sweep would be too many.
    const cachesDeleted = !this.storedKeys.hasAllNames && this.deletions.isEmpty;
    const isUseful = (current: Current | null): boolean =>
      isCached && (current === null ? cachesDeleted : current.came === undefined);
    for (const [name, { current }] of this.#resident.flush(isUseful)) {
      const key = currentKeyIn(KEYS, Tag.current, name);
      if (current !== null) {
        const stored = history.stored(current);
        const record = VALUES.take(currentBytes(stored));
        writeCurrent(record, 0, stored);
        batch.put(key, record);
      } else batch.del(key);
      if (++count % limits.flushSliceKeys === 0) await pause?.();
    }
    await written;
  }

  /** Called when the batch from `write` is on disk. */
  written(): void {
    this.#resident.flushed();
    this.history.written();
  }
}
