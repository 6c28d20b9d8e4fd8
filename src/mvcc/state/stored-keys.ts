// The stored keys of a group: the count of every bucket, and the names in the buckets that are in use.
//
// A bucket that grows is split, and one that shrinks is merged. If its names are not cached, a split needs a scan, which runs
// in the background. A state without stored counts starts as one bucket, so the same scans divide it.

import { limits } from '../../limits.js';
import type { Interval } from '../format/key-range.js';
import { type BucketScan, boundBetween, scanBucket } from './bucket-scan.js';
import type { Bucket, KeyBuckets } from './key-buckets.js';
import { KeySet } from './key-set.js';

/** The number of keys in a range is `known` plus the number of stored keys in `unknown`, which is at most `unknownMax`. */
export interface Tally {
  known: number;
  readonly unknown: Interval[];
  unknownMax: number;
}

/** Yields the names of the stored keys in an interval, in order, as of the call. */
export type ScanNames = (interval: Interval) => AsyncIterable<readonly string[]>;

type Change = readonly [name: string, exists: boolean];

/** The misses of a bucket whose names do not fit in the cache. Another scan would be in vain until a key is deleted. */
const TOO_LARGE = Number.NEGATIVE_INFINITY;

export class StoredKeys {
  readonly buckets: KeyBuckets;
  /** Invariant: it holds exactly the stored keys of the buckets in `#cached`. */
  readonly #names = new KeySet();
  /** Least recently read first. */
  readonly #cached = new Set<Bucket>();
  /** The lookups that have missed each bucket since its last scan. */
  readonly #misses = new WeakMap<Bucket, number>();
  /** The buckets that wait for a scan. Invariant: none is cached. */
  readonly #due = new Set<Bucket>();
  /** The bucket that is being scanned, and its changes since. Invariant: its bounds do not change meanwhile. */
  #scanning: { readonly bucket: Bucket; readonly changes: Change[] } | undefined;
  /** Called when a scan becomes due, possibly in the middle of a command. */
  onDue: (() => void) | undefined;

  constructor(buckets: KeyBuckets) {
    this.buckets = buckets;
    for (const bucket of buckets.all) {
      if (bucket.count === 0) this.#cached.add(bucket);
      else if (bucket.count > this.#keysMax || buckets.all.length === 1) this.#due.add(bucket);
    }
  }

  /** The size at which a bucket is split. It doubles in steps as their number grows, which bounds their memory. */
  get #keysMax(): number {
    return limits.bucketKeysMax * 2 ** Math.floor(this.buckets.all.length / limits.bucketsPerDoubling);
  }

  // ---- lookups ----

  get hasAllNames(): boolean {
    return this.#cached.size === this.buckets.all.length;
  }

