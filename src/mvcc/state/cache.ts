// A cache of the current versions of keys on disk.
//
// Versions are stored as bytes in a queue of chunks, and found through a hash table in typed arrays. As objects or map
// entries they would dominate the garbage collector's work. A new version overwrites its predecessor if it fits, so
// writes to a set of keys that the cache can hold evict nothing. When the cache is full, the oldest chunk is dropped.

import { fromName } from '../../bytes.js';
import { hashOfName } from '../../name-map.js';
import type { SpareMemory } from '../../storage/spare-memory.js';
import { type Current, currentBytes, decodeCurrent, writeCurrent } from '../format/state-records.js';

/** [bytes of the key u32][space for the record u32][bytes of the record u32][key][record] */
const HEAD_BYTES = 12;
/** The record length of a key that is known not to exist. */
const ABSENT = 0;
/** Approximate memory for an entry, apart from its key and value. */
const ENTRY_OVERHEAD_BYTES = 88;
const CHUNKS = 512;
const CHUNK_BYTES_MIN = 128;
/** The slots of a bucket. A key is only ever in its own bucket, so keys that collide cause misses, but no long searches. */
const WAYS = 8;
const SLOT_BYTES = 12;
/** The table doubles once it has displaced one entry for this many slots, up to this fraction of the cache. */
const SLOTS_PER_DISPLACEMENT = 512;
const TABLE_SHARE_MAX = 1 / 4;
/** A used entry in this oldest fraction of a full cache is stored anew, so that it is not evicted. */
const OLD_SHARE = 1 / 4;
/** Allows for unused space in entries and chunks, and for the old share. */
const NEEDED_MARGIN = 1.5;
/**
 * Replaced and deleted versions stay until their chunk is dropped. So that they do not fill the cache of a small state, it
 * holds at most this multiple of the state, or else this many bytes.
 */
const USEFUL = { factor: 2, bytesMin: 4 * 1024 * 1024 };
const NOWHERE = 0;

/** Approximate cache size needed to hold `keyCount` keys whose names and values total `liveBytes`. */
export const cachedBytes = ({ keyCount, liveBytes }: { keyCount: number; liveBytes: number }): number =>
  liveBytes + keyCount * ENTRY_OVERHEAD_BYTES;

function hasName(chunk: Buffer, at: number, name: string): boolean {
  if (chunk.readUInt32LE(at) !== name.length) return false;
  for (let i = 0; i < name.length; i++) if (chunk[at + HEAD_BYTES + i] !== name.charCodeAt(i)) return false;
  return true;
}

/** Current versions; `null` stands for a key that is known not to exist. */
export class CurrentCache {
  readonly #ownBytes: number;
  readonly #spare: SpareMemory | undefined;
  readonly #neededBytes: () => number;
  #borrowedBytes = 0;
  /**
   * An entry larger than a quarter of this gets a chunk of its own. Invariant: such a chunk never changes, because
   * readers share its memory. Readers of other entries get copies.
   */
  readonly #chunkBytes: number;
  /** Oldest first. Chunks are numbered consecutively, and a location is a chunk's number times `#chunkBytes`, plus an offset. */
  #chunks: Buffer[] = [];
  #chunksBytes = 0;
  /** The location of the oldest chunk. Slots with lower locations are free. */
  #start: number;
  /** The location of the next small entry, and the end of its chunk. */
  #next = 0;
  #end = 0;
  /** Entries below this location are about to be evicted. */
  #oldBelow = 0;
  #locations = new Float64Array(WAYS);
  #hashes = new Int32Array(WAYS);
  #displaced = 0;

  /**
   * The cache holds up to `bytesMax`. It borrows more from `spare` while it is too small for the whole state, which takes
   * `neededBytes`.
   */
  constructor(bytesMax: number, spare?: SpareMemory, neededBytes = (): number => bytesMax) {
    this.#ownBytes = bytesMax;
    this.#spare = spare;
    this.#neededBytes = neededBytes;
    this.#chunkBytes = Math.max(CHUNK_BYTES_MIN, Math.floor(bytesMax / CHUNKS));
    this.#start = this.#chunkBytes;
  }

