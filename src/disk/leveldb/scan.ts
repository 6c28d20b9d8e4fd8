// Scans of a key range, in parts whose status is known (iterators.ts).

import { asBuffer } from '../../bytes.js';
import type { KeyRange, StoreIterator } from '../../runtime/ports.js';
import { levelReadError } from '../os/unreadable-files.js';
import { type Bound, type LevelPair, SeekingIterator, SingleUseIterator } from './iterators.js';
import { type Db, withSnapshot } from './pinned.js';

/** Each read of a scan may be this many times as long as the one before. */
const READ_GROWTH = 4;

/** Copies the key, because the caller may reuse its memory. */
function boundOf(inclusive: Uint8Array | undefined, exclusive: Uint8Array | undefined): Bound | undefined {
  if (inclusive !== undefined) return { key: Buffer.from(inclusive), inclusive: true };
  return exclusive && { key: Buffer.from(exclusive), inclusive: false };
}

const KEYS_OF_RANGE = ['gte', 'gt', 'lte', 'lt', 'fence'] as const;

export function copyOf(range: KeyRange): KeyRange {
  const keys = KEYS_OF_RANGE.flatMap((name) => (range[name] === undefined ? [] : [[name, Buffer.from(range[name])]]));
  return { ...range, ...Object.fromEntries(keys) };
}

type Read = (from: Bound | undefined, count: number) => Promise<LevelPair[]>;

/** A scan of one range. It remembers its position, because its iterator does not. */
export class Scan implements StoreIterator {
  readonly #read: Read;
  /** 1 for a forward scan, -1 for a reverse scan. */
  readonly #direction: number;
  #start: Bound | undefined;
  readonly #end: Bound | undefined;
  /** Entries that may still be returned. 0 once the scan has ended. */
  #remaining: number;
  #readEntriesMax: number;

  constructor(
    read: Read,
    { gte, gt, lte, lt, reverse = false, limit = -1 }: KeyRange,
    firstEntriesMax = Number.POSITIVE_INFINITY,
  ) {
    const [lower, upper] = [boundOf(gte, gt), boundOf(lte, lt)];
    this.#read = read;
    this.#readEntriesMax = firstEntriesMax;
    this.#direction = reverse ? -1 : 1;
    this.#start = reverse ? upper : lower;
    this.#end = reverse ? lower : upper;
    this.#remaining = limit < 0 ? Number.POSITIVE_INFINITY : limit;
  }

  async nextMany(count: number): Promise<LevelPair[]> {
    if (this.#remaining === 0) return [];
    const entries = await this.#read(this.#start, Math.min(count, this.#remaining, this.#readEntriesMax));
    this.#readEntriesMax *= READ_GROWTH;
    const last = entries.at(-1);
    if (last === undefined || this.#isPastEnd(last[0])) {
      this.#remaining = 0;
      return entries.filter(([key]) => !this.#isPastEnd(key));
    }
    this.#start = { key: last[0], inclusive: false };
    this.#remaining = Math.max(0, this.#remaining - entries.length);
    return entries;
  }

  #isPastEnd(key: Uint8Array): boolean {
    if (this.#end === undefined) return false;
    const order = this.#direction * Buffer.compare(key, this.#end.key);
    return order > 0 || (order === 0 && !this.#end.inclusive);
  }

  async close(): Promise<void> {
    this.#remaining = 0;
  }
}

/** Scans the current state. Most scans need one read, which a second iterator at the same snapshot can continue. */
export function scanOf(db: Db, range: KeyRange): StoreIterator {
  const { reverse = false, keysOnly = false, limit } = range;
  const bounds: { gte?: Buffer; gt?: Buffer; lte?: Buffer; lt?: Buffer } = {};
  for (const name of ['gte', 'gt', 'lte', 'lt'] as const) {
    const key = range[name];
    if (key !== undefined) bounds[name] = asBuffer(key);
  }
  const fence = reverse ? (range.gte ?? range.gt) : (range.fence ?? range.lte ?? range.lt);
  const [first, rest] = withSnapshot(db, (snapshot) => [
    new SingleUseIterator(db, { snapshot, reverse, values: !keysOnly, ...bounds }),
    limit === 1 ? undefined : new SeekingIterator(db, { snapshot, reverse, values: !keysOnly }, fence),
  ]);
  let firstRead: Promise<LevelPair[]> | undefined;
  const read: Read = async (from, count) => {
    if (firstRead === undefined) {
      firstRead = first.use((iterator) => iterator.nextv(count));
      return firstRead;
    }
    // A scan that has failed must not seem to have ended.
    await firstRead;
    return first.hasEnded || rest === undefined ? [] : rest.read(from as Bound, count);
  };
  const scan = new Scan(read, range);
  return {
    nextMany: (count) => scan.nextMany(count).catch((error) => Promise.reject(levelReadError(db.location, error))),
    async close() {
      await firstRead?.catch(() => {});
      await first.close();
      await rest?.close();
    },
  };
}
