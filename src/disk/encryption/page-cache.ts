// The keys under which an encrypted store keeps its records in the inner store, and the cache of decrypted pages.

import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import { limits } from '../../limits.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { Leaf, referredBy } from './leaf.js';
import type { Sealer } from './sealer.js';
import { decode, memoryOf, type Node, type Ref } from './tree.js';

/** Record kinds. A key is one of these bytes, followed by the record's number. */
export const PAGE = 0x70;
export const RECENT = 0x72;
export const VALUE = 0x76;

export function keyOf(kind: number, number: number): Buffer {
  const key = Buffer.allocUnsafe(9);
  key[0] = kind;
  key.writeUInt32BE(Math.floor(number / 2 ** 32), 1);
  key.writeUInt32BE(number >>> 0, 5);
  return key;
}

export const numberIn = (key: Uint8Array): number => {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  return view.getUint32(1) * 2 ** 32 + view.getUint32(5);
};

/** The fraction of a full cache that is evicted at once. */
const EVICTED_SHARE = 1 / 128;
/** The fraction of the cache for which one scan may evict other pages. */
const SCAN_SHARE = 1 / 8;

/** The state of one iteration over a tree. */
export interface Scan {
  /** Memory of the leaves that it has added to the cache. */
  cachedBytes: number;
  /** It adds no leaves to the cache at all. */
  readonly isOneOff?: boolean;
}

interface Cached {
  readonly node: Node;
  isUsed: boolean;
}

/** Reads and caches pages. Pages are immutable, so cached ones never need to be invalidated. */
export class Pages {
  readonly #store: OrderedStore;
  readonly #sealer: Sealer;
  readonly #bytesMax: number;
  /** Oldest first. Eviction gives a second chance to pages that were used since they were inserted. */
  readonly #cache = new Map<number, Cached>();
  #bytes = 0;

  constructor(store: OrderedStore, sealer: Sealer, bytesMax: number) {
    this.#store = store;
    this.#sealer = sealer;
    this.#bytesMax = bytesMax;
  }

  #cached(page: number): Node | undefined {
    const found = this.#cache.get(page);
    if (found === undefined) return undefined;
    found.isUsed = true;
    return found.node;
  }

  keep(page: number, node: Node): void {
    if (this.#cache.has(page)) return;
    this.#cache.set(page, { node, isUsed: false });
    this.#bytes += memoryOf(node);
    if (this.#bytes > this.#bytesMax) this.#evict();
  }

  /** Evicts many pages at once, because every new iterator over a `Map` must first skip its deleted entries. */
  #evict(): void {
    for (const [page, cached] of this.#cache) {
      if (this.#bytes <= this.#bytesAfterEviction) return;
      this.#cache.delete(page);
      if (cached.isUsed) this.#cache.set(page, cached);
      else this.#bytes -= memoryOf(cached.node);
      cached.isUsed = false;
    }
  }

  get #bytesAfterEviction(): number {
    return this.#bytesMax * (1 - EVICTED_SHARE);
  }

  forget(page: number): void {
    const cached = this.#cache.get(page);
    if (cached === undefined) return;
    this.#cache.delete(page);
    this.#bytes -= memoryOf(cached.node);
  }

  /** Returns the node if it is in memory. */
  known(ref: Ref): Node | undefined {
    return ref.node ?? this.#cached(ref.page);
  }

  /** Returns the node, reading it synchronously from disk if it is not in memory. */
  node(ref: Ref): Node {
    return this.known(ref) ?? this.#decode(ref.page, this.#store.getSync(keyOf(PAGE, ref.page)));
  }

  /** Reads several pages asynchronously, and adds them to `found` by page number. */
  async load(refs: readonly Ref[], found: Map<number, Node>, scan?: Scan): Promise<void> {
    const missing = refs.filter((ref) => ref.node === undefined && !found.has(ref.page)).map((ref) => ref.page);
    const unknown = missing.filter((page) => {
      const node = this.#cached(page);
      if (node !== undefined) found.set(page, node);
      return node === undefined;
    });
    // Decryption blocks the event loop, so pages are read in small batches.
    for (let at = 0; at < unknown.length; at += limits.cipherStepBlocks) {
      const some = unknown.slice(at, at + limits.cipherStepBlocks);
      const read = await this.#store.getMany(some.map((page) => keyOf(PAGE, page)));
      for (const [i, page] of some.entries()) found.set(page, this.#decode(page, read[i], scan));
    }
  }

  #decode(page: number, sealed: Uint8Array | undefined, scan?: Scan): Node {
    const node = decode(this.#open(PAGE, page, sealed, `page ${page}`));
    if (scan !== undefined && node instanceof Leaf) {
      if (scan.isOneOff === true) return node;
      // A snapshot or a hash reads all leaves once, and must not evict those that are in regular use.
      const hasRoom = this.#bytes + memoryOf(node) <= this.#bytesAfterEviction;
      if (!hasRoom && scan.cachedBytes >= this.#bytesMax * SCAN_SHARE) return node;
      scan.cachedBytes += memoryOf(node);
    }
    this.keep(page, node);
    return node;
  }

  #open(kind: number, number: number, sealed: Uint8Array | undefined, what: string): Buffer {
    if (sealed !== undefined) return this.#sealer.open(keyOf(kind, number), sealed, what);
    throw new CorruptionError(this.#store.path, -1, `${what} is missing`, DAMAGE_REMEDY);
  }

  value(reference: Buffer): Buffer {
    const number = referredBy(reference);
    return this.#open(VALUE, number, this.#store.getSync(keyOf(VALUE, number)), `value ${number}`);
  }

  async values(references: readonly Buffer[]): Promise<Buffer[]> {
    const numbers = references.map(referredBy);
    const read = await this.#store.getMany(numbers.map((number) => keyOf(VALUE, number)));
    return numbers.map((number, i) => this.#open(VALUE, number, read[i], `value ${number}`));
  }
}
