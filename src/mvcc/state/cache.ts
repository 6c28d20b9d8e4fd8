// A cache of the current versions of keys on disk.
//
// Versions are stored as bytes in dedicated chunks. As objects they would dominate the garbage collector's work, and
// each small buffer would keep its 8 KiB slab of Node's buffer pool alive.

import { type Current, currentBytes, decodeCurrent, writeCurrent } from '../format/state-records.js';

/** Memory for a map entry and its key string, excluding the string's characters. */
const ENTRY_OVERHEAD_BYTES = 80;
const CHUNKS_OF_HALF = 512;
const CHUNK_BYTES_MIN = 512;
/** [bytes of the key u32][bytes of the record u32][key][record] */
const HEAD_BYTES = 8;
/**
 * Maximum number of versions also kept as objects, since decoding costs a fifteenth of a read. It is small so that the
 * objects die young.
 */
const DECODED_MAX = 256;
/** The location stored for a key that is known not to exist. */
const ABSENT = -1;

/** Approximate cache size needed to hold `keyCount` keys whose names and values total `liveBytes`. */
export const cachedBytes = ({ keyCount, liveBytes }: { keyCount: number; liveBytes: number }): number =>
  liveBytes + keyCount * (ENTRY_OVERHEAD_BYTES + HEAD_BYTES);

/** One generation of the cache. Invariant: bytes written to a chunk never change, because readers share its memory. */
class Half {
  /** Chunk size. A version larger than a quarter of this gets its own chunk. */
  readonly #chunkBytes: number;
  /** Location of each key's entry: chunk number times chunk size, plus offset. */
  readonly #locations = new Map<string, number>();
  readonly #chunks: Buffer[] = [];
  /** The index of the chunk being filled, and the bytes used in it. */
  #open = 0;
  #filled = Number.POSITIVE_INFINITY;
  /** Bytes allocated so far, including replaced and deleted entries. */
  bytes = 0;

  constructor(bytesMax: number) {
    this.#chunkBytes = Math.max(CHUNK_BYTES_MIN, Math.floor(bytesMax / CHUNKS_OF_HALF));
  }

  get(name: string): Current | null | undefined {
    const location = this.#locations.get(name);
    if (location === undefined) return undefined;
    if (location === ABSENT) return null;
    const chunk = this.#chunks[Math.floor(location / this.#chunkBytes)] as Buffer;
    const at = location % this.#chunkBytes;
    const record = at + HEAD_BYTES + chunk.readUInt32LE(at);
    const end = record + chunk.readUInt32LE(at + 4);
    return decodeCurrent(chunk.subarray(at + HEAD_BYTES, record), chunk, record, end);
  }

  set(name: string, current: Current | null): void {
    this.bytes += ENTRY_OVERHEAD_BYTES + name.length;
    this.#locations.set(name, current === null ? ABSENT : this.#write(current));
  }

  delete(name: string): void {
    this.#locations.delete(name);
  }

  #write(current: Current): number {
    const { key } = current.kv;
    const recordBytes = currentBytes(current);
    const location = this.#allocate(HEAD_BYTES + key.length + recordBytes);
    const chunk = this.#chunks[Math.floor(location / this.#chunkBytes)] as Buffer;
    const at = location % this.#chunkBytes;
    chunk.writeUInt32LE(key.length, at);
    chunk.writeUInt32LE(recordBytes, at + 4);
    chunk.set(key, at + HEAD_BYTES);
    writeCurrent(chunk, at + HEAD_BYTES + key.length, current);
    return location;
  }

  #allocate(bytes: number): number {
    if (bytes > this.#chunkBytes / 4) return this.#addChunk(bytes) * this.#chunkBytes;
    if (this.#filled + bytes > this.#chunkBytes) {
      this.#open = this.#addChunk(this.#chunkBytes);
      this.#filled = 0;
    }
    this.#filled += bytes;
    return this.#open * this.#chunkBytes + this.#filled - bytes;
  }

  #addChunk(bytes: number): number {
    this.bytes += bytes;
    return this.#chunks.push(Buffer.allocUnsafeSlow(bytes)) - 1;
  }
}

/**
 * Current versions; `null` stands for a key that is known not to exist. Bounded, in two halves: when the young half is full it
 * becomes the old one and the old one is dropped; a hit in the old half moves the entry to the young one.
 */
export class CurrentCache {
  readonly #halfBytesMax: number;
  #young: Half;
  #old: Half;
  /** Decoded entries. Invariant: each matches its entry in the young half. */
  #decoded = new Map<string, Current | null>();

  constructor(bytesMax: number) {
    this.#halfBytesMax = bytesMax / 2;
    this.#young = new Half(this.#halfBytesMax);
    this.#old = new Half(this.#halfBytesMax);
  }

  /**
   * Returns undefined on a miss. `isLast` means that the version is about to be replaced, so its decoded form is not
   * kept.
   */
  get(name: string, isLast = false): Current | null | undefined {
    const decoded = this.#decoded.get(name);
    if (decoded !== undefined) return decoded;
    const young = this.#young.get(name);
    if (young !== undefined) {
      if (isLast) return young;
      // Replace the map instead of clearing it; passing-map.ts explains why.
      if (this.#decoded.size === DECODED_MAX) this.#decoded = new Map();
      this.#decoded.set(name, young);
      return young;
    }
    const old = this.#old.get(name);
    if (old !== undefined) this.set(name, old);
    return old;
  }

  /** Stores a copy of `current`. */
  set(name: string, current: Current | null): void {
    this.#decoded.delete(name);
    this.#young.set(name, current);
    if (this.#young.bytes <= this.#halfBytesMax) return;
    this.#decoded.clear();
    this.#old = this.#young;
    this.#young = new Half(this.#halfBytesMax);
  }

  delete(name: string): void {
    this.#decoded.delete(name);
    this.#young.delete(name);
    this.#old.delete(name);
  }

  clear(): void {
    this.#decoded.clear();
    this.#young = new Half(this.#halfBytesMax);
    this.#old = new Half(this.#halfBytesMax);
  }
}
