// The data that fills a cluster. Its values are random, so no disk can compress them.

import { randomBytes } from 'node:crypto';
import { KVService } from '../../../proto/gen/rpc.js';
import { KiB } from '../../../src/constants/units.js';
import type { Caller } from '../../support/harness/rpc.js';
import { retry } from '../retry.js';

const VALUE_BYTES = 512 * KiB;
const PAGE_KEYS = 8;

/** A key without a slash is hashed as a whole, so these keys spread over all partitions. */
const keyOf = (index: number): Buffer => Buffer.from(`data-${String(index).padStart(5, '0')}`);

export class DataSet {
  readonly #values: readonly Buffer[];

  constructor(bytes: number) {
    this.#values = Array.from({ length: Math.ceil(bytes / VALUE_BYTES) }, () => randomBytes(VALUE_BYTES));
  }

  /** No write is repeated, so a single refusal fails the test. */
  async write(callers: readonly Caller[]): Promise<void> {
    const remaining = this.#values.entries();
    const writeThrough = async (caller: Caller): Promise<void> => {
      for (const [index, value] of remaining) await caller.unary(KVService.put, { key: keyOf(index), value });
    };
    await Promise.all(callers.map(writeThrough));
  }

  /** Compares every byte. The members take turns to serve the pages. */
  async verify(callers: readonly Caller[]): Promise<void> {
    for (let first = 0; first < this.#values.length; first += PAGE_KEYS) {
      const caller = callers[(first / PAGE_KEYS) % callers.length] as Caller;
      const range = { key: keyOf(first), rangeEnd: keyOf(first + PAGE_KEYS) };
      const { kvs } = await retry(`reading from ${range.key}`, () => caller.unary(KVService.range, range));
      const expected = this.#values.slice(first, first + PAGE_KEYS);
      if (kvs.length !== expected.length) throw new Error(`the page from ${range.key} has ${kvs.length} keys`);
      const wrong = kvs.findIndex(({ key, value }, i) => !keyOf(first + i).equals(key) || !expected[i]?.equals(value));
      if (wrong >= 0) throw new Error(`${keyOf(first + wrong)} has changed`);
    }
  }
}
