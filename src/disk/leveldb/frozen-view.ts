// A point-in-time view of a LevelDB that consists of two iterators, one for each direction. See pinned.ts for why it is
// not a LevelDB snapshot. No iterator can be added later, so all scans of the view share these two.

import type { AbstractSnapshot } from 'abstract-level';
import { asBuffer } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { explainRead } from '../../runtime/io-errors.js';
import type { KeyRange, StoreIterator, StoreSnapshot } from '../../runtime/ports.js';
import { type Db, READ_AHEAD_BYTES, withSnapshot } from './pinned.js';
import { checkedScan, type ReadCheck } from './read-check.js';

type Entry = [key: Uint8Array, value: Uint8Array];

/** One end of a range. */
interface Bound {
  readonly key: Uint8Array;
  readonly inclusive: boolean;
}

/**
 * A shared iterator has no bounds, so it reads past the end of a range. To keep that waste in proportion, a scan starts
 * with this many entries, and multiplies the number by `READ_GROWTH` with every read.
 */
const FIRST_READ_ENTRIES = 8;
const READ_GROWTH = 4;

/** An unbounded iterator that serves one read at a time, and seeks whenever the scan changes. */
class SharedIterator {
  readonly #iterator: ReturnType<Db['iterator']>;
  /** The scan that the iterator is positioned for. */
  #positionedFor: object | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(db: Db, snapshot: AbstractSnapshot, reverse: boolean) {
    const options = { snapshot, reverse, highWaterMarkBytes: READ_AHEAD_BYTES };
    this.#iterator = db.iterator(options) as ReturnType<Db['iterator']>;
  }

  /** Continues the last read if `scan` made it. Otherwise starts at `from`. Returns no entries only at the end. */
  read(scan: object, from: Bound, count: number): Promise<Entry[]> {
    const read = this.#queue.then(async () => {
      if (this.#positionedFor !== scan) this.#iterator.seek(asBuffer(from.key));
      this.#positionedFor = undefined;
      let entries = (await this.#iterator.nextv(count)) as Entry[];
      // A seek is inclusive. The key is skipped in this turn: scans that alternate would otherwise never get past it.
      if (!from.inclusive && entries[0] !== undefined && Buffer.compare(entries[0][0], from.key) === 0) {
        entries = entries.length > 1 ? entries.slice(1) : ((await this.#iterator.nextv(count)) as Entry[]);
      }
      this.#positionedFor = scan;
      return entries;
    });
    this.#queue = read.catch(() => {});
    return read;
  }

  async close(): Promise<void> {
    await this.#queue;
    await this.#iterator.close();
  }
}

function boundOf(inclusive: Uint8Array | undefined, exclusive: Uint8Array | undefined): Bound | undefined {
  if (inclusive !== undefined) return { key: inclusive, inclusive: true };
  return exclusive && { key: exclusive, inclusive: false };
}

type Read = (scan: object, from: Bound | undefined, count: number) => Promise<Entry[]>;

/** A scan of one range. It remembers its position, because other scans move the shared iterator. */
class Scan implements StoreIterator {
  readonly #read: Read;
  /** 1 for a forward scan, -1 for a reverse scan. */
  readonly #direction: number;
  #start: Bound | undefined;
  readonly #end: Bound | undefined;
  /** Entries that may still be returned. 0 once the scan has ended. */
  #remaining: number;
  #readEntriesMax = FIRST_READ_ENTRIES;

  constructor(read: Read, { gte, gt, lte, lt, reverse = false, limit = -1 }: KeyRange) {
    const [lower, upper] = [boundOf(gte, gt), boundOf(lte, lt)];
    this.#read = read;
    this.#direction = reverse ? -1 : 1;
    this.#start = reverse ? upper : lower;
    this.#end = reverse ? lower : upper;
    this.#remaining = limit < 0 ? Number.POSITIVE_INFINITY : limit;
  }

  async nextMany(count: number): Promise<Entry[]> {
    if (this.#remaining === 0) return [];
    const entries = await this.#read(this, this.#start, Math.min(count, this.#remaining, this.#readEntriesMax));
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

export class FrozenView implements StoreSnapshot {
  readonly #path: string;
  readonly #check: ReadCheck | undefined;
  readonly #forward: SharedIterator;
  readonly #reverse: SharedIterator;
  readonly #preloaded: readonly (readonly [key: Uint8Array, value: Uint8Array | undefined])[];

  constructor(path: string, db: Db, preload: readonly Uint8Array[], check?: ReadCheck) {
    this.#path = path;
    this.#check = check;
    const get = (key: Buffer, snapshot: AbstractSnapshot): Buffer | undefined => {
      const value = db.getSync(key, { snapshot } as never) as Buffer | undefined;
      check?.key(key);
      return value;
    };
    try {
      [this.#preloaded, this.#forward, this.#reverse] = withSnapshot(db, (snapshot) => [
        preload.map((key) => [key, get(asBuffer(key), snapshot)] as const),
        new SharedIterator(db, snapshot, false),
        new SharedIterator(db, snapshot, true),
      ]);
    } catch (error) {
      throw explainRead(path, error);
    }
  }

  preloaded(key: Uint8Array): Uint8Array | undefined {
    const found = this.#preloaded.find(([other]) => Buffer.compare(key, other) === 0);
    invariant(found !== undefined, 'the key was not preloaded');
    return found[1];
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const [entry] = await this.iterate({ gte: key, lte: key }).nextMany(1);
    return entry?.[1];
  }

  iterate(range: KeyRange): StoreIterator {
    const shared = range.reverse === true ? this.#reverse : this.#forward;
    const unchecked = new Scan(async (scan, from, count) => {
      try {
        const first = from ?? {
          key: range.reverse === true ? await this.#keyAfterAll() : Buffer.alloc(0),
          inclusive: true,
        };
        return await shared.read(scan, first, count);
      } catch (error) {
        throw explainRead(this.#path, error);
      }
    }, range);
    return checkedScan(unchecked, range, this.#check);
  }

  /** The binding cannot seek to the end, only to a key. */
  async #keyAfterAll(): Promise<Uint8Array> {
    for (let key = Buffer.of(0xff); ; ) {
      const [entry] = await this.#forward.read({}, { key, inclusive: true }, 1);
      if (entry === undefined) return key;
      key = Buffer.alloc(entry[0].length + 1, 0xff);
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#forward.close(), this.#reverse.close()]);
  }
}
