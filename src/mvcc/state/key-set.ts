// An ordered set of keys that uses a few bytes per key and can count the keys in a range.
//
// Keys are stored in sorted, prefix-compressed blocks. Each entry has the length of the prefix that it shares with the
// previous key, then the remaining bytes:
//
//    [shared][length][bytes]     lengths of 255 and more: 255, then u32
//
// A lookup scans its block forwards. It compares bytes only for entries whose shared length equals the length
// matched so far.

import { sharedBy } from '../../bytes.js';
import { limits } from '../../limits.js';

const LONG = 255;
/** Memory per block besides its entries: the objects, and the strings of its first and last key. */
const BLOCK_OVERHEAD_BYTES = 500;

const { latin1Slice } = Buffer.prototype as unknown as { latin1Slice(start: number, end: number): string };

/** Scratch space for one or two entries that will replace others. */
let scratch = Buffer.allocUnsafeSlow(2_048);

function writeLength(at: number, length: number): number {
  if (length < LONG) {
    scratch[at] = length;
    return at + 1;
  }
  scratch[at] = LONG;
  scratch.writeUInt32LE(length, at + 1);
  return at + 5;
}

/** The last `seek` of any block. Invariant: that block's entries before its cursor are unchanged, and sort before `name`. */
const lastSeek: { block: Block | undefined; name: string } = { block: undefined, name: '' };

class Block {
  first = '';
  /** The block's last key; undefined if it is not known. */
  last: string | undefined = '';
  count = 0;
  #bytes = new Uint8Array(256);
  #used = 0;

  // Results of the last `seek`.
  /** Byte offset of the first key at or after the search key. */
  #at = 0;
  /** Number of keys before the search key. */
  position = 0;
  /** Prefix lengths that the search key shares with the preceding key, and with the key at `#at`. */
  #sharedBefore = 0;
  #sharedThere = 0;

  // Results of the last `#read`.
  #shared = 0;
  #length = 0;

  get capacity(): number {
    return this.#bytes.length;
  }

  get isFull(): boolean {
    return this.count >= limits.keySetBlockKeysMax || (this.#used >= limits.keySetBlockBytesMax && this.count > 1);
  }

  get isSparse(): boolean {
    return this.count < limits.keySetBlockKeysMax / 4 && this.#used < limits.keySetBlockBytesMax / 4;
  }

  /** Whether the keys of both fit in half a block, so that the next insertion does not split them again. */
  fitsWith(other: Block | undefined): boolean {
    return (
      other !== undefined &&
      this.count + other.count <= limits.keySetBlockKeysMax / 2 &&
      this.#used + other.#used <= limits.keySetBlockBytesMax / 2
    );
  }

  /** Reads the two lengths of the entry at `at`, and returns the offset of its bytes. */
  #read(at: number): number {
    const bytes = this.#bytes;
    let next = at;
    this.#shared = bytes[next++] as number;
    if (this.#shared === LONG) {
      this.#shared = this.#readLong(next);
      next += 4;
    }
    this.#length = bytes[next++] as number;
    if (this.#length === LONG) {
      this.#length = this.#readLong(next);
      next += 4;
    }
    return next;
  }

  #readLong(at: number): number {
    let value = 0;
    for (let i = 3; i >= 0; i--) value = value * 256 + (this.#bytes[at + i] as number);
    return value;
  }

  /** Returns whether `name` is in the block, and positions the cursor at it or at its insertion point. */
  seek(name: string): boolean {
    const bytes = this.#bytes;
    let [at, position, matched] = [0, 0, 0];
    // Continue from the cursor if possible: a put looks a key up before it adds it, and keys often arrive in order.
    if (this === lastSeek.block && lastSeek.name <= name) {
      at = this.#at;
      position = this.position;
      matched = this.#sharedBefore;
      if (name !== lastSeek.name) matched = sharedBy(lastSeek.name, name, matched);
    }
    lastSeek.block = this;
    lastSeek.name = name;
    this.#sharedThere = 0;
    for (; position < this.count; position++) {
      let start = at + 2;
      let shared = bytes[at] as number;
      let length = bytes[at + 1] as number;
      if (shared === LONG || length === LONG) {
        start = this.#read(at);
        shared = this.#shared;
        length = this.#length;
      }
      if (shared < matched) {
        this.#sharedThere = shared;
        break;
      }
      if (shared === matched) {
        const left = name.length - matched;
        let same = 0;
        while (same < length && same < left && bytes[start + same] === name.charCodeAt(matched + same)) same++;
        if (same === left || (same < length && (bytes[start + same] as number) > name.charCodeAt(matched + same))) {
          this.#at = at;
          this.position = position;
          this.#sharedBefore = matched;
          this.#sharedThere = matched + same;
          return same === left && same === length;
        }
        matched += same;
      }
      at = start + length;
    }
    this.#at = at;
    this.position = position;
    this.#sharedBefore = matched;
    return false;
  }

