// The newest versions of keys that are in memory: unflushed changes, and below them a cache of the disk.
//
// Invariant: a cached key that has no unflushed change is cached in its version on disk. Only this file stores into the
// cache. A flush stores what it writes, and a reader goes through `fill`, which drops whatever may be outdated. So a
// reader may wait for the disk while commands, sweeps and flushes go on.

import { NameMap } from '../../name-map.js';
import type { Current } from '../format/state-records.js';
import type { CurrentCache } from './cache.js';

/** A key and its newest version, which is null if it does not exist. */
export type NamedVersion = readonly [name: string, current: Current | null];

/** A key gets one record in a flush, however often it has changed. */
export interface Changed {
  current: Current | null;
  /** The key did not exist at the last flush. */
  readonly isNew: boolean;
}

export class ResidentVersions {
  readonly #cache: CurrentCache;
  /** Invariant: every change missing from the disk is in `#unwritten` or `#beingWritten`. */
  #unwritten = new NameMap<Changed>();
  /** The changes in the flush that is in flight. They are older than `#unwritten`. */
  #beingWritten: NameMap<Changed> | undefined;
  #epoch = 0;
  /** Bytes of keys and values that were put since the last flush started, including overwritten ones. */
  unwrittenBytes = 0;

  constructor(cache: CurrentCache) {
    this.#cache = cache;
  }

  get unwrittenKeys(): number {
    return this.#unwritten.size;
  }

  /** Changes whenever unflushed changes are forgotten. A reader takes it before it reads the disk. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Undefined if only the disk knows. `isLast` hints that the version is about to be replaced. */
  get(name: string, isLast = false): Current | null | undefined {
    const changed = this.#changeOf(name);
    return changed === undefined ? this.#cache.get(name, isLast) : changed.current;
  }

  has(name: string): boolean {
    return this.#changeOf(name) !== undefined || this.#cache.has(name);
  }

  #changeOf(name: string): Changed | undefined {
    return this.#unwritten.get(name) ?? this.#beingWritten?.get(name);
  }

  /**
   * Offers a version that was read from disk to the cache. Within one epoch a changed key stays unflushed, so a key
   * without an unflushed change still has the version that was read.
   */
  fill(name: string, current: Current | null, epoch: number): void {
    if (epoch !== this.#epoch || this.#changeOf(name) !== undefined) {
      // Rare branch: a disk read is outdated when it completes
      return;
    }
    this.#cache.set(name, current);
  }

  change(name: string, current: Current | null, isNew: boolean): void {
    const changed = this.#unwritten.get(name);
    if (changed === undefined) this.#unwritten.set(name, { current, isNew });
    else changed.current = current;
    this.unwrittenBytes += name.length + (current?.kv.value.length ?? 0);
  }

  /** The unflushed changes in [from, to), unsorted. */
  changesIn(from: string, to: string): NamedVersion[] {
    const changes: NamedVersion[] = [];
    const newest = this.#unwritten;
    newest.forEach(({ current }, name) => {
      if (name >= from && name < to) changes.push([name, current]);
    });
    this.#beingWritten?.forEach(({ current }, name) => {
      if (name >= from && name < to && newest.get(name) === undefined) changes.push([name, current]);
    });
    return changes;
  }

  /** Yields the changes for a flush, which starts with the first of them. Each is cached or evicted. */
  *flush(isCached: (current: Current | null) => boolean): Generator<readonly [string, Changed]> {
    this.#beingWritten = this.#unwritten;
    this.#unwritten = new NameMap();
    this.unwrittenBytes = 0;
    for (const entry of this.#beingWritten) {
      const [name, { current, isNew }] = entry;
      // The key has come and gone, which changes neither the disk nor the cache.
      if (isNew && current === null) continue;
      if (isCached(current)) this.#cache.set(name, current);
      else this.#cache.delete(name);
      yield entry;
    }
  }

  /** Called when the changes from `flush` are on disk. */
  flushed(): void {
    this.#beingWritten = undefined;
    this.#epoch++;
  }

  clear(): void {
    this.#unwritten = new NameMap();
    this.unwrittenBytes = 0;
    this.#cache.clear();
    this.flushed();
  }

  /** The cached versions that a read would get. */
  cached(): NamedVersion[] {
    return this.#cache.entries().filter(([name]) => this.#changeOf(name) === undefined);
  }
}
