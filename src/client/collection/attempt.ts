// A collection inside a transaction.

import { types } from 'node:util';
import { getOrAdd } from '../../collections.js';
import { refuseOptions } from '../base/arguments.js';
import { nameOf } from '../base/bytes.js';
import type { Connection } from '../connection/connection.js';
import { checkAttempt, internalsOf } from '../stm/internals.js';
import type { StmAttempt } from '../stm/stm.js';
import { readsOf } from './attempt-reads.js';
import type { Codec } from './codec.js';
import { type Encoded, storedBytes, unwrap } from './decoded.js';

/** A put with an asynchronous validator. Until the commit, the attempt holds its input in place of its stored form. */
interface Pending {
  /** The attempt's own copy of the input. Any later write of the key replaces this object. */
  readonly written: Uint8Array | undefined;
  readonly stored: Promise<Encoded<unknown>>;
}

/** The latest such put of each key, by its `nameOf`. */
const pendingByAttempt = new WeakMap<StmAttempt, Map<string, Pending>>();

/** Reads and writes the values of a collection through one attempt, with the rules of `StmAttempt`. */
export class AttemptCollection<T, Input = T> {
  readonly #attempt: StmAttempt;
  readonly #codec: Codec<T>;
  /** The prefixes of the collection's namespace and of the attempt's. */
  readonly #own: Uint8Array;
  readonly #outer: Uint8Array;

  /** @deprecated Not part of the public API. */
  constructor(attempt: StmAttempt, connection: Connection, codec: Codec<T>) {
    checkAttempt(attempt, connection);
    this.#attempt = attempt;
    this.#codec = codec;
    this.#own = connection.namespace?.prefix ?? Buffer.of();
    this.#outer = (internalsOf(attempt).connection ?? connection).namespace?.prefix ?? Buffer.of();
    if (!this.#absolute(codec.prefix).subarray(0, this.#outer.length).equals(this.#outer))
      throw new TypeError('the collection is outside the namespace of the attempt: call atomically on the client');
  }

  #absolute(key: string): Buffer {
    return Buffer.concat([this.#own, Buffer.from(key)]);
  }

  #keyOf(id: string): Uint8Array {
    return this.#absolute(this.#codec.keyOf(id)).subarray(this.#outer.length);
  }

  #written(name: string): Uint8Array | undefined {
    return internalsOf(this.#attempt).writes.visible(name)?.value;
  }

  /** The put that the attempt's value of the key comes from, if its stored form is not in place yet. */
  #pending(name: string): Pending | undefined {
    const pending = pendingByAttempt.get(this.#attempt)?.get(name);
    return pending?.written === this.#written(name) ? pending : undefined;
  }

  /** Resolves to undefined if there is no such value. Rejects with InvalidValueError if the stored one does not fit. */
  async get(id: string): Promise<T | undefined> {
    const attempt = this.#attempt;
    const { misuse } = internalsOf(attempt);
    const key = this.#keyOf(id);
    const pending = this.#pending(nameOf(key));
    let bytes = await attempt.get(key);
    if (bytes === undefined) return undefined;
    if (pending !== undefined) bytes = storedBytes(await misuse.asRead(pending.stored));
    readsOf(attempt).set(nameOf(key), bytes);
    const decoded = this.#codec.decode(id, bytes);
    return unwrap(types.isPromise(decoded) ? await misuse.asRead(decoded) : decoded);
  }

  /**
   * Throws InvalidValueError if the value does not fit. With an asynchronous validator, `atomically` rejects instead.
   */
  put(id: string, value: Input, options: { readonly lease?: bigint; readonly keepLease?: boolean } = {}): void {
    const attempt = this.#attempt;
    const key = this.#keyOf(id);
    const name = nameOf(key);
    const { bytes: input, decoded: stored } = this.#codec.encode(id, value, readsOf(attempt).get(name));
    if (!types.isPromise(stored)) {
      attempt.put(key, storedBytes(stored), options);
      return;
    }
    attempt.put(key, input, options);
    const pending = { written: this.#written(name), stored };
    getOrAdd(pendingByAttempt, attempt, () => new Map()).set(name, pending);
    const { writes } = internalsOf(attempt);
    writes.require(async () => {
      const bytes = storedBytes(await stored);
      if (this.#pending(name) === pending && !bytes.equals(input)) writes.amend(name, bytes);
    });
  }

  delete(id: string): void {
    this.#attempt.delete(this.#keyOf(id));
    if (!this.#codec.marksDeletions) return;
    this.#attempt.put(this.#absolute(this.#codec.prefix).subarray(this.#outer.length), '', { keepLease: false });
  }
}

refuseOptions(AttemptCollection.prototype, ['get', 'delete']);
