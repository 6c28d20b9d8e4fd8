// The verified index and Bloom filter of a LevelDB table, which say what blocks LevelDB reads for a key.

import { firstIndex } from '../../collections.js';
import { KEY_TAIL_BYTES, varint } from './manifest.js';
import { block, blockHandle, endOf, FOOTER_BYTES, type Handle, indexesIn, listedIn } from './table-format.js';

/** The hash of LevelDB's Bloom filter (util/hash.cc). */
export function bloomHash(key: Buffer): number {
  const factor = 0xc6a4a793;
  let hash = 0xbc9f1d34 ^ Math.imul(key.length, factor);
  let at = 0;
  for (; at + 4 <= key.length; at += 4) {
    hash = Math.imul(hash + key.readInt32LE(at), factor);
    hash ^= hash >>> 16;
  }
  if (at === key.length) return hash >>> 0;
  hash = Math.imul(hash + key.readUIntLE(at, key.length - at), factor);
  return (hash ^ (hash >>> 24)) >>> 0;
}

export class TableIndex {
  readonly #index: Buffer;
  readonly #filter: Buffer | undefined;
  /** The number of data blocks. Each entry of an index block is a restart point. */
  readonly count: number;

  /** `read` returns the bytes [start, end) of the table, in memory of their own. Throws CorruptionError. */
  constructor(file: string, size: number, read: (start: number, end: number) => Buffer) {
    const content = (handle: Handle): Buffer => block(file, handle.offset, read(handle.offset, endOf(handle)));
    const [meta, index] = indexesIn(file, size, read(size - FOOTER_BYTES, size));
    const [filter] = listedIn(file, meta.offset, content(meta));
    this.#filter = filter && content(filter);
    this.#index = content(index);
    this.count = this.#index.readUInt32LE(this.#index.length - 4);
  }

  /** The place of a block's separator, which is not below its keys, and not above those of the next block. */
  #separator(number: number): [start: number, end: number] {
    const index = this.#index;
    const [bytes, next] = varint(index, index.readUInt32LE(index.length - 4 * (this.count + 1 - number)) + 1);
    // The length of a block handle takes one byte.
    return [next + 1, next + 1 + bytes];
  }

  /** The first block that can have `key` or a later key; `count` if there is none. */
  find(key: Buffer): number {
    const index = this.#index;
    return firstIndex(0, this.count, (number) => {
      const [start, end] = this.#separator(number);
      const length = end - KEY_TAIL_BYTES - start;
      // For short keys a loop is faster than a native call.
      for (let at = 0; at < length && at < key.length; at++) {
        if (index[start + at] !== key[at]) return (index[start + at] as number) > (key[at] as number);
      }
      return length >= key.length;
    });
  }

  handle(number: number): Handle {
    return blockHandle(this.#index, this.#separator(number)[1])[0];
  }

  /** Whether the filter lets a lookup read this block (table/filter_block.cc and util/bloom.cc). */
  mayHave({ offset }: Handle, hash: number): boolean {
    const filter = this.#filter;
    if (filter === undefined) return true;
    const entry = filter.readUInt32LE(filter.length - 5) + 4 * (offset >>> (filter.at(-1) as number));
    const [start, end] = [filter.readUInt32LE(entry), filter.readUInt32LE(entry + 4) - 1];
    const delta = (hash >>> 17) | (hash << 15);
    for (let probe = 0; probe < (filter[end] as number); probe++) {
      const bit = ((hash + probe * delta) >>> 0) % (8 * (end - start));
      if (((filter[start + (bit >> 3)] as number) & (1 << (bit & 7))) === 0) return false;
    }
    return true;
  }
}