  /** Inserts `name` at the cursor. Must follow a `seek` that did not find it. */
  insert(name: string): void {
    const at = this.#at;
    let end = at;
    let size = this.#write(0, this.#sharedBefore, name);
    if (this.position < this.count) {
      // Re-encode the next key, which may share a longer prefix with the new key than with its old predecessor.
      const start = this.#read(at);
      const gone = this.#sharedThere - this.#shared;
      size = writeLength(writeLength(size, this.#sharedThere), this.#length - gone);
      end = start + gone;
    } else this.last = name;
    if (this.position === 0) this.first = name;
    this.#replace(at, end, size);
    this.count++;
  }

  /** Appends `name`, which must sort after all keys in the block. */
  append(name: string): void {
    const shared = this.last === undefined || this.count === 0 ? 0 : sharedBy(this.last, name);
    if (this.count === 0) this.first = name;
    this.#replace(this.#used, this.#used, this.#write(0, shared, name));
    this.last = name;
    this.count++;
  }

  #write(at: number, shared: number, name: string): number {
    const length = name.length - shared;
    if (at + length + 20 > scratch.length) scratch = Buffer.allocUnsafeSlow(2 * (at + length) + 20);
    const start = writeLength(writeLength(at, shared), length);
    for (let i = 0; i < length; i++) scratch[start + i] = name.charCodeAt(shared + i);
    return start + length;
  }

  /** Removes the key at the cursor. Must follow a `seek` that found it. */
  remove(): void {
    const at = this.#at;
    const start = this.#read(at);
    const shared = this.#shared;
    let end = start + this.#length;
    let size = 0;
    if (this.position === this.count - 1) this.last = undefined;
    else {
      const next = this.#read(end);
      // The next key must now store the bytes that it shared with the removed key but not with that key's predecessor.
      const own = Math.max(0, this.#shared - shared);
      if (own + 20 > scratch.length) scratch = Buffer.allocUnsafeSlow(2 * own + 20);
      size = writeLength(writeLength(0, Math.min(shared, this.#shared)), this.#length + own);
      for (let i = 0; i < own; i++) scratch[size++] = this.#bytes[start + i] as number;
      end = next;
    }
    this.#replace(at, end, size);
    this.count--;
    if (this.position === 0) this.first = this.count === 0 ? '' : this.#readFirst();
    if (this.count === 0) this.last = '';
  }

  /** The first entry shares nothing, so it has its whole key. */
  #readFirst(): string {
    const start = this.#read(0);
    return latin1Slice.call(this.#bytes, start, start + this.#length);
  }

  /** Replaces bytes [from, to) with the first `size` bytes of `scratch`. */
  #replace(from: number, to: number, size: number): void {
    const used = this.#used - (to - from) + size;
    if (used > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(used, 2 * this.#bytes.length));
      larger.set(this.#bytes.subarray(0, this.#used));
      this.#bytes = larger;
    }
    const bytes = this.#bytes;
    if (to < this.#used) bytes.copyWithin(from + size, to, this.#used);
    for (let i = 0; i < size; i++) bytes[from + i] = scratch[i] as number;
    this.#used = used;
    // Shrink the buffer after a very long key was removed.
    if (bytes.length > 4 * limits.keySetBlockBytesMax && bytes.length > 4 * used)
      this.#bytes = bytes.slice(0, 2 * used + 256);
  }

  /** Returns up to `max` names, starting at position `from` and stopping before the key `end`. */
  names(from: number, max: number, end?: string): string[] {
    const names: string[] = [];
    let [at, size] = [0, 0];
    for (let position = 0; position < this.count && names.length < max; position++) {
      const start = this.#read(at);
      size = this.#shared + this.#length;
      if (size > scratch.length) scratch = Buffer.concat([scratch, Buffer.allocUnsafe(size)]);
      for (let i = 0; i < this.#length; i++) scratch[this.#shared + i] = this.#bytes[start + i] as number;
      at = start + this.#length;
      if (position < from) continue;
      const name = latin1Slice.call(scratch, 0, size);
      if (end !== undefined && name >= end) break;
      names.push(name);
    }
    return names;
  }
}

export class KeySet {
  /** Invariant: blocks are sorted and do not overlap. A block is empty only if it is the only one. */
  #blocks: Block[] = [];
  #size = 0;
  #bytes = 0;

  get size(): number {
    return this.#size;
  }

  /** Approximate memory use. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Index of the block for `name`: the last block that starts at or before it, or else the first. */
  #find(name: string): number {
    let [from, to] = [0, this.#blocks.length];
    // Fast path: keys often arrive in ascending order.
    const last = this.#blocks[to - 1];
    if (last !== undefined && last.first <= name) return to - 1;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((this.#blocks[middle] as Block).first <= name) from = middle + 1;
      else to = middle;
    }
    return Math.max(0, from - 1);
  }

  has(name: string): boolean {
    const block = this.#blocks[this.#find(name)];
    if (block === undefined || (block.last !== undefined && block.last < name)) return false;
    return block.seek(name);
  }

  /** Adds a key. Does nothing if it is already present. */
  add(name: string): void {
    const at = this.#find(name);
    const block = this.#blocks[at];
    const isAfterLast = block?.last !== undefined && block.last < name;
    if (block === undefined || (isAfterLast && block.isFull)) {
      const next = new Block();
      next.append(name);
      this.#insertBlock(at + 1, next);
      this.#size++;
      return;
    }
    const { capacity } = block;
    if (isAfterLast) block.append(name);
    else if (block.seek(name)) return;
    else block.insert(name);
    this.#size++;
    this.#bytes += block.capacity - capacity;
    if (block.isFull && !isAfterLast) this.#split(at);
  }

  delete(name: string): void {
    const at = this.#find(name);
    const block = this.#blocks[at];
    if (block?.seek(name) !== true) return;
    const { capacity } = block;
    block.remove();
    this.#size--;
    this.#bytes += block.capacity - capacity;
    // Keep the only remaining block even if it is empty, since another key often follows soon.
    if (block.count > 0) this.#join(at);
    else if (this.#blocks.length > 1) this.#removeBlock(at);
  }

  /** Deletes the keys in [from, end), which is unbounded if `end` is undefined. Only the two outer blocks are read. */
  deleteRange(from: string, end: string | undefined): void {
    if (this.count(from, end) === 0) return;
    const first = this.#find(from);
    const last = end === undefined ? this.#blocks.length - 1 : this.#find(end);
    const firstKept = end === undefined ? Number.POSITIVE_INFINITY : this.#positionIn(last, end);
    const gone = this.#blocks.splice(first, last - first + 1);
    const before = (gone[0] as Block).names(0, Number.POSITIVE_INFINITY, from);
    const high = gone.at(-1) as Block;
    const after = firstKept < high.count ? high.names(firstKept, Number.POSITIVE_INFINITY) : [];
    for (const { count, capacity } of gone) {
      this.#size -= count;
      this.#bytes -= BLOCK_OVERHEAD_BYTES + capacity;
    }
    for (const names of [after, before]) if (names.length > 0) this.#insertBlock(first, blockOf(names));
    this.#size += before.length + after.length;
  }

  #insertBlock(at: number, block: Block): void {
    this.#blocks.splice(at, 0, block);
    this.#bytes += BLOCK_OVERHEAD_BYTES + block.capacity;
  }

  #replaceBlock(at: number, block: Block): void {
    this.#bytes += block.capacity - (this.#blocks[at] as Block).capacity;
    this.#blocks[at] = block;
  }

  #removeBlock(at: number): void {
    const [block] = this.#blocks.splice(at, 1);
    this.#bytes -= BLOCK_OVERHEAD_BYTES + (block as Block).capacity;
  }

  #split(at: number): void {
    const names = (this.#blocks[at] as Block).names(0, Number.POSITIVE_INFINITY);
    const half = names.length >>> 1;
    this.#replaceBlock(at, blockOf(names.slice(0, half)));
    this.#insertBlock(at + 1, blockOf(names.slice(half)));
  }

  /** Merges a sparse block with a neighbour that is small enough. */
  #join(at: number): void {
    const blocks = this.#blocks;
    const block = blocks[at] as Block;
    if (!block.isSparse) return;
    const first = block.fitsWith(blocks[at - 1]) ? at - 1 : at;
    if (first === at && !block.fitsWith(blocks[at + 1])) return;
    const joined = blockOf(blocks.slice(first, first + 2).flatMap((one) => one.names(0, Number.POSITIVE_INFINITY)));
    this.#replaceBlock(first, joined);
    this.#removeBlock(first + 1);
  }

  /** Number of keys in [from, end), which is unbounded if `end` is undefined. */
  count(from: string, end: string | undefined): number {
    if (end !== undefined && end <= from) return 0;
    const blocks = this.#blocks;
    const first = this.#find(from);
    const last = end === undefined ? blocks.length - 1 : this.#find(end);
    const before = this.#positionIn(first, from);
    if (blocks.length === 0) return 0;
    let count = end === undefined ? (blocks[last] as Block).count : this.#positionIn(last, end);
    for (let at = first; at < last; at++) count += (blocks[at] as Block).count;
    return count - before;
  }

  #positionIn(at: number, name: string): number {
    const block = this.#blocks[at];
    if (block === undefined) return 0;
    if (block.last !== undefined && block.last < name) return block.count;
    block.seek(name);
    return block.position;
  }

  /** Names of the first `max` keys of [from, end), in order, after leaving out `skipped` keys. */
  names(from: string, end: string | undefined, max: number, skipped = 0): string[] {
    const names: string[] = [];
    let at = this.#find(from);
    for (let position = this.#positionIn(at, from) + skipped; at < this.#blocks.length && names.length < max; at++) {
      const block = this.#blocks[at] as Block;
      if (end !== undefined && block.first >= end) break;
      if (position < block.count) for (const name of block.names(position, max - names.length, end)) names.push(name);
      position = Math.max(0, position - block.count);
    }
    return names;
  }
}

function blockOf(names: readonly string[]): Block {
  const block = new Block();
  for (const name of names) block.append(name);
  return block;
}