  /** The memory in use. */
  get bytes(): number {
    return this.#chunksBytes + this.#hashes.length * SLOT_BYTES;
  }

  /** Returns undefined on a miss. `isLast` means that the version is about to be replaced, so it need not be kept. */
  get(name: string, isLast = false): Current | null | undefined {
    const slot = this.#find(name, hashOfName(name));
    if (slot < 0) return undefined;
    const location = this.#locations[slot] as number;
    const current = this.#read(name, this.#chunkAt(location), location % this.#chunkBytes);
    if (location < this.#oldBelow && !isLast) this.set(name, current);
    return current;
  }

  /** Whether `get` would find the key. Cheaper than `get`, which copies and decodes the version. */
  has(name: string): boolean {
    return this.#find(name, hashOfName(name)) >= 0;
  }

  /** Stores a copy of `current`. */
  set(name: string, current: Current | null): void {
    const hash = hashOfName(name);
    const recordBytes = current === null ? ABSENT : currentBytes(current);
    const slot = this.#find(name, hash);
    let location = slot < 0 ? NOWHERE : (this.#locations[slot] as number);
    if (slot < 0 || !this.#canOverwrite(location, recordBytes)) {
      location = this.#append(name, recordBytes);
      if (slot < 0) this.#insert(hash, location);
      else this.#locations[slot] = location;
    }
    const chunk = this.#chunkAt(location);
    const at = location % this.#chunkBytes;
    chunk.writeUInt32LE(recordBytes, at + 8);
    if (current !== null) writeCurrent(chunk, at + HEAD_BYTES + name.length, current);
  }

  delete(name: string): void {
    const slot = this.#find(name, hashOfName(name));
    if (slot >= 0) this.#locations[slot] = NOWHERE;
  }

  clear(): void {
    this.#spare?.giveBack(this.#borrowedBytes);
    this.#chunks = [];
    this.#locations = new Float64Array(WAYS);
    this.#hashes = new Int32Array(WAYS);
    this.#borrowedBytes = this.#chunksBytes = this.#next = this.#end = this.#oldBelow = this.#displaced = 0;
  }

  /** All cached keys. Reading them does not delay their eviction. */
  entries(): [name: string, current: Current | null][] {
    return Array.from(
      this.#locations.filter((location) => location >= this.#start),
      (location) => {
        const [chunk, at] = [this.#chunkAt(location), location % this.#chunkBytes];
        const name = chunk.toString('latin1', at + HEAD_BYTES, at + HEAD_BYTES + chunk.readUInt32LE(at));
        return [name, this.#read(name, chunk, at)];
      },
    );
  }

  // ---- entries ----

  #chunkAt(location: number): Buffer {
    return this.#chunks[Math.floor((location - this.#start) / this.#chunkBytes)] as Buffer;
  }

  #isLarge(entryBytes: number): boolean {
    return entryBytes > this.#chunkBytes / 4;
  }

  /** Creates as few buffers as possible, because they are most of the cost of a range. */
  #read(name: string, chunk: Buffer, at: number): Current | null {
    const recordBytes = chunk.readUInt32LE(at + 8);
    if (recordBytes === ABSENT) return null;
    const start = at + HEAD_BYTES + name.length;
    const current = decodeCurrent(fromName(name), chunk, start, start + recordBytes);
    const { kv } = current;
    if (kv.value.length > 0 && chunk.readUInt32LE(at + 4) > 0) kv.value = Buffer.from(kv.value);
    return current;
  }

  /** A much smaller record is stored anew, so that the larger space is freed in time. */
  #canOverwrite(location: number, recordBytes: number): boolean {
    const space = this.#chunkAt(location).readUInt32LE((location % this.#chunkBytes) + 4);
    return location >= this.#oldBelow && recordBytes <= space && 2 * recordBytes > space;
  }

