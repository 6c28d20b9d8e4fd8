// A collection inside a transaction.

import { types } from 'node:util';
import { refuseOptions } from '../arguments.js';
import type { Connection } from '../connection/connection.js';
import { checkAttempt, type StmAttempt } from '../stm.js';
import { type Codec, unwrap } from './codec.js';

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
    this.#outer = (attempt.connection ?? connection).namespace?.prefix ?? Buffer.of();
    if (!this.#absolute(codec.prefix).subarray(0, this.#outer.length).equals(this.#outer))
      throw new TypeError('the collection is outside the namespace of the attempt: call atomically on the client');
  }

  #absolute(key: string): Buffer {
    return Buffer.concat([this.#own, Buffer.from(key)]);
  }

  #keyOf(id: string): Uint8Array {
    return this.#absolute(this.#codec.keyOf(id)).subarray(this.#outer.length);
  }

  /** Resolves to undefined if there is no such value. Rejects with InvalidValueError if the stored one does not fit. */
  async get(id: string): Promise<T | undefined> {
    const bytes = await this.#attempt.get(this.#keyOf(id));
    if (bytes === undefined) return undefined;
    const decoded = this.#codec.decode(id, bytes);
    return unwrap(types.isPromise(decoded) ? await this.#attempt.asRead(decoded) : decoded);
  }

  /** Throws InvalidValueError if the value does not fit. With an asynchronous validator, `atomically` rejects instead. */
  put(id: string, value: Input, options: { readonly lease?: bigint; readonly keepLease?: boolean } = {}): void {
    const key = this.#keyOf(id);
    const { bytes, decoded } = this.#codec.encode(id, value);
    if (types.isPromise(decoded)) this.#attempt.require(async () => unwrap(await decoded));
    else unwrap(decoded);
    this.#attempt.put(key, bytes, options);
  }

  delete(id: string): void {
    this.#attempt.delete(this.#keyOf(id));
  }
}

refuseOptions(AttemptCollection.prototype, ['get', 'delete']);
