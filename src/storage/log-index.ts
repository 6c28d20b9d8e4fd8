// An index of the batches that hold a group's live records. It always equals the result of replaying the log's records
// in order.

import { firstIndex } from '../collections.js';

/** Bytes of live records, summed over all groups. */
export interface LiveBytes {
  bytes: number;
}

/** Fields per run of consecutive entries in one batch: first index, last index, batch number, bytes. */
const RUN = 4;
const [FIRST, LAST, BATCH, BYTES] = [0, 1, 2, 3] as const;

export class LogLocations {
  readonly #live: LiveBytes;
  #bytes = 0;
  /** The runs in entry order, flattened into numbers to save memory: there may be one run per entry. */
  #runs: number[] = [];
  /** Offset of the first live run in `#runs`. Earlier runs have been dropped. */
  #begin = 0;
  /** Batch number and size of the hard state record and the snapshot point record. 0 if there is none. */
  #hardState = 0;
  #hardStateBytes = 0;
  #point = 0;
  #pointBytes = 0;
  /** Cache for `lowest`. Undefined if it must be recomputed. */
  #lowest: number | undefined = Number.POSITIVE_INFINITY;

  constructor(live: LiveBytes) {
    this.#live = live;
  }

  /** Bytes of the group's live records. A run counts in full until its last entry is dropped. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The index up to which entries must be dropped to leave at most `bytes`; 0 if none must. */
  indexLeaving(bytes: number): number {
    let index = 0;
    for (let at = this.#begin, left = this.#bytes; left > bytes && at < this.#runs.length; at += RUN) {
      left -= this.#at(at, BYTES);
      index = this.#at(at, LAST);
    }
    return index;
  }

  get hardState(): number {
    return this.#hardState;
  }

  get point(): number {
    return this.#point;
  }

  /** The oldest batch that the group needs, or Infinity if it needs none. */
  get lowest(): number {
    this.#lowest ??= this.#findLowest();
    return this.#lowest;
  }

  #findLowest(): number {
    let lowest = Math.min(this.#hardState || Number.POSITIVE_INFINITY, this.#point || Number.POSITIVE_INFINITY);
    for (let at = this.#begin; at < this.#runs.length; at += RUN) lowest = Math.min(lowest, this.#at(at, BATCH));
    return lowest;
  }

  #at(run: number, field: number): number {
    return this.#runs[run + field] as number;
  }

  #added(batch: number, bytes: number): void {
    this.#bytes += bytes;
    this.#live.bytes += bytes;
    if (this.#lowest !== undefined && batch < this.#lowest) this.#lowest = batch;
  }

  #removed(batch: number, bytes: number): void {
    this.#bytes -= bytes;
    this.#live.bytes -= bytes;
    if (batch === this.#lowest) this.#lowest = undefined;
  }

  putHardState(batch: number, bytes: number): void {
    this.#removed(this.#hardState, this.#hardStateBytes);
    this.#hardState = batch;
    this.#hardStateBytes = bytes;
    this.#added(batch, bytes);
  }

  putPoint(batch: number, bytes: number): void {
    this.#removed(this.#point, this.#pointBytes);
    this.#point = batch;
    this.#pointBytes = bytes;
    this.#added(batch, bytes);
  }

  /** Adds entries [first, last], which replace all entries from `first` on. */
  append(first: number, last: number, batch: number, bytes: number): void {
    this.truncateFrom(first);
    this.#runs.push(first, last, batch, bytes);
    this.#added(batch, bytes);
  }

