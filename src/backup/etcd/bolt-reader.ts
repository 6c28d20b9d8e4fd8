// Reads the buckets of a bbolt database. Only the meta pages have checksums, so every offset is checked before use.

import { ConfigError, CorruptionError } from '../../errors.js';
import {
  BOLT_VERSION,
  type BoltPair,
  BUCKET_BYTES,
  BUCKET_FLAG,
  ELEMENT_BYTES,
  HEADER_BYTES,
  isBolt,
  MetaAt,
  metaChecksum,
  PageFlag,
} from './bolt-format.js';

export interface ReadableFile {
  /** Used in error messages. */
  readonly path: string;
  readonly size: number;
  /** Returns a new buffer, which is shorter than `bytes` only at the end of the file. */
  read(position: number, bytes: number): Promise<Buffer>;
}

const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 64 * 1024;
/** A page with its overflow pages. A leaf holds only a few large values, and etcd's are 1.5 MiB by default. */
const NODE_BYTES_MAX = 256 * 1024 * 1024;
const DEPTH_MAX = 64;
/** The children of a branch page are read in groups, with one request if they lie within READ_BYTES_MAX. */
const GROUP_PAGES = 32;
const READ_BYTES_MAX = 512 * 1024;
const REMEDY = 'Copy the file again from where it was saved, or use another snapshot.';

export const damaged = (file: ReadableFile, offset: number, what: string): CorruptionError =>
  new CorruptionError(file.path, offset, what, REMEDY);

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly pages: number;
  readonly transaction: bigint;
}

/** The state of one pass over a tree. */
interface Walk {
  readonly hasBuckets: boolean;
  /** Pages that may still be read. It bounds the time if branches share children. */
  pagesLeft: number;
  lastKey: Buffer | undefined;
}

const u64 = (bytes: Buffer, at: number): number => bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;

async function metaAt(file: ReadableFile, position: number): Promise<Meta | undefined> {
  const page = await file.read(position, MetaAt.end);
  if (page.length < MetaAt.end || !isBolt(page)) return undefined;
  if (page.readBigUInt64LE(MetaAt.checksum) !== metaChecksum(page)) return undefined;
  const version = page.readUInt32LE(MetaAt.version);
  if (version !== BOLT_VERSION) {
    throw new ConfigError(`${file.path} has bbolt format ${version}, this version reads ${BOLT_VERSION}`);
  }
  const pageBytes = page.readUInt32LE(MetaAt.pageBytes);
  if (pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) return undefined;
  const transaction = page.readBigUInt64LE(MetaAt.transaction);
  return { pageBytes, root: u64(page, MetaAt.root), pages: u64(page, MetaAt.pages), transaction };
}

/**
 * Returns the newer of the two meta pages. bbolt falls back to the older one if the newer is damaged. That would
 * silently lose a transaction of a copied file, so both must be valid.
 */
async function newestMeta(file: ReadableFile): Promise<Meta> {
  const first = await metaAt(file, 0);
  const second = first && (await metaAt(file, first.pageBytes));
  if (first === undefined || second?.pageBytes !== first.pageBytes) {
    throw damaged(file, first?.pageBytes ?? 0, 'a meta page is damaged or missing');
  }
  const meta = second.transaction > first.transaction ? second : first;
  if (meta.pages * meta.pageBytes > file.size) throw damaged(file, file.size, 'the file is truncated');
  return meta;
}

/** Holds one group of pages per level of a tree in memory. Methods throw CorruptionError. */
export class BoltReader {
  readonly #file: ReadableFile;
  readonly #meta: Meta;
  /** Bucket values by name (latin1), in key order. */
  readonly #buckets = new Map<string, Buffer>();

  private constructor(file: ReadableFile, meta: Meta) {
    this.#file = file;
    this.#meta = meta;
  }

  static async open(file: ReadableFile): Promise<BoltReader> {
    const reader = new BoltReader(file, await newestMeta(file));
    for await (const entries of reader.#tree(reader.#meta.root, reader.#newWalk(true), 0)) {
      for (const [name, value] of entries) reader.#buckets.set(name.toString('latin1'), value);
    }
    return reader;
  }

