// Reads and writes the records of one key space in the shared LevelDB, and verifies their checksums.

import { asBuffer, encodeDoubles } from '../bytes.js';
import type { Holders } from '../runtime/holders.js';
import type { KeyRange, OrderedStore, StoreBatch, StoreIterator } from '../runtime/ports.js';
import { type KeySpace, PREFIX_BYTES } from './key-space.js';
import type { StateBatch, StateSnapshot } from './storage-types.js';

/** What readers need: the path for errors, and where to report them. */
export interface Source {
  readonly path: string;
  readonly readFailed: (error: unknown) => never;
}

/** The key of the applied position within a generation. Keys that start with 0xff are reserved for the store. */
export const APPLIED_KEY = Buffer.from([0xff, 0x01]);
/** Sorts after every name of a group, and directly before the applied position, which is never deleted. */
const FENCE = Buffer.from([0xff]);
const NO_VALUE = Buffer.alloc(0);

export interface Position {
  readonly index: number;
  readonly term: number;
}

export function encodePosition(at: Position): Buffer {
  return encodeDoubles([at.index, at.term]);
}

export function decodePosition(value: Uint8Array | undefined): Position {
  if (value === undefined) return { index: 0, term: 0 };
  const bytes = asBuffer(value);
  return { index: bytes.readDoubleLE(0), term: bytes.readDoubleLE(8) };
}

export function readRecord(
  source: Source,
  view: Pick<OrderedStore, 'getSync'>,
  space: KeySpace,
  name: Uint8Array,
): Uint8Array | undefined {
  try {
    const stored = view.getSync(space.temporaryKey(name));
    return stored && space.unseal(source.path, name, stored);
  } catch (error) {
    return source.readFailed(error);
  }
}

function withPrefix(prefix: Buffer, range: KeyRange): KeyRange {
  const key = (bytes: Uint8Array): Buffer => Buffer.concat([prefix, bytes]);
  const lower = range.gt !== undefined ? { gt: key(range.gt) } : { gte: key(range.gte ?? Buffer.alloc(0)) };
  const upper = range.lte !== undefined ? { lte: key(range.lte) } : { lt: key(range.lt ?? FENCE) };
  const limit = range.limit === undefined ? {} : { limit: range.limit };
  return {
    ...lower,
    ...upper,
    ...limit,
    reverse: range.reverse ?? false,
    keysOnly: range.keysOnly ?? false,
    fence: key(FENCE),
  };
}

export class PrefixBatch implements StateBatch {
  readonly inner: StoreBatch;
  readonly #space: KeySpace;

  constructor(inner: StoreBatch, space: KeySpace) {
    this.inner = inner;
    this.#space = space;
  }

  get length(): number {
    return this.inner.length;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#space.put(this.inner, key, value);
  }

  del(key: Uint8Array): void {
    this.#space.del(this.inner, key);
  }
}

export const prefixIterator = (
  source: Source,
  from: Pick<OrderedStore, 'iterate'>,
  space: KeySpace,
  range: KeyRange,
): StoreIterator => new PrefixIterator(source, from.iterate(withPrefix(space.prefix, range)), space, range.keysOnly);

class PrefixIterator implements StoreIterator {
  readonly #source: Source;
  readonly #inner: StoreIterator;
  readonly #space: KeySpace;
  readonly #keysOnly: boolean;

  constructor(source: Source, inner: StoreIterator, space: KeySpace, keysOnly = false) {
    this.#source = source;
    this.#inner = inner;
    this.#space = space;
    this.#keysOnly = keysOnly;
  }

  async nextMany(count: number): Promise<[Uint8Array, Uint8Array][]> {
    try {
      const entries = await this.#inner.nextMany(count);
      for (const entry of entries) {
        entry[0] = entry[0].subarray(PREFIX_BYTES);
        entry[1] = this.#keysOnly ? NO_VALUE : this.#space.unseal(this.#source.path, entry[0], entry[1]);
      }
      return entries;
    } catch (error) {
      return this.#source.readFailed(error);
    }
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

export function prefixSnapshot(
  source: Source,
  store: OrderedStore,
  space: KeySpace,
  views: Holders<object>,
): StateSnapshot {
  const inner = store.snapshot([space.key(APPLIED_KEY)], space.key(FENCE));
  const applied = decodePosition(readRecord(source, { getSync: (key) => inner.preloaded(key) }, space, APPLIED_KEY));
  views.add(inner);
  return {
    appliedIndex: applied.index,
    appliedTerm: applied.term,
    get: (key) =>
      inner
        .get(space.key(key))
        .then((stored) => stored && space.unseal(source.path, key, stored))
        .catch(source.readFailed),
    getLatest: (key) => readRecord(source, store, space, key),
    iterate: (range) => prefixIterator(source, inner, space, range),
    close: () => {
      views.release(inner);
      return inner.close();
    },
  };
}
