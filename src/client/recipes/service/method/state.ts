// A collection of a cell's state, as one call sees it: memory, overlaid with the writes of the attempt.

import { serviceErrors } from '../../../../errors/service.js';
import { refuseOptions, trailingOptions } from '../../../base/arguments.js';
import { keyOfName, nameOfText, prefixEnd, textOfName } from '../../../base/bytes.js';
import { PendingPuts } from '../../../collection/attempt-puts.js';
import { type Codec, onErrorOf, type ReplaceOptions, replaceOptions, valuesOf } from '../../../collection/codec.js';
import { type Decoded, type InvalidValueError, unwrap } from '../../../collection/decoded.js';
import { when } from '../../../kv/txn.js';
import { type AttemptInternals, internalsOf } from '../../../stm/internals.js';
import type { StmAttempt } from '../../../stm/stm.js';
import type { Memory, Table } from '../reads/memory.js';
import { notDeletedSince } from '../stored/deletion.js';
import { assume, assumeJson, writtenNames } from './cached-reads.js';
import type { StateUse } from './state-use.js';

const STATE_VALUES_MAX = 10_000;
const STATE_MIB_MAX = 16;
/**
 * A call's commit compares so many of the keys that it has looked up or iterated over one by one, and beyond that each
 * collection as a whole. Single comparisons are cheaper in a large collection, and do not conflict with writes of other keys.
 */
const COMPARED_LOOKUPS_MAX = 64;
const COMPARED_PASSES_MAX = 32;

/**
 * A collection in the owner's memory. It sends no request. Each read returns a copy, so a change needs a `put`. Use it only
 * until the method returns.
 */
export class CellCollection<T, Input = T> {
  readonly #attempt: StmAttempt;
  readonly #internals: AttemptInternals;
  readonly #memory: Memory;
  readonly #codec: Codec<T>;
  readonly #prefix: string;
  readonly #table: Table;
  readonly #use: StateUse;

  /** @internal */
  constructor(attempt: StmAttempt, memory: Memory, codec: Codec<T>, use: StateUse) {
    this.#attempt = attempt;
    this.#internals = internalsOf(attempt);
    this.#memory = memory;
    this.#codec = codec;
    this.#prefix = nameOfText(codec.prefix);
    this.#table = memory.table(this.#prefix);
    this.#use = use;
  }

  #nameOf(id: string): string {
    return nameOfText(this.#codec.keyOf(id));
  }

  #read(name: string): Uint8Array | undefined {
    return assume(this.#internals, name, this.#table.get(name), this.#lookUp(name));
  }

  #readJson(name: string): string | Uint8Array | undefined {
    return assumeJson(this.#internals, name, this.#table.get(name), this.#lookUp(name));
  }

  /** Returns whether the commit compares the key singly. */
  #lookUp(name: string): boolean {
    const { reads, writes } = this.#internals;
    const isNew = !reads.has(name) && writes.visible(name) === undefined;
    const isCompared = this.#use.comparedLookups < COMPARED_LOOKUPS_MAX;
    if (isNew && isCompared) this.#use.comparedLookups++;
    else if (isNew) this.#compareAll();
    return isCompared;
  }

  /** A put keeps the lease of its key. The commit finds it out by itself only for a key that it compares singly. */
  #leaseOf(name: string): bigint | undefined {
    const { reads, writes } = this.#internals;
    if (reads.has(name) || writes.visible(name) !== undefined) return writes.latest.get(name)?.lease;
    return this.#table.get(name)?.lease ?? 0n;
  }

  /**
   * Accounts for the change of one value. Throws if the call would enlarge the state beyond a limit. Other writers can exceed the
   * limits, and a call may then still use the space that it has freed.
   */
  #resize(name: string, old: Uint8Array | undefined, next: Uint8Array | undefined): void {
    const bytesOf = (value: Uint8Array | undefined): number => (value === undefined ? 0 : name.length + value.length);
    const before = this.#use.size;
    const values = before.values + Number(next !== undefined) - Number(old !== undefined);
    const bytes = before.bytes + bytesOf(next) - bytesOf(old);
    const initial = this.#use.initialSize;
    if (values > Math.max(initial.values, STATE_VALUES_MAX) || bytes > Math.max(initial.bytes, STATE_MIB_MAX * 2 ** 20))
      throw serviceErrors.cellTooLarge(this.#memory.keys.cell, STATE_VALUES_MAX, STATE_MIB_MAX);
    this.#use.size = { values, bytes };
  }

  /** The value whose unknown fields a put keeps. An earlier put through `inCell` gets them only at the commit. */
  #replaced(name: string, current: Uint8Array | undefined): Uint8Array | undefined {
    if (PendingPuts.find(this.#attempt, name) === undefined) return current;
    this.#compareAll();
    return this.#table.get(name)?.value;
  }

  /** Throws InvalidValueError if the stored value does not fit. */
  get(id: string): T | undefined {
    const name = this.#nameOf(id);
    this.#internals.misuse.onRead(name);
    const json = this.#readJson(name);
    return json === undefined ? undefined : unwrap(this.#codec.decodeNow(id, json));
  }

  has(id: string): boolean {
    const name = this.#nameOf(id);
    this.#internals.misuse.onRead(name);
    return this.#readJson(name) !== undefined;
  }

  /**
   * Keeps the stored fields that the schema does not know. Throws InvalidValueError if the value does not fit or those fields cannot
   * be kept, and RESOURCE_EXHAUSTED if it would make the cell's state too large.
   */
  put(id: string, value: Input, options?: ReplaceOptions): void;
  put(id: string, value: Input, ...rest: unknown[]): void {
    const { replace } = trailingOptions<ReplaceOptions>(rest, replaceOptions);
    const name = this.#nameOf(id);
    const old = this.#read(name);
    const bytes = this.#codec.encodeNow(id, value, replace === true ? undefined : this.#replaced(name, old));
    this.#resize(name, old, bytes);
    this.#internals.write(name, { key: keyOfName(name), value: bytes, lease: this.#leaseOf(name) });
  }

  /** Returns whether the value existed. */
  delete(id: string): boolean {
    const name = this.#nameOf(id);
    const old = this.#read(name);
    if (old === undefined) {
      // Another task may have deleted the value since this one read it.
      this.#internals.misuse.onWrite(name);
      return false;
    }
    this.#resize(name, old, undefined);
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
      const id = textOfName(name.slice(this.#prefix.length));
      this.#internals.misuse.onPass(name);
      yield [id, this.#codec.decodeNow(id, bytes)];
    }
  }

  *#all(): Generator<[string, Uint8Array]> {
    const attempt = this.#internals;
    for (const [name, kv] of this.#table) {
      const isCompared = this.#use.passedKeys < COMPARED_PASSES_MAX;
      if (!isCompared) this.#compareAll();
      const bytes = assume(attempt, name, kv, isCompared);
      if (bytes === undefined) continue;
      this.#use.passedKeys++;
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
    const { reads } = this.#internals;
    const { keys, revision } = this.#memory;
    reads.expect(prefix, () => when.all(when.modRevision(prefix, '<', this.#memory.revision + 1), prefixEnd(prefix)));
    reads.expect(keys.state, () => notDeletedSince(keys, revision));
  }
}

refuseOptions(CellCollection.prototype, ['get', 'has', 'delete']);