  /** The size of the database, including free pages. */
  get size(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  get bucketNames(): readonly string[] {
    return [...this.#buckets.keys()];
  }

  /** Yields the entries of a bucket in key order, one leaf at a time. A missing bucket is empty. */
  async *leaves(name: string): AsyncGenerator<readonly BoltPair[], void, void> {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined) return;
    if (bucket.length < BUCKET_BYTES) throw damaged(this.#file, -1, 'a bucket header is truncated');
    const root = u64(bucket, 0);
    if (root === 0) yield this.#leaf(bucket.subarray(BUCKET_BYTES), -1, this.#newWalk(false));
    else yield* this.#tree(root, this.#newWalk(false), 0);
  }

  /** Reads a small bucket whole. */
  async entries(name: string): Promise<BoltPair[]> {
    const all: BoltPair[] = [];
    for await (const entries of this.leaves(name)) for (const entry of entries) all.push(entry);
    return all;
  }

  #newWalk(hasBuckets: boolean): Walk {
    return { hasBuckets, pagesLeft: this.#meta.pages, lastKey: undefined };
  }

  /** `first` is the page without its overflow pages, if it has been read already. */
  async *#tree(id: number, walk: Walk, depth: number, first?: Buffer): AsyncGenerator<readonly BoltPair[], void, void> {
    const offset = id * this.#meta.pageBytes;
    if (depth > DEPTH_MAX) throw damaged(this.#file, offset, 'the branch pages form a cycle');
    const page = await this.#withOverflow(id, first ?? ((await this.#pages([id]))[0] as Buffer), walk);
    if (page.readUInt16LE(8) !== PageFlag.branch) {
      yield this.#leaf(page, offset, walk);
      return;
    }
    const count = this.#count(page, offset);
    if (count === 0) throw damaged(this.#file, offset, 'a branch page is empty');
    const children = Array.from({ length: count }, (_, i) => u64(page, HEADER_BYTES + i * ELEMENT_BYTES + 8));
    for (let at = 0; at < count; at += GROUP_PAGES) {
      const group = children.slice(at, at + GROUP_PAGES);
      const pages = await this.#pages(group);
      for (const [i, child] of group.entries()) yield* this.#tree(child, walk, depth + 1, pages[i]);
    }
  }

  async #pages(ids: readonly number[]): Promise<Buffer[]> {
    const { pageBytes, pages } = this.#meta;
    const outside = ids.find((id) => id < 2 || id >= pages);
    if (outside !== undefined) throw damaged(this.#file, -1, `page ${outside} is outside the database`);
    const lowest = Math.min(...ids);
    const bytes = (Math.max(...ids) + 1 - lowest) * pageBytes;
    if (bytes > READ_BYTES_MAX) return Promise.all(ids.map((id) => this.#read(id * pageBytes, pageBytes)));
    const all = await this.#read(lowest * pageBytes, bytes);
    return ids.map((id) => all.subarray((id - lowest) * pageBytes, (id + 1 - lowest) * pageBytes));
  }

  async #withOverflow(id: number, first: Buffer, walk: Walk): Promise<Buffer> {
    const { pageBytes, pages } = this.#meta;
    const offset = id * pageBytes;
    const span = 1 + first.readUInt32LE(12);
    if (u64(first, 0) !== id || id + span > pages || span * pageBytes > NODE_BYTES_MAX) {
      throw damaged(this.#file, offset, `the header of page ${id} is damaged`);
    }
    walk.pagesLeft -= span;
    if (walk.pagesLeft < 0) throw damaged(this.#file, offset, 'a page is referenced more than once');
    return span === 1 ? first : this.#read(offset, span * pageBytes);
  }

  async #read(offset: number, bytes: number): Promise<Buffer> {
    const data = await this.#file.read(offset, bytes);
    if (data.length < bytes) throw damaged(this.#file, offset, 'the file is truncated');
    return data;
  }

  #count(page: Buffer, offset: number): number {
    const count = page.readUInt16LE(10);
    if (HEADER_BYTES + count * ELEMENT_BYTES <= page.length) return count;
    throw damaged(this.#file, offset, 'a page has more elements than fit in it');
  }

  #leaf(page: Buffer, offset: number, walk: Walk): BoltPair[] {
    const fail = (what: string): CorruptionError => damaged(this.#file, offset, what);
    if (page.length < HEADER_BYTES || page.readUInt16LE(8) !== PageFlag.leaf) throw fail('a leaf page was expected');
    const count = this.#count(page, offset);
    const entries: BoltPair[] = [];
    // bbolt stores the data in element order, so entries cannot overlap and add up to more than the page.
    let end = HEADER_BYTES + count * ELEMENT_BYTES;
    for (let i = 0; i < count; i++) {
      const at = HEADER_BYTES + i * ELEMENT_BYTES;
      const keyAt = at + page.readUInt32LE(at + 4);
      const valueAt = keyAt + page.readUInt32LE(at + 8);
      if (keyAt < end || valueAt === keyAt) throw fail('a key is empty or overlaps other data in its page');
      end = valueAt + page.readUInt32LE(at + 12);
      if (end > page.length) throw fail('an entry extends beyond its page');
      if (page.readUInt32LE(at) !== (walk.hasBuckets ? BUCKET_FLAG : 0)) throw fail('an entry has unexpected flags');
      const key = page.subarray(keyAt, valueAt);
      if (walk.lastKey !== undefined && walk.lastKey.compare(key) >= 0) throw fail('the keys are out of order');
      walk.lastKey = key;
      entries.push([key, page.subarray(valueAt, end)]);
    }
    return entries;
  }
}
