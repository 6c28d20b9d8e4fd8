// What is remembered of the keys on disk: current versions.
//
// They are kept as bytes, in chunks that hold nothing else. As objects they would be most of what the garbage collector has to go
// through, and each small buffer would keep alive the 8 KiB of Node's pool that it is a part of.

import { type Current, currentBytes, decodeCurrent, writeCurrent } from '../format/state-records.js';

/** Of an entry in the map, and of its name beside the letters. */
const ENTRY_OVERHEAD_BYTES = 80;
const CHUNKS_OF_HALF = 512;
const CHUNK_BYTES_MIN = 512;
/** [bytes of the key u32][bytes of the record u32][key][record] */
const HEAD_BYTES = 8;
/** Versions that are kept as objects, too: to make those anew costs a fifteenth of a read. So few die young. */
const DECODED_MAX = 256;
/** The place of a key that is known not to exist. */
const NOWHERE = -1;

/** About what a cache takes for all of so many keys, whose names and values have `liveBytes`. */
export const cachedBytes = ({ keyCount, liveBytes }: { keyCount: number; liveBytes: number }): number =>
  liveBytes + keyCount * (ENTRY_OVERHEAD_BYTES + HEAD_BYTES);

/** Invariant: what is in a chunk is never changed, for those who have read it share its memory. */
class Half {
  /** A version that is larger than a quarter of it has a chunk of its own. */
  readonly #chunkBytes: number;
  /** By name: the number of a chunk times their size, and where in it. */
  readonly #places = new Map<string, number>();
  readonly #chunks: Buffer[] = [];
  /** The chunk that is being filled, and how far. */
  #open = 0;
  #filled = Number.POSITIVE_INFINITY;
  /** Of all that was ever set here. */
  bytes = 0;

  constructor(bytesMax: number) {
    this.#chunkBytes = Math.max(CHUNK_BYTES_MIN, Math.floor(bytesMax / CHUNKS_OF_HALF));
  }

  get(name: string): Current | null | undefined {
    const place = this.#places.get(name);
    if (place === undefined) return undefined;
    if (place === NOWHERE) return null;
    const chunk = this.#chunks[Math.floor(place / this.#chunkBytes)] as Buffer;
    const at = place % this.#chunkBytes;
    const record = at + HEAD_BYTES + chunk.readUInt32LE(at);
    const end = record + chunk.readUInt32LE(at + 4);
    return decodeCurrent(chunk.subarray(at + HEAD_BYTES, record), chunk, record, end);
  }

  set(name: string, current: Current | null): void {
    this.bytes += ENTRY_OVERHEAD_BYTES + name.length;
    this.#places.set(name, current === null ? NOWHERE : this.#write(current));
  }

  delete(name: string): void {
    this.#places.delete(name);
  }

  #write(current: Current): number {
    const { key } = current.kv;
    const recordBytes = currentBytes(current);
    const place = this.#room(HEAD_BYTES + key.length + recordBytes);
    const chunk = this.#chunks[Math.floor(place / this.#chunkBytes)] as Buffer;
    const at = place % this.#chunkBytes;
    chunk.writeUInt32LE(key.length, at);
    chunk.writeUInt32LE(recordBytes, at + 4);
    chunk.set(key, at + HEAD_BYTES);
    writeCurrent(chunk, at + HEAD_BYTES + key.length, current);
    return place;
  }

  #room(bytes: number): number {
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
  /** Invariant: as the young half has them. */
  #decoded = new Map<string, Current | null>();

  constructor(bytesMax: number) {
    this.#halfBytesMax = bytesMax / 2;
    this.#young = new Half(this.#halfBytesMax);
    this.#old = new Half(this.#halfBytesMax);
  }

  /** `isLast`: it is about to be replaced. */
  get(name: string, isLast = false): Current | null | undefined {
    const decoded = this.#decoded.get(name);
    if (decoded !== undefined) return decoded;
    const young = this.#young.get(name);
    if (young !== undefined) {
      if (isLast) return young;
      // Not cleared: see passing-map.ts.
      if (this.#decoded.size === DECODED_MAX) this.#decoded = new Map();
      this.#decoded.set(name, young);
      return young;
    }
    const old = this.#old.get(name);
    if (old !== undefined) this.set(name, old);
    return old;
  }

  /** Keeps a copy. */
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
