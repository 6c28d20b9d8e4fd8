// The sends and timers of one cell that are not due: timers, sends that wait for a retry, and those that have failed.

import { DeadlineHeap, type HeapItem } from '../../../../deadline-heap.js';
import { byStoredOrder, type StoredSend } from '../stored/sends.js';

interface Entry extends HeapItem {
  readonly name: string;
  readonly send: StoredSend;
}

/** Keys are given as their `nameOf`, and times in milliseconds since 1970. */
export class Schedule {
  /** Invariant: it has the entries of `#heap`. */
  readonly #entries = new Map<string, Entry>();
  readonly #heap = new DeadlineHeap<Entry>();
  readonly #failed = new Set<string>();

  get size(): number {
    return this.#entries.size + this.#failed.size;
  }

  /** The number of those that wait for an operator. */
  get failed(): number {
    return this.#failed.size;
  }

  get nextDueMs(): number | undefined {
    return this.#heap.peek()?.checkAtMs;
  }

  /** Returns false, and does not take the send, if it is to run at once. It must not have an entry. */
  take(name: string, send: StoredSend): boolean {
    const { failed, dueMs } = send.record;
    if (failed === true) {
      this.#failed.add(name);
      return true;
    }
    if (dueMs === undefined) return false;
    this.add(name, send, dueMs);
    return true;
  }

  add(name: string, send: StoredSend, dueMs: number): void {
    const entry = { name, send, checkAtMs: dueMs, place: -1 };
    this.#entries.set(name, entry);
    this.#heap.push(entry);
  }

  delete(name: string): void {
    const entry = this.#entries.get(name);
    if (entry !== undefined) this.#heap.remove(entry);
    this.#entries.delete(name);
    this.#failed.delete(name);
  }

  /** Removes and returns those that are due at `wallMs`, the earliest first. */
  takeDue(wallMs: number): { readonly name: string; readonly send: StoredSend }[] {
    const due: Entry[] = [];
    for (let next = this.#heap.peek(); next !== undefined && next.checkAtMs <= wallMs; next = this.#heap.peek()) {
      this.delete(next.name);
      due.push(next);
    }
    return due.sort((a, b) => a.checkAtMs - b.checkAtMs || byStoredOrder(a.send, b.send));
  }
}
