// Filters, sorts and limits a range like `shapeRange`, but keeps the key-values encoded, so that their memory is small and
// known at every step.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { type RangeRequest, SortOrder, SortTarget } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import { fieldBytes, kvBytes, leaseBytes, PieceWriter, writeKv } from '../format/encode-kv.js';
import type { LongRange } from '../format/long-responses.js';
import { fetchesAll, isInKeyOrder, passes, withoutValue } from './range-response.js';

/** Work that yields between slices, so that its caller can let the event loop run and charge memory. */
export type Steps<T = void> = Generator<void, T, void>;

/** A sorted range with a limit drops surplus keys only once it holds this many keys or bytes. */
const PRUNED_MIN = { keys: 1_024, bytes: 1024 * 1024 };

/** The numbers that locate a row: its piece, and the offsets there of its field and of its value. */
const Slot = { piece: 0, start: 1, end: 2, valueStart: 3, valueEnd: 4 } as const;
const SLOTS = 5;

/** Encoded key-values with their sort keys. */
class Rows {
  readonly data = new PieceWriter();
  length = 0;
  #slots = new Uint32Array(16 * SLOTS);
  #ranks = new Float64Array(16);

  get allocatedBytes(): number {
    // Sorting takes two more arrays of 32-bit numbers.
    return this.data.allocatedBytes + this.#slots.byteLength + this.#ranks.byteLength + 8 * this.length;
  }

  /** Adds a row whose bytes were the last to be appended to `data`. */
  add(rank: number, start: number, end: number, valueStart: number, valueEnd: number): void {
    if (this.length === this.#ranks.length) {
      const [slots, ranks] = [this.#slots, this.#ranks];
      this.#slots = new Uint32Array(2 * slots.length);
      this.#slots.set(slots);
      this.#ranks = new Float64Array(2 * ranks.length);
      this.#ranks.set(ranks);
    }
    const at = this.length * SLOTS;
    this.#slots[at + Slot.piece] = this.data.lastNumber;
    this.#slots[at + Slot.start] = start;
    this.#slots[at + Slot.end] = end;
    this.#slots[at + Slot.valueStart] = valueStart;
    this.#slots[at + Slot.valueEnd] = valueEnd;
    this.#ranks[this.length++] = rank;
  }

  #slot(row: number, slot: number): number {
    return this.#slots[row * SLOTS + slot] as number;
  }

  #piece(row: number): Buffer {
    return this.data.piece(this.#slot(row, Slot.piece));
  }

  readonly byRank = (a: number, b: number): number => (this.#ranks[a] as number) - (this.#ranks[b] as number);

  readonly byValue = (a: number, b: number): number =>
    this.#piece(a).compare(
      this.#piece(b),
      this.#slot(b, Slot.valueStart),
      this.#slot(b, Slot.valueEnd),
      this.#slot(a, Slot.valueStart),
      this.#slot(a, Slot.valueEnd),
    );

  /** Appends a row's bytes up to `end` to `out`. Returns what must be added to its offsets. */
  #copy(row: number, out: PieceWriter, end: number): number {
    const start = this.#slot(row, Slot.start);
    const at = out.append(end - start);
    this.#piece(row).copy(out.last, at, start, end);
    return at - start;
  }

  copyField(row: number, out: PieceWriter): void {
    this.#copy(row, out, this.#slot(row, Slot.end));
  }

  copyRow(row: number, out: Rows): void {
    const shift = this.#copy(row, out.data, Math.max(this.#slot(row, Slot.end), this.#slot(row, Slot.valueEnd)));
    const moved = (slot: number): number => this.#slot(row, slot) + shift;
    const rank = this.#ranks[row] as number;
    out.add(rank, moved(Slot.start), moved(Slot.end), moved(Slot.valueStart), moved(Slot.valueEnd));
  }
}

