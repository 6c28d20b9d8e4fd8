// A point-in-time view of a LevelDB that consists of two iterators, one for each direction. See pinned.ts for why it is
// not a LevelDB snapshot. No iterator can be added later, so all scans of the view share these two.

import type { AbstractSnapshot } from 'abstract-level';
import { asBuffer } from '../../bytes.js';
import { invariant } from '../../errors.js';
import type { KeyRange, StoreIterator, StoreSnapshot } from '../../runtime/ports.js';
import { levelReadError } from '../os/unreadable-files.js';
import { SeekingIterator } from './iterators.js';
import { type Db, withSnapshot } from './pinned.js';
import { checkedScan, type ReadCheck } from './read-check.js';
import { Scan } from './scan.js';

/** The iterators read past the end of a range. To keep that waste in proportion, a scan starts with this many entries. */
const FIRST_READ_ENTRIES = 8;

export class FrozenView implements StoreSnapshot {
  readonly #path: string;
  readonly #check: ReadCheck | undefined;
  readonly #forward: SeekingIterator;
  readonly #reverse: SeekingIterator;
  readonly #preloaded: readonly (readonly [key: Uint8Array, value: Uint8Array | undefined])[];

  constructor(path: string, db: Db, preload: readonly Uint8Array[], check?: ReadCheck, fence?: Uint8Array) {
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
        new SeekingIterator(db, { snapshot }, fence),
        new SeekingIterator(db, { snapshot, reverse: true }),
      ]);
    } catch (error) {
      throw levelReadError(path, error);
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
    const unchecked = new Scan(
      async (from, count) => {
        try {
          const first = from ?? {
            key: range.reverse === true ? await this.#keyAfterAll() : Buffer.alloc(0),
            inclusive: true,
          };
          if (range.reverse === true) return await this.#reverse.readWith(this.#forward, first, count);
          return await this.#forward.read(first, count);
        } catch (error) {
          throw levelReadError(this.#path, error);
        }
      },
      range,
      FIRST_READ_ENTRIES,
    );
    return checkedScan(unchecked, range, this.#check);
  }

  /** The binding cannot seek to the end, only to a key. */
  async #keyAfterAll(): Promise<Uint8Array> {
    for (let key = Buffer.of(0xff); ; ) {
      const [entry] = await this.#forward.read({ key, inclusive: true }, 1);
      if (entry === undefined) return key;
      key = Buffer.alloc(entry[0].length + 1, 0xff);
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#forward.close(), this.#reverse.close()]);
  }
}
