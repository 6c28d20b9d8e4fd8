// A collection of a cell's state, as one call sees it: memory, overlaid with the writes of the attempt.

import { types } from 'node:util';
import { serviceErrors } from '../../../errors/service.js';
import { refuseOptions } from '../../arguments.js';
import { nameOf, prefixEnd } from '../../bytes.js';
import { type Codec, type Decoded, unwrap } from '../../collection/codec.js';
import type { StmAttempt } from '../../stm.js';
import { when } from '../../txn.js';
import type { Memory, Table } from './memory.js';

const STATE_VALUES_MAX = 10_000;
const STATE_MIB_MAX = 16;
/** The iterations of one call compare this many keys one by one, and beyond that each collection as a whole. */
const COMPARED_KEYS_MAX = 32;

const passedKeys = new WeakMap<StmAttempt, number>();

function now<T>(decoded: Decoded<T> | Promise<Decoded<T>>): Decoded<T> {
  if (types.isPromise(decoded)) throw new TypeError('the schemas of a service\'s "state" must validate synchronously');
  return decoded;
}

/**
 * A collection in the owner's memory. It sends no request. Each read returns a copy, so a change needs a `put`. Use it only
 * until the method returns.
 */
export class CellCollection<T, Input = T> {
  readonly #attempt: StmAttempt;
  readonly #memory: Memory;
  readonly #codec: Codec<T>;
  readonly #report: (error: unknown) => void;
  readonly #prefix: string;
  readonly #table: Table;

  /** @deprecated Not part of the public API. */
  constructor(attempt: StmAttempt, memory: Memory, codec: Codec<T>, report: (error: unknown) => void) {
    this.#attempt = attempt;
    this.#memory = memory;
    this.#codec = codec;
    this.#report = report;
    this.#prefix = nameOf(Buffer.from(codec.prefix));
    this.#table = memory.table(this.#prefix);
  }

  #read(id: string): Uint8Array | undefined {
    const name = nameOf(Buffer.from(this.#codec.keyOf(id)));
    return this.#attempt.assume(name, this.#table.get(name));
  }

  /** Throws InvalidValueError if the stored value does not fit. */
  get(id: string): T | undefined {
    const bytes = this.#read(id);
    return bytes && unwrap(now(this.#codec.decode(id, bytes)));
  }

  has(id: string): boolean {
    return this.#read(id) !== undefined;
  }

  /** Throws InvalidValueError if the value does not fit, and RESOURCE_EXHAUSTED if it would enlarge a full cell. */
  put(id: string, value: Input): void {
    const old = this.#read(id);
    const { bytes, decoded } = this.#codec.encode(id, value);
    unwrap(now(decoded));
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
   * call deletes and puts again keeps its place. It skips invalid values, and reports them to the worker's `onError`.
   */
  *entries(): IterableIterator<[string, T]> {
    for (const [name, bytes] of this.#all()) {
      const id = this.#codec.idOf(Buffer.from(name, 'latin1'));
      const { value, error } = now(this.#codec.decode(id, bytes));
      if (error === undefined) yield [id, value];
      else this.#report(error);
    }
  }

  /** Like `entries`, without the IDs. */
  *values(): IterableIterator<T> {
    for (const [, value] of this.entries()) yield value;
  }

  *#all(): Generator<[string, Uint8Array]> {
    const attempt = this.#attempt;
    for (const [name, kv] of this.#table) {
      const passed = passedKeys.get(attempt) ?? 0;
      if (passed >= COMPARED_KEYS_MAX) this.#compareAll();
      const bytes = attempt.assume(name, kv, passed < COMPARED_KEYS_MAX);
      if (bytes === undefined) continue;
      passedKeys.set(attempt, passed + 1);
      yield [name, bytes];
    }
    this.#compareAll();
    for (const name of attempt.written) {
      if (!name.startsWith(this.#prefix) || name === this.#prefix || this.#table.has(name)) continue;
      const bytes = attempt.assume(name, undefined);
      if (bytes !== undefined) yield [name, bytes];
    }
  }

  #compareAll(): void {
    const { prefix } = this.#codec;
    this.#attempt.expect(prefix, () =>
      when.all(when.modRevision(prefix, '<', this.#memory.revision + 1), prefixEnd(prefix)),
    );
  }
}

refuseOptions(CellCollection.prototype, ['get', 'has', 'put', 'delete', 'entries', 'values']);
