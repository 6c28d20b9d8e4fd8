// An in-memory table of the changes that are not merged into the tree yet, sorted by key and tagged with their
// versions. Entries are never removed, so a reader of an earlier version still finds the values of that version.

import { toName } from '../../bytes.js';
import { firstIndex } from '../../collections.js';
import { limits } from '../../limits.js';
import type { KeyRange } from '../../runtime/ports.js';
import { search } from '../sorted-names.js';
import { ListedChange } from './changes.js';
import { referredBy } from './leaf.js';

export class MemtableChange extends ListedChange {
  readonly name = toName(this.key);
  readonly version: number;
  /** The previous change of the same key in this table. */
  older: MemtableChange | undefined;

  constructor(list: Buffer, at: number, version: number) {
    super(list, at);
    this.version = version;
  }
}

export class Table {
  readonly #entries = new Map<string, MemtableChange>();
  /** All keys, sorted and divided into rows. No row is empty. */
  readonly #rows: string[][] = [];

  get size(): number {
    return this.#entries.size;
  }

  /** Entries must be added in non-decreasing order of version. */
  add(entry: MemtableChange): void {
    entry.older = this.#entries.get(entry.name);
    this.#entries.set(entry.name, entry);
    if (entry.older === undefined) this.#place(entry.name);
  }

  #place(name: string): void {
    const i = Math.max(0, this.#rowOf(name));
    const row = this.#rows[i];
    if (row === undefined) {
      this.#rows.push([name]);
      return;
    }
    row.splice(search(row, name, false), 0, name);
    if (row.length <= limits.memtableRowKeysMax) return;
    // When keys arrive in ascending order, split at the end so that rows stay full.
    const at = row.at(-1) === name ? row.length - 1 : row.length >> 1;
    this.#rows.splice(i + 1, 0, row.splice(at));
  }

  /** Index of the last row whose first key is <= `name`, or -1 if there is none. */
  #rowOf(name: string): number {
    return firstIndex(0, this.#rows.length, (at) => (this.#rows[at]?.[0] as string) > name) - 1;
  }

  /** The key's latest change at or before `version`, or undefined if this table has none. */
  find(name: string, version: number): MemtableChange | undefined {
    let entry = this.#entries.get(name);
    while (entry !== undefined && entry.version > version) entry = entry.older;
    return entry;
  }

  /** Yields the latest change of each key, in key order. */
  *all(): Generator<MemtableChange> {
    for (const row of this.#rows) for (const name of row) yield this.#entries.get(name) as MemtableChange;
  }

  /** Numbers of large values that a later change has replaced. */
  *replacedValues(): Generator<number> {
    for (const { older } of this.#entries.values()) {
      for (let entry = older; entry !== undefined; entry = entry.older) {
        if (entry.isApart && entry.value !== undefined) yield referredBy(entry.value);
      }
    }
  }

  /**
   * Yields the latest change at or before `version` of each key in the range. Honours `reverse` and ignores `limit`.
   */
  *at(range: KeyRange, version: number): Generator<MemtableChange, undefined> {
    const isReverse = range.reverse === true;
    const { gt, gte, lt, lte } = range;
    const [bound, isAfter] = isReverse ? [lt ?? lte, lt === undefined] : [gt ?? gte, gt !== undefined];
    const end = isReverse ? (gt ?? gte) : (lt ?? lte);
    const last = end && toName(end);
    const hasLast = isReverse ? gt === undefined : lt === undefined;
    let from = bound && toName(bound);
    let after = isAfter;
    for (;;) {
      const names = isReverse ? this.#before(from, after) : this.#following(from, after);
      for (const name of names) {
        if (last !== undefined && (isReverse ? name < last : name > last)) return undefined;
        if (name === last && !hasLast) return undefined;
        const entry = this.find(name, version);
        if (entry !== undefined) yield entry;
      }
      if (names.length === 0) return undefined;
      from = names.at(-1);
      after = !isReverse;
    }
  }

  /** The next few keys that are >= `name`, or > `name` if `after` is set. */
  #following(name: string | undefined, after: boolean): string[] {
    let row = name === undefined ? 0 : Math.max(0, this.#rowOf(name));
    let at = name === undefined ? 0 : search(this.#rows[row] ?? [], name, after);
    if (at === (this.#rows[row]?.length ?? 0)) [row, at] = [row + 1, 0];
    return this.#rows[row]?.slice(at, at + limits.memtableReadKeys) ?? [];
  }

  /** The next few keys that are < `name`, or <= `name` if `also` is set, in descending order. */
  #before(name: string | undefined, also: boolean): string[] {
    let row = name === undefined ? this.#rows.length - 1 : this.#rowOf(name);
    let end = name === undefined ? (this.#rows[row]?.length ?? 0) : search(this.#rows[row] ?? [], name, also);
    if (end === 0) end = this.#rows[--row]?.length ?? 0;
    return this.#rows[row]?.slice(Math.max(0, end - limits.memtableReadKeys), end).reverse() ?? [];
  }
}
