// Changes that are not in the tree yet, in the order of their keys, with the moments at which they were made. Nothing is
// taken out of it: whoever reads an earlier moment finds what was there then.

import { toName } from '../../bytes.js';
import type { KeyRange } from '../ports.js';
import { search } from '../sorted-names.js';
import { ListedChange } from './changes.js';
import { referredBy } from './leaf.js';

export class Entry extends ListedChange {
  readonly name = toName(this.key);
  readonly version: number;
  /** What the key had before in this table. */
  older: Entry | undefined;

  constructor(list: Buffer, at: number, version: number) {
    super(list, at);
    this.version = version;
  }
}

/** Names that lie together; more than that are cut in two. */
const ROW_MAX = 512;
/** Entries that are looked up at a time: others may come between them meanwhile. */
const READ_AT_ONCE = 64;

export class Table {
  readonly #entries = new Map<string, Entry>();
  /** All names in order. No row is empty. */
  readonly #rows: string[][] = [];

  get size(): number {
    return this.#entries.size;
  }

  /** Versions never go back. */
  add(entry: Entry): void {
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
    if (row.length <= ROW_MAX) return;
    // Names that come in order leave full rows behind.
    const at = row.at(-1) === name ? row.length - 1 : row.length >> 1;
    this.#rows.splice(i + 1, 0, row.splice(at));
  }

  /** The last row that does not begin above `name`; -1 when all do. */
  #rowOf(name: string): number {
    let [low, high] = [0, this.#rows.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#rows[middle]?.[0] as string) <= name) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** What a key had at a moment, if it had changed in this table by then. */
  find(name: string, version: number): Entry | undefined {
    let entry = this.#entries.get(name);
    while (entry !== undefined && entry.version > version) entry = entry.older;
    return entry;
  }

  /** The last change of each key, in order. */
  *all(): Generator<Entry> {
    for (const row of this.#rows) for (const name of row) yield this.#entries.get(name) as Entry;
  }

  /** Numbers of large values that a later change has replaced. */
  *replacedValues(): Generator<number> {
    for (const { older } of this.#entries.values()) {
      for (let entry = older; entry !== undefined; entry = entry.older) {
        if (entry.isApart && entry.value !== undefined) yield referredBy(entry.value);
      }
    }
  }

  /** What the keys of a range had at a moment, in its direction and without its limit. */
  *at(range: KeyRange, version: number): Generator<Entry, undefined> {
    const isReverse = range.reverse === true;
    const { gt, gte, lt, lte } = range;
    const [bound, isAfter] = isReverse ? [lt ?? lte, lt === undefined] : [gt ?? gte, gt !== undefined];
    const end = isReverse ? (gt ?? gte) : (lt ?? lte);
    const last = end && toName(end);
    const hasLast = isReverse ? gt === undefined : lt === undefined;
    let from = bound && toName(bound);
    let after = isAfter;
    for (;;) {
      const names = isReverse ? this.#before(from, after) : this.#behind(from, after);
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

  /** Some names from `name` on, or behind it. */
  #behind(name: string | undefined, after: boolean): string[] {
    let row = name === undefined ? 0 : Math.max(0, this.#rowOf(name));
    let at = name === undefined ? 0 : search(this.#rows[row] ?? [], name, after);
    if (at === (this.#rows[row]?.length ?? 0)) [row, at] = [row + 1, 0];
    return this.#rows[row]?.slice(at, at + READ_AT_ONCE) ?? [];
  }

  /** Some names before `name`, or with `also` up to it; the last of them first. */
  #before(name: string | undefined, also: boolean): string[] {
    let row = name === undefined ? this.#rows.length - 1 : this.#rowOf(name);
    let end = name === undefined ? (this.#rows[row]?.length ?? 0) : search(this.#rows[row] ?? [], name, also);
    if (end === 0) end = this.#rows[--row]?.length ?? 0;
    return this.#rows[row]?.slice(Math.max(0, end - READ_AT_ONCE), end).reverse() ?? [];
  }
}
