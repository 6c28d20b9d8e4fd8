// The records of a simulated store, in key order. They are kept in pages that are copied on write, so that the cost of a
// write, a snapshot or an iterator hardly grows with the store.

import { toName } from '../../src/bytes.js';
import { firstIndex } from '../../src/collections.js';
import { search } from '../../src/disk/sorted-names.js';
import type { KeyRange } from '../../src/runtime/ports.js';

const PAGE_RECORDS_MAX = 128;

interface Page {
  /** Empty only if this is the only page. */
  readonly keys: string[];
  readonly values: Uint8Array[];
  /** The list of pages that may change this one in place. */
  readonly owner: symbol;
}

export class SortedRecords {
  #pages: Page[] = [{ keys: [], values: [], owner: Symbol() }];
  /** Undefined while `#pages` is shared with a copy. */
  #owner: symbol | undefined;

  /** Later writes to either do not affect the other. */
  copy(): SortedRecords {
    const copy = new SortedRecords();
    copy.#pages = this.#pages;
    this.#owner = undefined;
    return copy;
  }

  #pageOf(key: string): number {
    const pages = this.#pages;
    return firstIndex(1, pages.length, (at) => ((pages[at] as Page).keys[0] as string) > key) - 1;
  }

  get(key: string): Uint8Array | undefined {
    const { keys, values } = this.#pages[this.#pageOf(key)] as Page;
    const at = search(keys, key, false);
    return keys[at] === key ? values[at] : undefined;
  }

  /** An undefined value deletes the record. */
  set(key: string, value: Uint8Array | undefined): void {
    const number = this.#pageOf(key);
    const { keys, values, owner } = this.#writable(number);
    const at = search(keys, key, false);
    if (value === undefined) {
      if (keys[at] !== key) return;
      keys.splice(at, 1);
      values.splice(at, 1);
      if (keys.length === 0 && this.#pages.length > 1) this.#pages.splice(number, 1);
    } else if (keys[at] === key) values[at] = value;
    else {
      keys.splice(at, 0, key);
      values.splice(at, 0, value);
      const half = PAGE_RECORDS_MAX / 2;
      if (keys.length > PAGE_RECORDS_MAX)
        this.#pages.splice(number + 1, 0, { keys: keys.splice(half), values: values.splice(half), owner });
    }
  }

  #writable(number: number): Page {
    if (this.#owner === undefined) [this.#pages, this.#owner] = [this.#pages.slice(), Symbol()];
    const { keys, values, owner } = this.#pages[number] as Page;
    if (owner !== this.#owner) this.#pages[number] = { keys: keys.slice(), values: values.slice(), owner: this.#owner };
    return this.#pages[number] as Page;
  }

  keys(): string[] {
    return this.#pages.flatMap(({ keys }) => keys);
  }

  /** The records must not change during the iteration. */
  entries({
    gte,
    gt,
    lt,
    lte,
    limit = Number.POSITIVE_INFINITY,
    reverse = false,
  }: KeyRange): Generator<[string, Uint8Array], void> {
    const starts = [gte ? toName(gte) : '', gt ? `${toName(gt)}\0` : ''];
    const ends = [lt ? toName(lt) : '\u0100', lte ? `${toName(lte)}\0` : '\u0100'];
    return this.#between(starts.sort()[1] as string, ends.sort()[0] as string, limit, reverse);
  }

  *#between(start: string, end: string, limit: number, reverse: boolean): Generator<[string, Uint8Array], void> {
    const pages = this.#pages.slice(this.#pageOf(start), this.#pageOf(end) + 1);
    let left = limit;
    for (const { keys, values } of reverse ? pages.reverse() : pages) {
      const [from, to] = [search(keys, start, false), search(keys, end, false)];
      for (let i = 0; i < to - from; i++) {
        if (left-- <= 0) return;
        const at = reverse ? to - 1 - i : from + i;
        yield [keys[at] as string, values[at] as Uint8Array];
      }
    }
  }
}