  /** Adds an entry, whose record the caller must write, and returns its location. */
  #append(name: string, recordBytes: number): number {
    // Leave some space, since the next version is often a little longer.
    const space = recordBytes + (recordBytes >> 4);
    const entryBytes = HEAD_BYTES + name.length + space;
    const isLarge = this.#isLarge(entryBytes);
    const location = isLarge ? this.#addChunk(HEAD_BYTES + name.length + recordBytes) : this.#allocate(entryBytes);
    const chunk = this.#chunkAt(location);
    const at = location % this.#chunkBytes;
    chunk.writeUInt32LE(name.length, at);
    // A large entry has no space that may be overwritten.
    chunk.writeUInt32LE(isLarge ? 0 : space, at + 4);
    chunk.write(name, at + HEAD_BYTES, 'latin1');
    return location;
  }

  #allocate(bytes: number): number {
    if (this.#next + bytes > this.#end || this.#next < Math.max(this.#start, this.#oldBelow)) {
      this.#next = this.#addChunk(this.#chunkBytes);
      this.#end = this.#next + this.#chunkBytes;
    }
    this.#next += bytes;
    return this.#next - bytes;
  }

  /** Evicts the oldest chunks until the new one fits, or is the only one. Returns its location. */
  #addChunk(bytes: number): number {
    const lacking = (): number => this.bytes + bytes - this.#ownBytes - this.#borrowedBytes;
    const neededBytes = this.#neededBytes();
    const isTooSmall = this.bytes < neededBytes * NEEDED_MARGIN;
    if (lacking() > 0 && isTooSmall && this.#spare?.take(lacking()) === true) this.#borrowedBytes += lacking();
    const usefulBytes = Math.max(USEFUL.bytesMin, USEFUL.factor * neededBytes);
    while ((lacking() > 0 || this.#chunksBytes + bytes > usefulBytes) && this.#chunks.length > 0) {
      this.#chunksBytes -= (this.#chunks.shift() as Buffer).length;
      this.#start += this.#chunkBytes;
      this.#oldBelow = this.#start + Math.floor(this.#chunks.length * OLD_SHARE) * this.#chunkBytes;
    }
    this.#chunksBytes += bytes;
    return this.#start + (this.#chunks.push(Buffer.allocUnsafeSlow(bytes)) - 1) * this.#chunkBytes;
  }

  // ---- the hash table ----

  #bucketOf(hash: number): number {
    return hash & (this.#hashes.length - WAYS);
  }

  /** The slot of a key, or -1. */
  #find(name: string, hash: number): number {
    const first = this.#bucketOf(hash);
    for (let slot = first; slot < first + WAYS; slot++) {
      if (this.#hashes[slot] !== hash) continue;
      const location = this.#locations[slot] as number;
      if (location >= this.#start && hasName(this.#chunkAt(location), location % this.#chunkBytes, name)) return slot;
    }
    return -1;
  }

  /** Takes a free slot of the bucket, or else the one of its oldest entry. */
  #insert(hash: number, location: number): void {
    const locations = this.#locations;
    const first = this.#bucketOf(hash);
    let oldest = first;
    for (let slot = first + 1; slot < first + WAYS; slot++) {
      if ((locations[slot] as number) < (locations[oldest] as number)) oldest = slot;
    }
    if ((locations[oldest] as number) >= this.#start && this.#growsInstead()) return this.#insert(hash, location);
    locations[oldest] = location;
    this.#hashes[oldest] = hash;
  }

  /** Counts a displacement, and doubles the table if there have been too many. */
  #growsInstead(): boolean {
    const [hashes, locations] = [this.#hashes, this.#locations];
    const slots = 2 * hashes.length;
    const isCrowded = ++this.#displaced * SLOTS_PER_DISPLACEMENT >= hashes.length;
    if (!isCrowded || slots * SLOT_BYTES > (this.#ownBytes + this.#borrowedBytes) * TABLE_SHARE_MAX) return false;
    this.#displaced = 0;
    this.#hashes = new Int32Array(slots);
    this.#locations = new Float64Array(slots);
    // Each bucket splits in two, so every entry can keep its position within its bucket.
    for (let old = 0; old < hashes.length; old++) {
      const slot = this.#bucketOf(hashes[old] as number) + (old % WAYS);
      this.#hashes[slot] = hashes[old] as number;
      this.#locations[slot] = locations[old] as number;
    }
    return true;
  }
}
