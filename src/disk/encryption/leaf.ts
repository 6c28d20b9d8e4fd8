// A leaf of the tree: entries sorted by key, in one immutable buffer.
//   [kind u8 = 0][count u32][end offset of each entry u32 …][entries]
// An entry is [key length u32, top bit set if the value is stored separately][key][value or reference].

import { asBuffer } from '../../bytes.js';
import { firstIndex } from '../../collections.js';

export interface Change {
  readonly key: Buffer;
  /** Undefined if the key is deleted. */
  readonly value: Buffer | undefined;
  /** Whether `value` is a reference to a large value that is stored separately. */
  readonly isApart: boolean;
}

export const LEAF = 0;
const HEAD_BYTES = 5;
const APART = 0x8000_0000;

/** Size of a reference to a large value: [record number f64][length u32]. */
export const REFERENCE_BYTES = 12;

export function referTo(number: number, length: number): Buffer {
  const out = Buffer.allocUnsafe(REFERENCE_BYTES);
  out.writeDoubleLE(number, 0);
  out.writeUInt32LE(length, 8);
  return out;
}

export const referredBy = (reference: Buffer): number => reference.readDoubleLE(0);
const lengthOfReferred = (reference: Buffer): number => reference.readUInt32LE(8);

export class Leaf {
  readonly bytes: Buffer;
  readonly count: number;

  constructor(bytes: Uint8Array) {
    this.bytes = asBuffer(bytes);
    this.count = this.bytes.readUInt32LE(1);
  }

  start(i: number): number {
    return i === 0 ? HEAD_BYTES + 4 * this.count : this.end(i - 1);
  }

  end(i: number): number {
    return this.bytes.readUInt32LE(HEAD_BYTES + 4 * i);
  }

