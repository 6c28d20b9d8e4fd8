// Builds a bbolt database bottom-up from sorted entries. It holds about one page per level of a tree in memory.

import { invariant } from '../../errors.js';
import {
  BOLT_MAGIC,
  BOLT_VERSION,
  BUCKET_BYTES,
  BUCKET_FLAG,
  ELEMENT_BYTES,
  HEADER_BYTES,
  MetaAt,
  metaChecksum,
  PageFlag,
} from './bolt-format.js';

const PAGE_BYTES = 4096;
/** No freelist is stored, as with etcd's own databases. */
const NO_FREELIST = 0xffffffffffffffffn;
/** bbolt panics when it rebalances the only child of a branch page. */
const ELEMENTS_MIN = 2;

/** On a branch page, the value is the number of the child page. */
type Element = readonly [key: Uint8Array, value: Uint8Array | number];

const bytesOf = ([key, value]: Element): number =>
  ELEMENT_BYTES + key.length + (typeof value === 'number' ? 0 : value.length);

function newPage(id: number, flags: number, count: number, bytes: number): Buffer {
  const span = Math.ceil(bytes / PAGE_BYTES);
  const page = Buffer.alloc(span * PAGE_BYTES);
  page.writeUIntLE(id, 0, 6);
  page.writeUInt16LE(flags, 8);
  page.writeUInt16LE(count, 10);
  page.writeUInt32LE(span - 1, 12);
  return page;
}

/** The first bytes of every database that this writer makes. */
export const BOLT_START: Buffer = newPage(0, PageFlag.meta, 0, PAGE_BYTES).subarray(0, HEADER_BYTES);

function encodePage(id: number, elements: readonly Element[], isLeaf: boolean, leafFlags: number): Buffer {
  const bytes = elements.reduce((sum, element) => sum + bytesOf(element), HEADER_BYTES);
  const page = newPage(id, isLeaf ? PageFlag.leaf : PageFlag.branch, elements.length, bytes);
  let at = HEADER_BYTES;
  let dataAt = at + elements.length * ELEMENT_BYTES;
  for (const [key, value] of elements) {
    page.set(key, dataAt);
    if (typeof value === 'number') {
      page.writeUInt32LE(dataAt - at, at);
      page.writeUInt32LE(key.length, at + 4);
      page.writeUIntLE(value, at + 8, 6);
    } else {
      page.writeUInt32LE(leafFlags, at);
      page.writeUInt32LE(dataAt - at, at + 4);
      page.writeUInt32LE(key.length, at + 8);
      page.writeUInt32LE(value.length, at + 12);
      page.set(value, dataAt + key.length);
      dataAt += value.length;
    }
    dataAt += key.length;
    at += ELEMENT_BYTES;
  }
  return page;
}

interface Level {
  /** Invariant: once a page of this level has been written, at least ELEMENTS_MIN elements are pending. */
  readonly pending: Element[];
  bytes: number;
}

class Tree {
  readonly #write: (elements: readonly Element[], isLeaf: boolean) => number;
  /** The leaves first. */
  readonly #levels: Level[] = [{ pending: [], bytes: HEADER_BYTES }];
  #lastKey: Uint8Array | undefined;

  /** `write` stores a page and returns its number. */
  constructor(write: (elements: readonly Element[], isLeaf: boolean) => number) {
    this.#write = write;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    invariant(this.#lastKey === undefined || Buffer.compare(this.#lastKey, key) < 0, 'bbolt keys are out of order');
    this.#lastKey = key;
    this.#add(0, [key, value]);
  }

  #add(depth: number, element: Element): void {
    const level = this.#levels[depth] ?? { pending: [], bytes: HEADER_BYTES };
    this.#levels[depth] = level;
    const { pending } = level;
    pending.push(element);
    level.bytes += bytesOf(element);
    // Write all but the last two elements, if the first of those two does not fit on the page.
    if (pending.length < 2 * ELEMENTS_MIN || level.bytes - bytesOf(element) <= PAGE_BYTES) return;
    const full = pending.splice(0, pending.length - ELEMENTS_MIN);
    level.bytes = pending.reduce((sum, kept) => sum + bytesOf(kept), HEADER_BYTES);
    this.#addPage(depth, full);
  }

  #addPage(depth: number, elements: readonly Element[]): void {
    this.#add(depth + 1, [(elements[0] as Element)[0], this.#write(elements, depth === 0)]);
  }

  /** Returns the root page. */
  finish(): number {
    for (let depth = 0; ; depth++) {
      const { pending } = this.#levels[depth] as Level;
      if (depth === this.#levels.length - 1) return this.#write(pending, depth === 0);
      this.#addPage(depth, pending);
    }
  }
}

/** The database is the two meta pages that `finish` returns, followed by everything that `take` returns. */
export class BoltWriter {
  readonly #buckets = new Map<string, Tree>();
  #pages: Buffer[] = [];
  #nextPage = 2;
  /** The size of what `take` would return. */
  pendingBytes = 0;

  constructor(bucketNames: readonly string[]) {
    for (const name of [...bucketNames].sort()) this.#buckets.set(name, this.#newTree(0));
  }

  /** The keys of each bucket must be put in ascending order. */
  put(bucket: string, key: Uint8Array, value: Uint8Array): void {
    const tree = this.#buckets.get(bucket);
    invariant(tree !== undefined, 'the bbolt bucket was not declared');
    tree.put(key, value);
  }

  /** Returns the pages that have been completed since the last call. */
  take(): Buffer {
    const pages = Buffer.concat(this.#pages);
    this.#pages = [];
    this.pendingBytes = 0;
    return pages;
  }

  /** Completes the remaining pages, and returns the meta pages. */
  finish(): Buffer {
    const buckets = this.#newTree(BUCKET_FLAG);
    for (const [name, tree] of this.#buckets) {
      const bucket = Buffer.alloc(BUCKET_BYTES);
      bucket.writeUIntLE(tree.finish(), 0, 6);
      buckets.put(Buffer.from(name, 'latin1'), bucket);
    }
    const root = buckets.finish();
    return Buffer.concat([this.#meta(0, root), this.#meta(1, root)]);
  }

  #newTree(leafFlags: number): Tree {
    return new Tree((elements, isLeaf) => {
      const id = this.#nextPage;
      const page = encodePage(id, elements, isLeaf, leafFlags);
      this.#pages.push(page);
      this.pendingBytes += page.length;
      this.#nextPage += page.length / PAGE_BYTES;
      return id;
    });
  }

  #meta(id: number, root: number): Buffer {
    const page = newPage(id, PageFlag.meta, 0, PAGE_BYTES);
    page.writeUInt32LE(BOLT_MAGIC, MetaAt.magic);
    page.writeUInt32LE(BOLT_VERSION, MetaAt.version);
    page.writeUInt32LE(PAGE_BYTES, MetaAt.pageBytes);
    page.writeUIntLE(root, MetaAt.root, 6);
    page.writeBigUInt64LE(NO_FREELIST, MetaAt.freelist);
    page.writeUIntLE(this.#nextPage, MetaAt.pages, 6);
    // bbolt stores transaction N in meta page N modulo 2.
    page.writeUInt32LE(2 - id, MetaAt.transaction);
    page.writeBigUInt64LE(metaChecksum(page), MetaAt.checksum);
    return page;
  }
}