/** A stable merge sort of the numbers below `length`. */
function* sortedOrder(length: number, compare: (a: number, b: number) => number): Steps<Uint32Array> {
  let from = new Uint32Array(length).map((_, i) => i);
  let to = new Uint32Array(length);
  let steps = 0;
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      for (let at = start, left = start, right = middle; at < end; at++) {
        const isLeft = right === end || (left < middle && compare(from[left] as number, from[right] as number) <= 0);
        to[at] = from[isLeft ? left++ : right++] as number;
        if (++steps % limits.sortSliceComparisons === 0) yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}

/** Receives the versions of a range in key order. */
export class RangeCollector {
  readonly #request: RangeRequest;
  readonly #tag: number;
  readonly #limit: number;
  /** The number of keys after which further ones cannot change the response. */
  readonly #wanted: number;
  readonly #out = new PieceWriter();
  /** The keys that wait to be sorted. Undefined if the response is in key order. */
  #rows: Rows | undefined;
  #added = 0;

  /** `tag` is that of the response's list of key-values. */
  constructor(request: RangeRequest, tag: number) {
    this.#request = request;
    this.#tag = tag;
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    const isSorted = !isInKeyOrder(request);
    this.#wanted = isSorted && fetchesAll(request) ? Number.POSITIVE_INFINITY : this.#limit + 1;
    if (isSorted) this.#rows = new Rows();
  }

  get allocatedBytes(): number {
    return this.#out.allocatedBytes + (this.#rows?.allocatedBytes ?? 0);
  }

  /** A lower bound for the size of the encoded key-values. */
  get bytesMin(): number {
    const { limit, keysOnly } = this.#request;
    return this.#rows === undefined || limit > 0 || keysOnly ? this.#out.bytes : this.#rows.data.bytes;
  }

  /** Returns whether later keys may still matter. */
  add(kv: KeyValue): boolean {
    if (this.#added === this.#wanted) return false;
    if (!passes(this.#request, kv)) return true;
    const shown = this.#request.keysOnly ? withoutValue(kv) : kv;
    const bytes = kvBytes(shown);
    if (this.#rows !== undefined) this.#addRow(this.#rows, kv, shown, bytes);
    else if (this.#added < this.#limit) {
      const start = this.#out.append(fieldBytes(bytes));
      writeKv(this.#out.last, start, this.#tag, shown, bytes);
    }
    return ++this.#added < this.#wanted;
  }

  #addRow(rows: Rows, kv: KeyValue, shown: KeyValue, bytes: number): void {
    const { value } = kv;
    // A value that is sorted by but not returned follows the field.
    const isApart = shown !== kv && this.#request.sortTarget === SortTarget.VALUE;
    const start = rows.data.append(fieldBytes(bytes) + (isApart ? value.length : 0));
    const end = writeKv(rows.data.last, start, this.#tag, shown, bytes);
    if (isApart) rows.data.last.set(value, end);
    const valueEnd = isApart ? end + value.length : end - leaseBytes(kv.lease);
    rows.add(this.#rankOf(kv), start, end, isApart ? end : valueEnd - shown.value.length, valueEnd);
  }

  #rankOf(kv: KeyValue): number {
    switch (this.#request.sortTarget) {
      case SortTarget.VERSION:
        return kv.version;
      case SortTarget.CREATE:
        return kv.createRevision;
      case SortTarget.MOD:
        return kv.modRevision;
      default:
        return this.#added;
    }
  }

  /** Whether `prune` should run before the next key is added. */
  get hasSurplus(): boolean {
    const rows = this.#rows;
    if (rows === undefined || rows.length < 2 * this.#limit) return false;
    return rows.length >= PRUNED_MIN.keys || rows.data.bytes >= PRUNED_MIN.bytes;
  }

  /** Drops the keys that can no longer be within the limit. The sort is stable, so ties stay in key order. */
  *prune(): Steps {
    const [rows, kept] = [this.#rows as Rows, new Rows()];
    yield* this.#copySorted(rows, kept.data, (row) => rows.copyRow(row, kept));
    this.#rows = kept;
  }

  *#copySorted(rows: Rows, out: PieceWriter, copy: (row: number) => void): Steps {
    const { sortTarget, sortOrder } = this.#request;
    const ascending = sortTarget === SortTarget.VALUE ? rows.byValue : rows.byRank;
    const order = yield* sortedOrder(
      rows.length,
      sortOrder === SortOrder.DESCEND ? (a, b) => ascending(b, a) : ascending,
    );
    let sliceEnd = limits.sortSliceBytes;
    for (const row of order.subarray(0, Math.min(this.#limit, order.length))) {
      copy(row);
      if (out.bytes < sliceEnd) continue;
      sliceEnd = out.bytes + limits.sortSliceBytes;
      yield;
    }
  }

  /** `count` is the number of keys in the whole range. */
  *finish(count: number): Steps<LongRange> {
    const rows = this.#rows;
    if (rows !== undefined) yield* this.#copySorted(rows, this.#out, (row) => rows.copyField(row, this.#out));
    this.#rows = undefined;
    const { pieces, bytes } = this.#out;
    return { header: undefined, kvs: [], more: this.#added > this.#limit, count, encoded: { pieces, bytes } };
  }
}

function runAtOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Collects the ranges of one response within fixed limits, for a caller that has no share of the memory budget. */
export class CappedRanges {
  #bytesLeft: number;
  readonly #workBytesMax: number;
  isExceeded = false;

  /** `bytesMax` limits the encoded key-values of all ranges, and `workBytesMax` the memory for sorting one. */
  constructor(bytesMax: number, workBytesMax: number) {
    this.#bytesLeft = bytesMax;
    this.#workBytesMax = workBytesMax;
  }

  /** Like `RangeCollector.add`. */
  add(collector: RangeCollector, kv: KeyValue): boolean {
    if (this.isExceeded) return false;
    const wantsMore = collector.add(kv);
    if (collector.hasSurplus) runAtOnce(collector.prune());
    this.isExceeded = collector.bytesMin > this.#bytesLeft || collector.allocatedBytes > this.#workBytesMax;
    return wantsMore && !this.isExceeded;
  }

  /** Counts a key-value that is part of the response but not of a range. Returns whether it fits. */
  admits({ key, value }: KeyValue): boolean {
    this.#bytesLeft -= key.length + value.length;
    this.isExceeded ||= this.#bytesLeft < 0;
    return !this.isExceeded;
  }

  /** Undefined if a limit is exceeded. */
  finish(collector: RangeCollector, count: number): LongRange | undefined {
    if (this.isExceeded) return undefined;
    const response = runAtOnce(collector.finish(count));
    this.#bytesLeft -= collector.bytesMin;
    this.isExceeded = this.#bytesLeft < 0;
    return this.isExceeded ? undefined : response;
  }
}
