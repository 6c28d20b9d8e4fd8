// Orders many deadlines that keep changing: those of leases in the server, and those of timers in the client library.

import { invariant } from './errors.js';

export interface HeapItem {
  /** The heap key: when to check the item next. While the item is in the heap, change it only through `update`. */
  checkAtMs: number;
  /** Index in the heap, or -1 if the item is not in it. Maintained by the heap. */
  place: number;
}

/** An indexed binary min-heap, ordered by the time of their next check. */
export class DeadlineHeap<T extends HeapItem> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** The item with the smallest checkAtMs. */
  peek(): T | undefined {
    return this.#items[0];
  }

  push(item: T): void {
    invariant(item.place === -1, 'deadline heap: the item is already in the heap');
    item.place = this.#items.length;
    this.#items.push(item);
    this.#up(item);
  }

  /** No effect when the item is not in the heap. */
  remove(item: T): void {
    if (item.place === -1) return;
    const last = this.#items.pop()!;
    if (last !== item) {
      this.#put(last, item.place);
      this.#up(last);
      this.#down(last);
    }
    item.place = -1;
  }

  update(item: T, checkAtMs: number): void {
    item.checkAtMs = checkAtMs;
    this.#up(item);
    this.#down(item);
  }

  #put(item: T, place: number): void {
    this.#items[place] = item;
    item.place = place;
  }

  #up(item: T): void {
    while (item.place > 0) {
      const parent = this.#items[(item.place - 1) >> 1]!;
      if (parent.checkAtMs <= item.checkAtMs) return;
      const place = parent.place;
      this.#put(parent, item.place);
      this.#put(item, place);
    }
  }

  #down(item: T): void {
    for (;;) {
      const left = this.#items[2 * item.place + 1];
      if (left === undefined) return;
      const right = this.#items[2 * item.place + 2];
      const child = right !== undefined && right.checkAtMs < left.checkAtMs ? right : left;
      if (child.checkAtMs >= item.checkAtMs) return;
      const place = child.place;
      this.#put(child, item.place);
      this.#put(item, place);
    }
  }
}
