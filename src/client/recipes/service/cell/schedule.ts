// The timers of one cell, and its sends that wait for a retry. Keys are given as their `nameOf`, and times in milliseconds since 1970.

import { DeadlineHeap, type HeapItem } from '../../../../deadline-heap.js';
import { invariant } from '../../../../errors.js';
import { hasPrefix, nameOfText, textOfName } from '../../../base/bytes.js';
import { type Change, type Entry, heapBytesOf, storedBytesOf } from '../stored/entry.js';
import { type CellKeys, splitName } from '../stored/keys.js';
import { decodeSend } from '../stored/sends.js';
import { Call } from './call.js';

interface Scheduled extends HeapItem {
  readonly name: string;
  readonly entry: Entry;
  readonly dueMs: number;
  readonly order: number;
  /** Set once it is due, and has left the heap. */
  call: Call | undefined;
}

const inOrder = (a: Scheduled, b: Scheduled): number => a.entry.modRevision - b.entry.modRevision || a.order - b.order;

export class Schedule {
  readonly timers: string;
  readonly retries: string;
  /** Invariant: each is either in `#heap` or in `#due`. */
  readonly #all = new Map<string, Scheduled>();
  readonly #heap = new DeadlineHeap<Scheduled>();
  /** In the order in which they run. */
  readonly #due = new Set<Scheduled>();
  #timerCount = 0;
  /** The number of those in the heap that wait for longer than until their due time. */
  #setAside = 0;
  #bytes = 0;
  #retryBytes = 0;

  constructor(keys: CellKeys) {
    this.timers = nameOfText(keys.timers);
    this.retries = nameOfText(keys.retries);
  }

  get size(): number {
    return this.#all.size;
  }

  get timerCount(): number {
    return this.#timerCount;
  }

  get heapBytes(): number {
    return heapBytesOf(2 * this.#all.size, this.#bytes);
  }

  /** The share of the retries in `heapBytes`. */
  get retryBytes(): number {
    return heapBytesOf(2 * (this.#all.size - this.#timerCount), this.#retryBytes);
  }

  /** The time of the next one that has not been found due. */
  get nextMs(): number | undefined {
    return this.#heap.peek()?.checkAtMs;
  }

  get hasSetAside(): boolean {
    return this.#setAside > 0;
  }

  /** The number of those that have been found due. */
  get dueCount(): number {
    return this.#due.size;
  }

  /** Those of them that have had their turn. */
  get dueCalls(): IteratorObject<Call, undefined> {
    return this.#due.values().flatMap(({ call }) => (call === undefined ? [] : [call]));
  }

  /** Like `dueCalls`, with those that are set aside. */
  get calls(): IteratorObject<Call, undefined> {
    const all = this.#setAside > 0 ? this.#all.values() : this.#due.values();
    return all.flatMap(({ call }) => (call === undefined ? [] : [call]));
  }

  isDue(wallMs: number): boolean {
    return this.#due.size > 0 || (this.nextMs ?? Number.POSITIVE_INFINITY) <= wallMs;
  }

  covers(name: string): boolean {
    return hasPrefix(name, this.timers) || hasPrefix(name, this.retries);
  }

  get(name: string): Entry | undefined {
    return this.#all.get(name)?.entry;
  }

  /** Returns the call that the change has ended or replaced. The schedule must cover the key. */
  apply({ name, entry }: Change): Call | undefined {
    const old = this.#all.get(name);
    const isTimer = hasPrefix(name, this.timers);
    if (old !== undefined) this.#remove(old);
    if (entry !== undefined) {
      // A malformed one is due at once, and so becomes a dead letter.
      const { dueMs = 0, order = 0 } = decodeSend(isTimer ? 'timer' : 'send', entry.json);
      const scheduled = { name, entry, dueMs, order, call: undefined, checkAtMs: dueMs, place: -1 };
      this.#all.set(name, scheduled);
      this.#heap.push(scheduled);
    }
    const growth = storedBytesOf(name, entry) - storedBytesOf(name, old?.entry);
    this.#bytes += growth;
    if (isTimer) this.#timerCount += Number(entry !== undefined) - Number(old !== undefined);
    else this.#retryBytes += growth;
    invariant(this.#all.size === this.#heap.size + this.#due.size, 'service: the schedule has lost a timer');
    return old?.call;
  }

  #remove(scheduled: Scheduled): void {
    this.#all.delete(scheduled.name);
    this.#due.delete(scheduled);
    this.#leaveHeap(scheduled);
  }

  #leaveHeap(scheduled: Scheduled): void {
    if (scheduled.place >= 0 && scheduled.checkAtMs > scheduled.dueMs) this.#setAside--;
    this.#heap.remove(scheduled);
  }

  /** Yields those that are due at `wallMs`, the earliest first. It takes them from the heap only as it goes. */
  *dueAt(wallMs: number, nowMs: number): Generator<Call, undefined> {
    if (this.#due.size === 0) this.#takeNext(wallMs);
    let left = this.#due.size;
    // The iteration of a set also reaches what is added to it.
    for (const scheduled of this.#due) {
      scheduled.call ??= this.#callOf(scheduled, nowMs);
      yield scheduled.call;
      if (--left === 0) left = this.#takeNext(wallMs);
    }
  }

  /** Takes all that share the earliest time, and returns their number. */
  #takeNext(wallMs: number): number {
    const atMs = this.nextMs;
    if (atMs === undefined || atMs > wallMs) return 0;
    const taken: Scheduled[] = [];
    for (let next = this.#heap.peek(); next?.checkAtMs === atMs; next = this.#heap.peek()) {
      this.#leaveHeap(next);
      taken.push(next);
    }
    for (const scheduled of taken.sort(inOrder)) this.#due.add(scheduled);
    return taken.length;
  }

  #callOf({ name, entry, dueMs }: Scheduled, atMs: number): Call {
    const kind = hasPrefix(name, this.timers) ? 'timer' : 'retry';
    const record = decodeSend(kind === 'timer' ? kind : 'send', entry.json);
    const rest = textOfName(name.slice((kind === 'timer' ? this.timers : this.retries).length));
    const [method, id] = kind === 'timer' ? [record.method ?? '', rest] : splitName(rest);
    const arrival = { atMs, revision: entry.modRevision, wallMs: dueMs };
    return new Call({
      source: { kind, name, entry },
      method,
      id,
      arrival,
      dueMs,
      earlierFailures: record.failures || Number(record.error !== undefined),
    });
  }

  /** The earliest time of those that have been found due, and are left after a commit that changes the keys for which `isChanged`. */
  dueMsBeside(isChanged: (name: string) => boolean): number | undefined {
    let earliestMs: number | undefined;
    for (const { name, dueMs } of this.#due)
      if ((earliestMs === undefined || dueMs < earliestMs) && !isChanged(name)) earliestMs = dueMs;
    return earliestMs;
  }

  /** Takes a due one out of the line until `wallMs`. Only this owner knows of that. */
  setAside({ source }: Call, wallMs: number): void {
    const scheduled = source.kind === 'direct' ? undefined : this.#all.get(source.name);
    if (scheduled === undefined || !this.#due.delete(scheduled)) return;
    scheduled.checkAtMs = Math.max(wallMs, scheduled.dueMs + 1);
    this.#setAside++;
    this.#heap.push(scheduled);
  }
}
