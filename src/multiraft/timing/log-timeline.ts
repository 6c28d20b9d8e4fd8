// When a replica appended, synced, committed and applied its recent log entries. Times are recorded once per batch, and
// looked up only for requests that are slow or traced.

import { firstIndex } from '../../collections.js';

/** Batches remembered for each event. */
export const BATCHES_MAX = 256;

/** Monotonic milliseconds. NaN if the event has not happened yet, or is no longer remembered. */
export interface EntryTimes {
  readonly appendedMs: number;
  readonly syncedMs: number;
  readonly committedMs: number;
  readonly appliedMs: number;
}

/** A ring of the times at which a log index advanced. Invariant: indexes increase from the oldest batch to the newest. */
class Advances {
  /** The index of the newest batch, or `#forgotten` if there is none. */
  index: number;
  readonly #indexes = new Float64Array(BATCHES_MAX);
  readonly #times = new Float64Array(BATCHES_MAX);
  /** The batches are numbered from `#first` up to but excluding `#end`. */
  #first = 0;
  #end = 0;
  /** The times of entries up to this index are not known. */
  #forgotten: number;

  constructor(forgotten: number) {
    this.#forgotten = forgotten;
    this.index = forgotten;
  }

  /**
   * Batches with entries after `appliedIndex` are never forgotten, because requests still wait for them. If they fill
   * the ring, as during a disk stall, the newest batch takes the further entries.
   */
  add(index: number, nowMs: number, appliedIndex: number): void {
    if (index <= this.index) return;
    this.index = index;
    if (this.#end - this.#first === BATCHES_MAX) {
      const oldest = this.#indexOf(this.#first);
      if (oldest > appliedIndex) {
        this.#indexes[(this.#end - 1) % BATCHES_MAX] = index;
        return;
      }
      this.#forgotten = oldest;
      this.#first++;
    }
    this.#indexes[this.#end % BATCHES_MAX] = index;
    this.#times[this.#end++ % BATCHES_MAX] = nowMs;
  }

  /** Forgets the entries from `index` on, which a new leader has replaced. */
  truncate(index: number): void {
    if (index > this.index) return;
    const batch = this.#search(this.#indexes, index);
    this.#forgotten = Math.min(this.#forgotten, index - 1);
    if (batch < this.#end) {
      const before = batch === this.#first ? this.#forgotten : this.#indexOf(batch - 1);
      this.#indexes[batch % BATCHES_MAX] = index - 1;
      this.#end = before < index - 1 ? batch + 1 : batch;
    }
    this.index = this.#end === this.#first ? this.#forgotten : this.#indexOf(this.#end - 1);
  }

  timeOf(index: number): number {
    if (index <= this.#forgotten || index > this.index) return Number.NaN;
    return this.#times[this.#search(this.#indexes, index) % BATCHES_MAX] as number;
  }

  /** The last index of the first batch at or after `ms`; 0 if there is none. */
  indexSince(ms: number): number {
    const batch = this.#search(this.#times, ms);
    return batch === this.#end ? 0 : this.#indexOf(batch);
  }

  #indexOf(batch: number): number {
    return this.#indexes[batch % BATCHES_MAX] as number;
  }

  /** The first batch whose value is at least `wanted`, or `#end`. */
  #search(values: Float64Array, wanted: number): number {
    return firstIndex(this.#first, this.#end, (at) => (values[at % BATCHES_MAX] as number) >= wanted);
  }
}

export class LogTimeline {
  readonly #now: () => number;
  readonly #appended = new Advances(0);
  readonly #synced = new Advances(0);
  readonly #committed = new Advances(0);
  readonly #applied = new Advances(0);

  /** `now` returns monotonic ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** The entries from `first` to `last` were handed to the log, replacing any with those indexes. */
  appended(first: number, last: number): void {
    this.#appended.truncate(first);
    this.#synced.truncate(first);
    this.#advance(this.#appended, last);
  }

  synced(index: number): void {
    // A write may complete after a later one has replaced its entries.
    this.#advance(this.#synced, Math.min(index, this.#appended.index));
  }

  committed(index: number): void {
    this.#advance(this.#committed, index);
  }

  applied(index: number): void {
    this.#advance(this.#applied, index);
  }

  /** Forgets everything, because the replica was removed. */
  reset(): void {
    for (const advances of [this.#appended, this.#synced, this.#committed, this.#applied]) advances.truncate(1);
  }

  /** Entries up to this index are both applied and on disk. */
  get finishedIndex(): number {
    return Math.min(this.#applied.index, this.#synced.index);
  }

  timesOf(index: number): EntryTimes {
    return {
      appendedMs: this.#appended.timeOf(index),
      syncedMs: this.#synced.timeOf(index),
      committedMs: this.#committed.timeOf(index),
      appliedMs: this.#applied.timeOf(index),
    };
  }

  /** An entry of the first batch that was appended at or after `ms`; 0 if there is none. */
  indexAppendedSince(ms: number): number {
    return this.#appended.indexSince(ms);
  }

  #advance(advances: Advances, index: number): void {
    if (index > advances.index) advances.add(index, this.#now(), this.#applied.index);
  }
}