  /** Whether the key is known not to be stored. */
  lacks(name: string): boolean {
    const bucket = this.hasAllNames ? undefined : this.buckets.of(name);
    if (bucket === undefined || this.#cached.has(bucket)) return !this.#names.has(name);
    // Single keys evict nothing: if they are random, each scan would cost more than the point reads that it saves.
    if (this.#hasSpace) this.#missed(bucket, 1);
    return false;
  }

  /** Adds the keys of an interval that is not empty. At most its two outer buckets remain unknown. */
  tally({ start, end }: Interval, tally: Tally): void {
    const { all } = this.buckets;
    const [first, last] = [this.buckets.indexOf(start), this.buckets.indexOf(end)];
    for (let at = first + 1; at < last; at++) tally.known += (all[at] as Bucket).count;
    const [low, high] = [all[first] as Bucket, all[last] as Bucket];
    this.#tallyPart(low, start, low === high ? end : low.end, tally);
    if (low !== high && high.start < end) this.#tallyPart(high, high.start, end, tally);
  }

  #tallyPart(bucket: Bucket, start: string, end: string, tally: Tally): void {
    if (start === bucket.start && end === bucket.end) tally.known += bucket.count;
    else if (this.#use(bucket)) tally.known += this.#names.count(start, end);
    else {
      tally.unknown.push({ start, end });
      tally.unknownMax += bucket.count;
    }
  }

  /** Appends the interval's names until there are `max`. If it comes to names that are not cached, it returns their start. */
  list({ start, end }: Interval, max: number, names: string[]): string | undefined {
    for (let from = start, at = this.buckets.indexOf(start); from < end && names.length < max; at++) {
      const bucket = this.buckets.all[at] as Bucket;
      if (!this.#use(bucket)) return from;
      for (const name of this.#names.names(from, end < bucket.end ? end : bucket.end, max - names.length))
        names.push(name);
      from = bucket.end;
    }
    return undefined;
  }

  /** For the checking mode. */
  inspect(): { readonly buckets: readonly (Bucket & { isCached: boolean })[]; readonly names: readonly string[] } {
    const buckets = this.buckets.all.map((bucket) => ({ ...bucket, isCached: this.#cached.has(bucket) }));
    return { buckets, names: this.#names.names('', undefined, Number.POSITIVE_INFINITY) };
  }

  // ---- the cache ----

  /** Evictions keep a full cache just below its limit, hence the margin. */
  get #hasSpace(): boolean {
    return this.#names.bytes < 0.9 * limits.keyIndexBytesMax;
  }

  /** Records that a range needs the bucket's names, and returns whether they are cached. */
  #use(bucket: Bucket): boolean {
    const isCached = this.#cached.delete(bucket);
    if (isCached) this.#cached.add(bucket);
    else this.#missed(bucket, this.#hasSpace ? limits.bucketMissesPerScan : 1);
    return isCached;
  }

  #missed(bucket: Bucket, weight: number): void {
    const misses = (this.#misses.get(bucket) ?? 0) + weight;
    this.#misses.set(bucket, misses);
    if (misses >= limits.bucketMissesPerScan) this.#schedule(bucket);
  }

  #evict(bucket: Bucket): void {
    if (this.#cached.delete(bucket)) this.#names.deleteRange(bucket.start, bucket.end);
  }

  #evictExcess(): void {
    if (this.#names.bytes <= limits.keyIndexBytesMax) return;
    for (const bucket of this.#cached) {
      // Rare branch: the key index evicts the names of a bucket
      this.#evict(bucket);
      if (this.#names.bytes <= limits.keyIndexBytesMax) return;
    }
  }

  /** Evicts the buckets within an interval, which is cheaper than deleting their names one by one. */
  evictWithin({ start, end }: Interval): void {
    const { buckets } = this;
    const inner = buckets.all.slice(buckets.indexOf(start) + 1, buckets.indexOf(end));
    for (const bucket of inner) this.#cached.delete(bucket);
    if (inner.length > 0) this.#names.deleteRange((inner[0] as Bucket).start, (inner.at(-1) as Bucket).end);
  }

  // ---- changes ----

  /** Records that a key was added to the stored keys, or removed from them. */
  changed(name: string, exists: boolean): void {
    const bucket = this.buckets.of(name);
    this.buckets.add(bucket, exists ? 1 : -1);
    if (bucket === this.#scanning?.bucket) {
      // Rare branch: a bucket changes during its scan
      this.#scanning.changes.push([name, exists]);
      return;
    }
    if (this.#cached.has(bucket)) this.#setName(name, exists);
    else if (!exists && this.#misses.get(bucket) === TOO_LARGE) this.#misses.delete(bucket);
    if (exists) this.#splitIfLarge(bucket);
    else this.#mergeIfSmall(bucket);
    this.#evictExcess();
  }

  #setName(name: string, exists: boolean): void {
    if (exists) this.#names.add(name);
    else this.#names.delete(name);
  }

  #splitIfLarge(bucket: Bucket): void {
    if (bucket.count <= limits.bucketKeysMax || bucket.count <= this.#keysMax) return;
    if (!this.#cached.has(bucket)) return this.#schedule(bucket);
    const half = bucket.count >>> 1;
    const [before, name] = this.#names.names(bucket.start, bucket.end, 2, half - 1) as [string, string];
    const next = this.buckets.split(bucket, boundBetween(before, name), half);
    this.#cached.add(next);
    for (const part of [bucket, next]) this.#splitIfLarge(part);
  }

  #mergeIfSmall(bucket: Bucket): void {
    if (bucket.count > limits.bucketKeysMax / 4) return;
    const { all } = this.buckets;
    const at = this.buckets.indexOf(bucket.start);
    if (!this.#merge(all[at - 1], bucket)) this.#merge(bucket, all[at + 1]);
  }

  /** Merges two adjacent buckets if one is empty, or if both are small and no cached name is lost. */
  #merge(bucket: Bucket | undefined, next: Bucket | undefined): boolean {
    const scanned = this.#scanning?.bucket;
    if (bucket === undefined || next === undefined || bucket === scanned || next === scanned) return false;
    const isCached = this.#cached.has(bucket.count > 0 ? bucket : next);
    const areSmall = bucket.count + next.count <= limits.bucketKeysMax / 2 && isCached === this.#cached.has(next);
    if (!areSmall && bucket.count > 0 && next.count > 0) return false;
    this.#join(bucket, next, isCached);
    return true;
  }

  /**
   * Merges the bucket that starts at `bound`, if there still is one, with the one before it. A later split finds a new bound.
   * Returns false, and changes nothing, while one of them is being scanned.
   */
  removeBound(bound: string): boolean {
    const at = this.buckets.indexOf(bound);
    const [bucket, next] = [this.buckets.all[at - 1], this.buckets.all[at] as Bucket];
    if (bucket === undefined || next.start !== bound) return true;
    if (bucket === this.#scanning?.bucket || next === this.#scanning?.bucket) return false;
    const isCached = this.#cached.has(bucket) && this.#cached.has(next);
    if (!isCached) for (const part of [bucket, next]) this.#evict(part);
    this.#join(bucket, next, isCached);
    return true;
  }

  #join(bucket: Bucket, next: Bucket, isCached: boolean): void {
    this.buckets.merge(bucket, next);
    for (const part of [bucket, next]) {
      this.#cached.delete(part);
      this.#due.delete(part);
      this.#misses.delete(part);
    }
    if (isCached) this.#cached.add(bucket);
    this.#splitIfLarge(bucket);
  }

  // ---- scans ----

  get isScanDue(): boolean {
    return this.#due.size > 0;
  }

  #schedule(bucket: Bucket): void {
    this.#due.add(bucket);
    this.onDue?.();
  }

  /**
   * Scans the next due bucket, caches its names, and splits it if it is large. Calls must not overlap. After a failure the
   * bucket is still due. Resolves to the number of keys that its count lacked, which is 0 unless the state is inconsistent.
   */
  async scanNext(scanNames: ScanNames): Promise<number> {
    const bucket = this.#due.values().next().value as Bucket;
    const { count } = bucket;
    const parts = Math.floor((2 * count) / this.#keysMax);
    const partKeys = count > this.#keysMax ? Math.ceil(count / parts) : this.#keysMax;
    const changes: Change[] = [];
    this.#scanning = { bucket, changes };
    let scan: BucketScan;
    try {
      scan = await scanBucket(scanNames(bucket), partKeys);
    } finally {
      this.#scanning = undefined;
    }
    const found = scan.bounds.reduce((sum, part) => sum + part.count, scan.rest ?? 1);
    const lacking = scan.rest === undefined ? Math.max(0, found - count) : found - count;
    // The scan shows the bucket as it was before the changes.
    this.buckets.add(bucket, count + lacking - bucket.count);
    this.#install(bucket, scan, changes);
    return lacking;
  }

  #install(bucket: Bucket, { bounds, rest, names }: BucketScan, changes: readonly Change[]): void {
    this.#due.delete(bucket);
    const isTooLarge = names === undefined && bounds.length === 0 && changes.every(([, exists]) => exists);
    this.#misses.set(bucket, isTooLarge ? TOO_LARGE : 0);
    const parts = [bucket];
    for (const { start, count } of bounds) parts.push(this.buckets.split(parts.at(-1) as Bucket, start, count));
    if (rest === undefined) this.#schedule(parts.pop() as Bucket);
    if (names !== undefined) {
      for (const name of names) this.#names.add(name);
      for (const part of parts) this.#cached.add(part);
    }
    for (const [name, exists] of changes) {
      const part = this.buckets.of(name);
      this.buckets.add(part, exists ? 1 : -1);
      if (this.#cached.has(part)) this.#setName(name, exists);
    }
    for (const part of parts) this.#splitIfLarge(part);
    for (const { start } of parts) this.#mergeIfSmall(this.buckets.of(start));
    this.#evictExcess();
  }
}
