// Records and versions that are read part by part.

import { limits } from '../../limits.js';
import type { KeyRange, StoreIterator } from '../../runtime/ports.js';
import type { StateSnapshot } from '../../storage/types.js';

export type View = Pick<StateSnapshot, 'getSync' | 'iterate'>;

export type Entry = readonly [key: Uint8Array, value: Uint8Array];

/** All that an iterator has, which is closed behind it. */
export async function* batches(
  iterator: StoreIterator,
  countMax: number = limits.rangeBatchKeys,
): AsyncGenerator<Entry[]> {
  try {
    for (;;) {
      const entries = await iterator.nextMany(countMax);
      if (entries.length === 0) return;
      yield entries;
    }
  } finally {
    await iterator.close();
  }
}

/** Entries that come in batches, one by one. */
export class Feed<T> {
  readonly #batches: AsyncGenerator<readonly T[]>;
  #batch: readonly T[] = [];
  #at = 0;
  #isOver = false;

  constructor(batches: AsyncGenerator<readonly T[]>) {
    this.#batches = batches;
  }

  /** The next one; undefined: `more` has to be awaited first, or there is none. */
  get next(): T | undefined {
    return this.#batch[this.#at];
  }

  skip(): void {
    this.#at++;
  }

  get isEmpty(): boolean {
    return !this.#isOver && this.#at === this.#batch.length;
  }

  async more(): Promise<void> {
    while (this.isEmpty) {
      const { value, done } = await this.#batches.next();
      this.#batch = value ?? [];
      this.#at = 0;
      this.#isOver = done === true;
    }
  }

  async close(): Promise<void> {
    await this.#batches.return(undefined);
  }
}

/** The record with which a scan of the range would begin. */
export async function firstOf(view: View, range: KeyRange): Promise<Entry | undefined> {
  const iterator = view.iterate({ ...range, limit: 1 });
  try {
    return (await iterator.nextMany(1))[0];
  } finally {
    await iterator.close();
  }
}