  /**
   * Records that entries [first, last] of one run have moved to `batch`. They are inserted as new if their old batch
   * was not replayed.
   */
  move(first: number, last: number, batch: number, bytes: number): void {
    const at = this.#find(first);
    if (at < this.#runs.length && this.#at(at, FIRST) <= last) {
      const [end, old, oldBytes] = [this.#at(at, LAST), this.#at(at, BATCH), this.#at(at, BYTES)];
      this.#removed(old, oldBytes);
      const rest = Math.max(0, oldBytes - bytes);
      if (end > last) {
        this.#runs.splice(at, RUN, first, last, batch, bytes, last + 1, end, old, rest);
        this.#added(old, rest);
      } else this.#runs.splice(at, RUN, first, last, batch, bytes);
    } else if (this.#continues(at - RUN, first, batch)) this.#extend(at - RUN, last, bytes);
    else this.#runs.splice(at, 0, first, last, batch, bytes);
    this.#added(batch, bytes);
  }

  /** Coalesces adjacent runs within entries [first, last] that are in the same batch. */
  merge(first: number, last: number): void {
    const from = this.#find(first);
    const end = Math.min(this.#find(last) + RUN, this.#runs.length);
    if (from >= end) return;
    let kept = from;
    for (let at = from + RUN; at < end; at += RUN) {
      if (this.#continues(kept, this.#at(at, FIRST), this.#at(at, BATCH))) {
        this.#extend(kept, this.#at(at, LAST), this.#at(at, BYTES));
      } else {
        kept += RUN;
        for (let field = 0; field < RUN; field++) this.#runs[kept + field] = this.#at(at, field);
      }
    }
    this.#runs.splice(kept + RUN, end - kept - RUN);
  }

  /** Whether entries that start at `first` in `batch` directly continue the run. */
  #continues(run: number, first: number, batch: number): boolean {
    return run >= this.#begin && this.#at(run, BATCH) === batch && this.#at(run, LAST) === first - 1;
  }

  #extend(run: number, last: number, bytes: number): void {
    this.#runs[run + LAST] = last;
    this.#runs[run + BYTES] = this.#at(run, BYTES) + bytes;
  }

  truncateFrom(index: number): void {
    while (this.#runs.length > this.#begin) {
      const at = this.#runs.length - RUN;
      if (this.#at(at, FIRST) < index) {
        if (this.#at(at, LAST) >= index) this.#runs[at + LAST] = index - 1;
        return;
      }
      this.#removed(this.#at(at, BATCH), this.#at(at, BYTES));
      this.#runs.length = at;
    }
  }

  dropUpTo(index: number): void {
    for (; this.#begin < this.#runs.length && this.#at(this.#begin, LAST) <= index; this.#begin += RUN) {
      this.#removed(this.#at(this.#begin, BATCH), this.#at(this.#begin, BYTES));
    }
    if (this.#begin < this.#runs.length && this.#at(this.#begin, FIRST) <= index) {
      this.#runs[this.#begin + FIRST] = index + 1;
    }
    // Waiting until half of the slots are dropped keeps the cost of each one constant.
    if (2 * this.#begin < this.#runs.length) return;
    this.#runs.splice(0, this.#begin);
    this.#begin = 0;
  }

  /** Offset of the first run that ends at or after `index`. */
  #find(index: number): number {
    return RUN * firstIndex(this.#begin / RUN, this.#runs.length / RUN, (run) => this.#at(run * RUN, LAST) >= index);
  }

  /** The run that holds entry `index`, or else the next run. */
  runAt(index: number): { readonly first: number; readonly last: number; readonly batch: number } | undefined {
    const at = this.#find(index);
    if (at >= this.#runs.length) return undefined;
    return { first: this.#at(at, FIRST), last: this.#at(at, LAST), batch: this.#at(at, BATCH) };
  }

  /** Calls `fn` with the first index and the batch of every run whose batch is below `end`. */
  runsBefore(end: number, fn: (first: number, batch: number) => void): void {
    for (let at = this.#begin; at < this.#runs.length; at += RUN) {
      if (this.#at(at, BATCH) < end) fn(this.#at(at, FIRST), this.#at(at, BATCH));
    }
  }

  /**
   * Finds the first gap after `index`. Returns the first missing index and the next stored one, or undefined if there
   * is no gap.
   */
  firstGapAfter(index: number): readonly [missing: number, next: number] | undefined {
    let last = index;
    for (let at = this.#begin; at < this.#runs.length; at += RUN) {
      if (this.#at(at, FIRST) !== last + 1) return [last + 1, this.#at(at, FIRST)];
      last = this.#at(at, LAST);
    }
    return undefined;
  }

  /** The index of the last entry, or 0 if there are no entries. */
  get lastIndex(): number {
    return this.#runs.length > this.#begin ? this.#at(this.#runs.length - RUN, LAST) : 0;
  }
}
