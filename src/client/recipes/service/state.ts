// A collection of a cell's state, as one call sees it: memory, overlaid with the writes of the attempt.

import { serviceErrors } from '../../../errors/service.js';
import { refuseOptions } from '../../base/arguments.js';
import { nameOf, prefixEnd } from '../../base/bytes.js';
import { readsOf } from '../../collection/attempt-reads.js';
import { type Codec, onErrorOf, valuesOf } from '../../collection/codec.js';
import { type Decoded, type InvalidValueError, unwrap } from '../../collection/decoded.js';
import { when } from '../../kv/txn.js';
import { internalsOf } from '../../stm/internals.js';
import { assume, writtenNames } from '../../stm/services/cached-reads.js';
import type { StmAttempt } from '../../stm/stm.js';
import type { Memory, Table } from './memory.js';

const STATE_VALUES_MAX = 10_000;
const STATE_MIB_MAX = 16;
/** The iterations of one call compare this many keys one by one, and beyond that each collection as a whole. */
const COMPARED_KEYS_MAX = 32;

const passedKeys = new WeakMap<StmAttempt, number>();

/**
 * A collection in the owner's memory. It sends no request. Each read returns a copy, so a change needs a `put`. Use it only
 * until the method returns.
 */
export class CellCollection<T, Input = T> {
  readonly #attempt: StmAttempt;
  readonly #memory: Memory;
  readonly #codec: Codec<T>;
  readonly #prefix: string;
  readonly #table: Table;

  // The unused parameter is part of the declarations of 0.5.0.
  /** @deprecated Not part of the public API. */
  constructor(attempt: StmAttempt, memory: Memory, codec: Codec<T>, _report?: unknown) {
    this.#attempt = attempt;
    this.#memory = memory;
    this.#codec = codec;
    this.#prefix = nameOf(Buffer.from(codec.prefix));
    this.#table = memory.table(this.#prefix);
  }

  #nameOf(id: string): string {
    return nameOf(Buffer.from(this.#codec.keyOf(id)));
  }

  #read(name: string): Uint8Array | undefined {
    return assume(this.#attempt, name, this.#table.get(name));
  }

  #decode(id: string, name: string, bytes: Uint8Array): Decoded<T> {
    readsOf(this.#attempt).set(name, bytes);
    return this.#codec.decodeNow(id, bytes);
  }

  /** Throws InvalidValueError if the stored value does not fit. */
  get(id: string): T | undefined {
    const name = this.#nameOf(id);
    const bytes = this.#read(name);
    return bytes && unwrap(this.#decode(id, name, bytes));
  }

  has(id: string): boolean {
    return this.#read(this.#nameOf(id)) !== undefined;
  }

  /** Throws InvalidValueError if the value does not fit, and RESOURCE_EXHAUSTED if it would enlarge a full cell. */
  put(id: string, value: Input): void {
    const name = this.#nameOf(id);
    const old = this.#read(name);
    const bytes = this.#codec.encodeNow(id, value, readsOf(this.#attempt).get(name));
    const memory = this.#memory;
    if (
      (memory.values >= STATE_VALUES_MAX && old === undefined) ||
      (memory.bytes >= STATE_MIB_MAX * 2 ** 20 && bytes.length > (old?.length ?? 0))
    )
      throw serviceErrors.cellTooLarge(memory.keys.cell, STATE_VALUES_MAX, STATE_MIB_MAX);
    this.#attempt.put(this.#codec.keyOf(id), bytes);
  }

  /** Returns whether the value existed. */
  delete(id: string): boolean {
    if (!this.has(id)) return false;
    this.#attempt.delete(this.#codec.keyOf(id));
    // The comparison of a whole collection sees only the keys that exist.
    this.#attempt.put(this.#codec.prefix, '', { keepLease: false });
    return true;
  }

  /** The number of values, including invalid ones. */
  get size(): number {
    return [...this.#all()].length;
  }

  /**
   * Iterates over pairs of an ID and its value, the oldest first. Those of one commit come in any order, and a value that one
   * call deletes and puts again keeps its place. Throws InvalidValueError when it reaches a value that does not fit, unless
   * `onError` takes the error.
   */
  entries(options?: { readonly onError?: (error: InvalidValueError) => void }): IterableIterator<[string, T]>;
  entries(...rest: unknown[]): IterableIterator<[string, T]> {
    return this.#codec.entries(this.#decoded(), onErrorOf(rest));
  }

  /** Like `entries`, without the IDs. */
  values(options?: { readonly onError?: (error: InvalidValueError) => void }): IterableIterator<T>;
  values(...rest: unknown[]): IterableIterator<T> {
    return valuesOf(this.#codec.entries(this.#decoded(), onErrorOf(rest)));
  }

  *#decoded(): Generator<[string, Decoded<T>]> {
    for (const [name, bytes] of this.#all()) {
      const id = this.#codec.idOf(Buffer.from(name, 'latin1'));
      yield [id, this.#decode(id, name, bytes)];
    }
  }

  *#all(): Generator<[string, Uint8Array]> {
    const attempt = this.#attempt;
    for (const [name, kv] of this.#table) {
      const passed = passedKeys.get(attempt) ?? 0;
      if (passed >= COMPARED_KEYS_MAX) this.#compareAll();
      const bytes = assume(attempt, name, kv, passed < COMPARED_KEYS_MAX);
      if (bytes === undefined) continue;
      passedKeys.set(attempt, passed + 1);
      yield [name, bytes];
    }
    this.#compareAll();
    for (const name of writtenNames(attempt)) {
      if (!name.startsWith(this.#prefix) || name === this.#prefix || this.#table.has(name)) continue;
      const bytes = assume(attempt, name, undefined);
      if (bytes !== undefined) yield [name, bytes];
    }
  }

  #compareAll(): void {
    const { prefix } = this.#codec;
    internalsOf(this.#attempt).reads.expect(prefix, () =>
      when.all(when.modRevision(prefix, '<', this.#memory.revision + 1), prefixEnd(prefix)),
    );
  }
}

refuseOptions(CellCollection.prototype, ['get', 'has', 'put', 'delete']);
