// A collection of a cell's state that is only read: by a query, or by a method that peeks.

import { refuseOptions } from '../../../base/arguments.js';
import { nameOfText, textOfName } from '../../../base/bytes.js';
import { type Codec, onErrorOf, valuesOf } from '../../../collection/codec.js';
import { type Decoded, type InvalidValueError, unwrap } from '../../../collection/decoded.js';
import { internalsOf } from '../../../stm/internals.js';
import type { MisuseDetector } from '../../../stm/misuse.js';
import type { StmAttempt } from '../../../stm/stm.js';
import { assumeJson, writtenNames } from '../method/cached-reads.js';
import type { Memory } from './memory.js';

/** The reading half of `CellCollection`. It sends no request, and no commit depends on what it returns. */
export class CellView<T> {
  readonly #memory: Memory;
  readonly #codec: Codec<T>;
  readonly #prefix: string;
  /** A method also sees what it and the earlier calls of its commit have read and written. */
  readonly #attempt: StmAttempt | undefined;

  /** @internal */
  constructor(memory: Memory, codec: Codec<T>, attempt?: StmAttempt) {
    this.#memory = memory;
    this.#codec = codec;
    this.#prefix = nameOfText(codec.prefix);
    this.#attempt = attempt;
  }

  #read(name: string): string | Uint8Array | undefined {
    const kv = this.#memory.table(this.#prefix).get(name);
    return this.#attempt === undefined ? kv?.json : assumeJson(internalsOf(this.#attempt), name, kv, false);
  }

  #jsonOf(id: string): string | Uint8Array | undefined {
    const name = nameOfText(this.#codec.keyOf(id));
    this.#misuse?.onRead(name);
    return this.#read(name);
  }

  get #misuse(): MisuseDetector | undefined {
    return this.#attempt && internalsOf(this.#attempt).misuse;
  }

  /** Throws InvalidValueError if the stored value does not fit. */
  get(id: string): T | undefined {
    const json = this.#jsonOf(id);
    return json === undefined ? undefined : unwrap(this.#codec.decodeNow(id, json));
  }

  has(id: string): boolean {
    return this.#jsonOf(id) !== undefined;
  }

  /** The number of values, including invalid ones. */
  get size(): number {
    return [...this.#all()].length;
  }

  /** Like `CellCollection.entries`. */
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
    for (const [name, json] of this.#all()) {
      const id = textOfName(name.slice(this.#prefix.length));
      this.#misuse?.onPass(name);
      yield [id, this.#codec.decodeNow(id, json)];
    }
  }

  *#all(): Generator<[string, string | Uint8Array]> {
    // The copy may change while a method awaits something, and the iteration must end all the same.
    const names = new Set(this.#memory.table(this.#prefix).keys());
    for (const name of this.#attempt === undefined ? [] : writtenNames(internalsOf(this.#attempt)))
      if (name.startsWith(this.#prefix) && name !== this.#prefix) names.add(name);
    for (const name of names) {
      const json = this.#read(name);
      if (json !== undefined) yield [name, json];
    }
  }
}

refuseOptions(CellView.prototype, ['get', 'has']);
