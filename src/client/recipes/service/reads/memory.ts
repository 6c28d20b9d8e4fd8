// The committed state of one cell, as of one revision.

import { hasPrefix, nameOfText } from '../../../base/bytes.js';
import { type Change, type Entry, heapBytesOf, storedBytesOf } from '../stored/entry.js';
import type { CellKeys } from '../stored/keys.js';

/** The values of one collection by the `nameOf` their keys, the oldest first. */
export type Table = ReadonlyMap<string, Entry>;

const newTable = (): Map<string, Entry> => new Map();
const EMPTY: Table = newTable();

export class Memory {
  readonly keys: CellKeys;
  /**
   * Memory has every change up to this revision. Only a read and events raise it, because the progress notifications of some releases
   * of etcd overtake events.
   */
  revision: number;
  values = 0;
  bytes = 0;
  /** The `nameOf` the prefix of the state. */
  readonly #state: string;
  /** Each collection, by the `nameOf` its prefix. */
  #tables = new Map<string, Map<string, Entry>>();
  /** The prefixes of the tables that it still shares with an earlier memory. */
  #shared: Set<string> | undefined;
  #readers = 0;

  private constructor(keys: CellKeys, revision: number) {
    this.keys = keys;
    this.revision = revision;
    this.#state = nameOfText(keys.state);
  }

  /** `found` is what a read at `revision` has returned. Keys that are not part of the state are ignored. */
  static of(keys: CellKeys, found: readonly Change[], revision: number): Memory {
    const memory = new Memory(keys, revision);
    // A read lists keys by name, not by age.
    for (const change of found.toSorted(byAge)) memory.with(change);
    return memory;
  }

  get heapBytes(): number {
    return heapBytesOf(this.values, this.bytes);
  }

  covers(name: string): boolean {
    return hasPrefix(name, this.#state);
  }

  table(prefix: string): Table {
    return this.#tables.get(prefix) ?? EMPTY;
  }

  /** This memory does not change until `action` has ended. */
  async unchanged<T>(action: () => T | Promise<T>): Promise<T> {
    this.#readers++;
    try {
      return await action();
    } finally {
      this.#readers--;
    }
  }

  /** Returns the memory with the change. That is this one, unless it must stay unchanged. */
  with(change: Change): Memory {
    const { name, entry, revision } = change;
    if (!this.covers(name)) return this;
    if (this.#readers > 0) return this.#fork().with(change);
    this.revision = Math.max(this.revision, revision);
    const prefix = name.slice(0, name.indexOf('/', this.#state.length) + 1);
    // The key that equals the prefix marks a deletion, and is no value.
    if (prefix === '' || name === prefix) return this;
    if (this.#shared?.delete(prefix) === true) this.#tables.set(prefix, new Map(this.#tables.get(prefix)));
    const table = this.#tables.getOrInsertComputed(prefix, newTable);
    const old = table.get(name);
    if (old?.createRevision !== entry?.createRevision) table.delete(name);
    if (entry !== undefined) table.set(name, entry);
    this.values += Number(entry !== undefined) - Number(old !== undefined);
    this.bytes += storedBytesOf(name, entry) - storedBytesOf(name, old);
    return this;
  }

  #fork(): Memory {
    const fork = new Memory(this.keys, this.revision);
    fork.values = this.values;
    fork.bytes = this.bytes;
    fork.#tables = new Map(this.#tables);
    fork.#shared = new Set(this.#tables.keys());
    return fork;
  }
}

export const byAge = (a: Change, b: Change): number => (a.entry?.createRevision ?? 0) - (b.entry?.createRevision ?? 0);
