// The newest versions of a group's keys: what is changed and not written yet, what is cached, what is on disk.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { EMPTY } from '../../../proto/wire.js';
import { fromName, toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { StateBatch } from '../../storage/types.js';
import type { KeyChange } from '../eval/write-txn.js';
import { batches, type View } from '../format/feed.js';
import { isToLast, upperBound } from '../format/key-range.js';
import { scanCurrent, scanNames } from '../format/scan.js';
import {
  type Counters,
  type Current,
  changeBytes,
  currentKey,
  currentRange,
  decodeCurrent,
  keyOfCurrent,
} from '../format/state-records.js';
import { own } from '../types.js';
import { CurrentCache } from './cache.js';
import { Unwritten } from './dirty-keys.js';
import { KeyIndex } from './key-index.js';

/** Told of the keys that come to a lease and leave it. */
export interface Attachments {
  attach(id: bigint, name: string): void;
  detach(id: bigint, name: string): void;
}

/** What is read from disk at once for a range whose keys are known: the event loop stands still meanwhile. */
const READ_AT_ONCE_MAX = { keys: 64, bytes: 256 * 1024 };

const TO_LAST = Buffer.of(0);

/** The end of a range as a name; undefined: to the last key. */
const endOf = (end: Uint8Array): string | undefined => (isToLast(end) ? undefined : toName(end));

type Change = readonly [name: string, current: Current | null];

const byName = (a: Change, b: Change): number => (a[0] < b[0] ? -1 : 1);

/** Lays `over`, in order, over what the disk holds. */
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
  /** Invariant: what is not in it is in `#unwritten` or `#beingWritten`. */
  #disk: View;
  readonly #cache = new CurrentCache(limits.mvccCacheBytesMax);
  readonly #index = new KeyIndex();
  readonly #hasWindows: boolean;
  #unwritten: Unwritten;
  /** What the write under way holds. Older than `#unwritten`. */
  #beingWritten: Unwritten | undefined;

  /** `hasWindows`: no revision is written in parts. */
  constructor(disk: View, hasWindows: boolean) {
    this.#disk = disk;
    this.#hasWindows = hasWindows;
    this.#unwritten = new Unwritten(hasWindows);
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

  /** From here on the same records are found there. */
  readFrom(disk: View): void {
    this.#disk = disk;
  }

  /** The newest version of a key; null when there is none. `isLast`: it is about to be replaced. */
  current(name: string, isLast = false): Current | null {
    const found = this.#inMemory(name, isLast);
    if (found !== undefined) return found;
    if (this.#index.lacks(name)) return null;
    const key = fromName(name);
    const record = this.#disk.getSync(currentKey(key));
    const current = record === undefined ? null : decodeCurrent(key, record);
    this.#cache.set(name, current);
    return current;
  }

  /** Those of the keys that `current` would read from disk. */
  unread(names: readonly string[]): string[] {
    return names.filter((name) => this.#inMemory(name) === undefined && !this.#index.lacks(name));
  }

  /** Has the newest versions of such keys in memory, if they lie close together. Nothing may change meanwhile. */
  async read(names: readonly string[]): Promise<void> {
    const wanted = new Set(names);
    const sorted = [...names].sort();
    const range = currentRange(fromName(sorted[0] as string), fromName(`${sorted.at(-1)}\0`));
    // A look at what comes behind the range would pass all that was deleted there.
    const limit = names.length === 1 ? 1 : limits.movePageLooked;
    for await (const entries of batches(this.#disk.iterate({ ...range, limit }), limit)) {
      for (const [k, record] of entries) {
        const name = toName(keyOfCurrent(k));
        if (wanted.delete(name)) this.#cache.set(name, decodeCurrent(fromName(name), record));
      }
    }
    // Of several, the limit may have left some unseen.
    if (names.length === 1) for (const name of wanted) this.#cache.set(name, null);
  }

  #inMemory(name: string, isLast = false): Current | null | undefined {
    const unwritten = this.#unwritten.get(name);
    if (unwritten !== undefined) return unwritten;
    const beingWritten = this.#beingWritten?.get(name);
    return beingWritten === undefined ? this.#cache.get(name, isLast) : beingWritten;
  }

  /**
   * The newest versions of the keys of [key, end), in order, as of this call: what is on disk, under
   * what is not written yet. A write that is under way does no harm: all of it is laid over the disk.
   */
  scan(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncGenerator<KeyValue[]> {
    const over = this.#changesIn(key, end);
    // The iterator takes its snapshot here, in the same turn.
    const disk = scanCurrent(this.#disk, key, end, batchKeys);
    return over.length === 0 ? disk : merge(disk, over.sort(byName));
  }

  /** All that `scan` finds. */
  async all(key: Uint8Array, end: Uint8Array): Promise<KeyValue[]> {
    const kvs: KeyValue[] = [];
    for await (const batch of this.scan(key, end)) for (const kv of batch) kvs.push(kv);
    return kvs;
  }

  /** Passes on the versions that `scan` would find, in order. They are cheap to keep, and no key shares a buffer with a large value. */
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
        // Copies share Node's buffer pool; each buffer from the disk has an ArrayBuffer of its own.
        if (over[at - 1]?.[0] !== name) consume(name, decodeCurrent(fromName(name), own(record)));
      }
    }
    for (const change of over.slice(at)) pass(...change);
  }

  /** How many keys `scan` would find; undefined: only a scan can tell. */
  count(key: Uint8Array, end: Uint8Array): number | undefined {
    return this.#index.count(toName(key), endOf(end));
  }

  /** The same with a scan, of keys only. */
  async counted(key: Uint8Array, end: Uint8Array): Promise<number> {
    const unwritten = this.#namesUnwritten(key, end);
    let count = 0;
    for (const exists of unwritten.values()) if (exists) count++;
    for await (const names of scanNames(this.#disk, key, end)) {
      for (const name of names) if (!unwritten.has(name)) count++;
    }
    return count;
  }

  /** What the disk does not know yet of the keys of [key, end): whether they exist. */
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

  /** The first `wanted` versions that `scan` would find, if they are known without one, and most of them are in memory. */
  known(key: Uint8Array, end: Uint8Array, wanted = Number.POSITIVE_INFINITY): KeyValue[] | undefined {
    const count = this.count(key, end);
    if (count === undefined || Math.min(count, wanted) > limits.rangeAtOnceKeys) return undefined;
    const kvs: KeyValue[] = [];
    const read = { keys: 0, bytes: 0 };
    for (const name of this.#index.names(toName(key), endOf(end), wanted)) {
      const found = this.#inMemory(name);
      // What was read stays in memory: a range that is asked for often comes to be there.
      const current = found ?? this.current(name);
      invariant(current !== null, `"${name}" is in memory as a key that exists, and does not`);
      kvs.push(current.kv);
      if (found !== undefined) continue;
      read.keys++;
      read.bytes += current.kv.value.length;
      if (read.keys > READ_AT_ONCE_MAX.keys || read.bytes > READ_AT_ONCE_MAX.bytes) return undefined;
    }
    return kvs;
  }

  /** The key of [key, end), if it is known that there is just one. */
  only(key: Uint8Array, end: Uint8Array): KeyValue | undefined {
    if (!this.#index.isWhole) return undefined;
    const [name, another] = this.#index.names(toName(key), endOf(end), 2);
    return name === undefined || another !== undefined ? undefined : this.current(name)?.kv;
  }

  /**
   * Has the keys of the state in memory, soon; commands may be applied meanwhile. Resolves to what is wrong with them: that
   * there are not as many as `counters` say.
   */
  async learnKeys(counters: Readonly<Counters>): Promise<string | undefined> {
    const scan = scanNames(this.#disk, EMPTY, TO_LAST);
    const isWhole = await this.#index.fill(scan, this.#namesUnwritten(EMPTY, TO_LAST));
    if (!isWhole || this.#index.size === counters.keyCount) return undefined;
    const { size } = this.#index;
    this.#index.clear();
    return `the disk holds ${size} keys, and ${counters.keyCount} were counted`;
  }

  forgetKeys(): void {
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
   * Makes a change visible. `batch` gets part of its history; `writeUnwritten` adds the rest and the current version: once,
   * however often the key changes before.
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

  /** What changes from here on is for the next batch. */
  writeUnwritten(batch: StateBatch): void {
    this.#unwritten.write(batch);
    this.#beingWritten = this.#unwritten;
    this.#unwritten = new Unwritten(this.#hasWindows);
  }

  /** What `writeUnwritten` put into a batch is on disk. */
  written(): void {
    for (const [name, current] of this.#beingWritten ?? []) {
      // Nobody has asked for a key that has moved, and all of a partition would push out what is in use. What is gone the index tells.
      if (current === null ? this.#index.isWhole : current.came !== undefined) this.#cache.delete(name);
      else this.#cache.set(name, current);
    }
    this.#beingWritten = undefined;
  }

  clear(): void {
    this.#unwritten = new Unwritten(this.#hasWindows);
    this.#beingWritten = undefined;
    this.#cache.clear();
    this.#index.clear();
  }
}
