// Helpers for reading records and versions in batches.

import { limits } from '../../limits.js';
import type { KeyRange, StoreIterator } from '../../runtime/ports.js';
import type { StateSnapshot } from '../../storage/storage-types.js';

export type View = Pick<StateSnapshot, 'iterate'>;

export type Entry = readonly [key: Uint8Array, value: Uint8Array];

/** Approximate bytes of values in a batch that is merged from several scans. Other work can run between batches. */
export const BATCH_BYTES = 256 * 1024;

/** Yields all entries of an iterator in batches, then closes it. */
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

/** A cursor that steps through batched entries one at a time. */
export class Feed<T> {
  readonly #batches: AsyncGenerator<readonly T[]>;
  #batch: readonly T[] = [];
  #at = 0;
  #isDone = false;

  constructor(batches: AsyncGenerator<readonly T[]>) {
    this.#batches = batches;
  }

  /** The next entry, without consuming it. Undefined at the end, or if `more` must be awaited first. */
  get next(): T | undefined {
    return this.#batch[this.#at];
  }

  skip(): void {
    this.#at++;
  }

  get isEmpty(): boolean {
    return !this.#isDone && this.#at === this.#batch.length;
  }

  async more(): Promise<void> {
    while (this.isEmpty) {
      const { value, done } = await this.#batches.next();
      this.#batch = value ?? [];
      this.#at = 0;
      this.#isDone = done === true;
    }
  }

  async close(): Promise<void> {
    await this.#batches.return(undefined);
  }
}

/** The first record that a scan of the range would return. */
export async function firstOf(view: View, range: KeyRange): Promise<Entry | undefined> {
  const iterator = view.iterate({ ...range, limit: 1 });
  try {
    return (await iterator.nextMany(1))[0];
  } finally {
    await iterator.close();
  }
}