  #keyEnd(i: number): number {
    const at = this.start(i);
    return at + 4 + (this.bytes.readUInt32LE(at) & ~APART);
  }

  key(i: number): Buffer {
    return this.bytes.subarray(this.start(i) + 4, this.#keyEnd(i));
  }

  /** The value of entry `i`, or the reference to it if it is stored separately. */
  value(i: number): Buffer {
    return this.bytes.subarray(this.#keyEnd(i), this.end(i));
  }

  isApart(i: number): boolean {
    return this.bytes.readUInt32LE(this.start(i)) >= APART;
  }

  /** Compares the key of entry `i` with `key`, like `Buffer.compare`. */
  compare(i: number, key: Uint8Array): number {
    return this.bytes.compare(key, 0, key.length, this.start(i) + 4, this.#keyEnd(i));
  }

  /** The first index at or after `from` whose key is >= `key`, or > `key` if `after` is set. */
  search(key: Uint8Array, after = false, from = 0): number {
    return firstIndex(from, this.count, (at) => this.compare(at, key) > (after ? 0 : -1));
  }
}

export const EMPTY_LEAF = new Leaf(Buffer.alloc(HEAD_BYTES));

/**
 * Splits items of the given sizes into parts of at most `bytesMax`, and returns the end index of each part. A part is
 * not split below `least` items, even if it is too large. If the sequence grows at its end, parts are filled
 * completely, because they are unlikely to change again; otherwise they are split evenly.
 */
export function cut(sizes: readonly number[], bytesMax: number, growsAtEnd: boolean, least = 1): number[] {
  let total = 0;
  for (const size of sizes) total += size;
  if (total <= bytesMax) return [sizes.length];
  const share = growsAtEnd ? bytesMax : total / Math.ceil(total / bytesMax);
  const ends: number[] = [];
  let [begin, bytes] = [0, 0];
  for (const [i, size] of sizes.entries()) {
    if (i - begin >= least && (bytes >= share || bytes + size > bytesMax)) {
      ends.push(i);
      [begin, bytes] = [i, 0];
    }
    bytes += size;
  }
  ends.push(sizes.length);
  return ends;
}

/** Builds new leaves from the entries of an old leaf and from changes. */
class Builder {
  readonly #old: Leaf;
  readonly #changes: readonly Change[];
  /** For each entry, its index in the old leaf, or the bitwise complement of its index in the changes. */
  readonly #entries: readonly number[];

  constructor(old: Leaf, changes: readonly Change[], entries: readonly number[]) {
    this.#old = old;
    this.#changes = changes;
    this.#entries = entries;
  }

  /** Bytes of an entry, including its slot in the table of end offsets. */
  sizeOf(entry: number): number {
    if (entry >= 0) return this.#old.end(entry) - this.#old.start(entry) + 4;
    const { key, value } = this.#changes[~entry] as Change;
    return 8 + key.length + (value?.length ?? 0);
  }

  build(from: number, to: number): Leaf {
    const entries = this.#entries;
    let length = HEAD_BYTES;
    for (let i = from; i < to; i++) length += this.sizeOf(entries[i] as number);
    const out = Buffer.allocUnsafeSlow(length);
    out[0] = LEAF;
    out.writeUInt32LE(to - from, 1);
    let at = HEAD_BYTES + 4 * (to - from);
    for (let i = from; i < to; i++) {
      const entry = entries[i] as number;
      if (entry >= 0) at += this.#old.bytes.copy(out, at, this.#old.start(entry), this.#old.end(entry));
      else at = this.#put(out, at, this.#changes[~entry] as Change);
      out.writeUInt32LE(at, HEAD_BYTES + 4 * (i - from));
    }
    return new Leaf(out);
  }

  #put(out: Buffer, at: number, { key, value, isApart }: Change): number {
    out.writeUInt32LE(isApart ? key.length + APART : key.length, at);
    out.set(key, at + 4);
    const end = at + 4 + key.length;
    if (value === undefined) return end;
    out.set(value, end);
    return end + value.length;
  }
}

/**
 * Applies changes [from, to) to a leaf, and returns the result as leaves of at most `bytesMax`. `changes` must be
 * sorted and have unique keys. `onDrop` receives the references of large values that were replaced or deleted.
 */
export function changeLeaf(
  old: Leaf,
  changes: readonly Change[],
  [from, to]: readonly [number, number],
  bytesMax: number,
  onDrop: (reference: Buffer) => void,
): Leaf[] {
  const entries: number[] = [];
  let next = 0;
  for (let c = from; c < to; c++) {
    const { key, value } = changes[c] as Change;
    const at = old.search(key, false, next);
    while (next < at) entries.push(next++);
    if (at < old.count && old.compare(at, key) === 0) {
      if (old.isApart(at)) onDrop(old.value(at));
      next++;
    }
    if (value !== undefined) entries.push(~c);
  }
  while (next < old.count) entries.push(next++);
  if (entries.length === 0) return [];
  const builder = new Builder(old, changes, entries);
  const ends = cut(
    entries.map((entry) => builder.sizeOf(entry)),
    bytesMax,
    (entries.at(-1) as number) < 0,
  );
  return ends.map((end, i) => builder.build(ends[i - 1] ?? 0, end));
}

/** Concatenates two adjacent leaves. */
export function joinLeaves(left: Leaf, right: Leaf): Leaf {
  const count = left.count + right.count;
  const out = Buffer.allocUnsafeSlow(left.bytes.length + right.bytes.length - HEAD_BYTES);
  out[0] = LEAF;
  out.writeUInt32LE(count, 1);
  const leftMoves = 4 * right.count;
  const rightMoves = left.bytes.length - HEAD_BYTES;
  for (let i = 0; i < left.count; i++) out.writeUInt32LE(left.end(i) + leftMoves, HEAD_BYTES + 4 * i);
  for (let i = 0; i < right.count; i++) {
    out.writeUInt32LE(right.end(i) + rightMoves, HEAD_BYTES + 4 * (left.count + i));
  }
  const at = HEAD_BYTES + 4 * count;
  left.bytes.copy(out, at, left.start(0));
  right.bytes.copy(out, at + left.bytes.length - left.start(0), right.start(0));
  return new Leaf(out);
}

/** Approximate bytes of a leaf's keys and values, including separately stored values. */
export function sizeOf(leaf: Leaf): number {
  let bytes = leaf.bytes.length;
  for (let i = 0; i < leaf.count; i++) if (leaf.isApart(i)) bytes += lengthOfReferred(leaf.value(i));
  return bytes;
}
