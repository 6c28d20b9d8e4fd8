// Caches the recent log entries of all groups under one memory limit. The entries that followers need next, and those
// that are applied next, are almost always here. Entries that are not on disk yet are never evicted: there is no other
// copy, and the disk may still hold the entries that they replace. The leader's limit on uncommitted entries bounds
// their size.

import type { Entry } from '../raft/raft-types.js';

const ENTRY_OVERHEAD_BYTES = 64;

/** The newest entries of one group, contiguous: [first, first + entries.length). */
export class GroupEntries {
  readonly #cache: EntryCache;
  #entries: Entry[] = [];
  #head = 0;
  #first = 0;
  /** Entries up to this index are on disk. Later ones must not be evicted. */
  #written = 0;

  constructor(cache: EntryCache) {
    this.#cache = cache;
    cache.register(this);
  }

  get length(): number {
    return this.#entries.length - this.#head;
  }

  get(index: number): Entry | undefined {
    if (index < this.#first) return undefined;
    return this.#entries[this.#head + index - this.#first];
  }

  get written(): number {
    return this.#written;
  }

  set written(index: number) {
    this.#written = index;
    this.#cache.grow(0);
  }

  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    if (this.length === 0) this.#first = first.index;
    let bytes = 0;
    for (const entry of entries) {
      this.#entries.push(entry);
      bytes += entry.data.length + ENTRY_OVERHEAD_BYTES;
    }
    this.#cache.grow(bytes);
  }

  truncateFrom(index: number): void {
    this.#written = Math.min(this.#written, index - 1);
    while (this.length > 0 && this.#first + this.length > index) {
      const entry = this.#entries.pop() as Entry;
      this.#cache.grow(-(entry.data.length + ENTRY_OVERHEAD_BYTES));
    }
  }

  /** Evicts the oldest entry. Returns false if there is none, or if it is not on disk yet. */
  dropOldest(): boolean {
    if (this.length === 0 || this.#first > this.#written) return false;
    const entry = this.#entries[this.#head] as Entry;
    this.#entries[this.#head] = undefined as never;
    this.#head++;
    this.#first++;
    this.#cache.grow(-(entry.data.length + ENTRY_OVERHEAD_BYTES));
    if (this.#head > 1024 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
    return true;
  }

  dropUpTo(index: number): void {
    while (this.#first <= index && this.dropOldest());
  }
}

export class EntryCache {
  readonly #bytesMax: number;
  readonly #groups: GroupEntries[] = [];
  #bytes = 0;
  #cursor = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  register(group: GroupEntries): void {
    this.#groups.push(group);
  }

  grow(bytes: number): void {
    this.#bytes += bytes;
    if (bytes >= 0 && this.#bytes > this.#bytesMax) this.#shrink();
  }

  /** Evicts the oldest entry of each group in round-robin order, until the cache fits its limit. */
  #shrink(): void {
    let idle = 0;
    while (this.#bytes > this.#bytesMax && idle < this.#groups.length) {
      this.#cursor = (this.#cursor + 1) % this.#groups.length;
      idle = this.#groups[this.#cursor]?.dropOldest() === true ? 0 : idle + 1;
    }
  }
}
