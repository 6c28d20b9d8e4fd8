// A collection inside a transaction.

import { types } from 'node:util';
import { errors } from '../../errors.js';
import { checkOptions, refuseOptions } from '../base/arguments.js';
import { nameOf } from '../base/bytes.js';
import type { Connection } from '../connection/connection.js';
import type { CallOptions } from '../connection/options.js';
import { checkAttempt, internalsOf } from '../stm/internals.js';
import { putOptions, type StmAttempt } from '../stm/stm.js';
import { type Completion, PendingPuts } from './attempt-puts.js';
import { type Codec, type ReplaceOptions, replaceOptions } from './codec.js';
import { unwrap } from './decoded.js';

const attemptPut = { ...putOptions, ...replaceOptions };

/** The value that a put replaces, or a function that finds it out. */
type Replaced = Uint8Array | undefined | (() => Promise<Uint8Array | undefined>);

/** Keeps attempts away from a collection whose values are still at other keys. @internal */
export interface Gate {
  /** Returns undefined if the keys can be used at once. */
  pass(options: CallOptions): Promise<void> | undefined;
  /** A snapshot before this revision may lack values. It is known once `pass` has resolved. */
  readonly completeRevision: number;
}

/** Reads and writes the values of a collection through one attempt, with the rules of `StmAttempt`. */
export class AttemptCollection<T, Input = T> {
  readonly #attempt: StmAttempt;
  readonly #codec: Codec<T>;
  /** The prefixes of the collection's namespace and of the attempt's. */
  readonly #own: Uint8Array;
  readonly #outer: Uint8Array;
  readonly #gate: Gate | undefined;
  readonly #usable: Promise<void> | undefined;

  /** @internal */
  constructor(attempt: StmAttempt, connection: Connection, codec: Codec<T>, gate?: Gate) {
    checkAttempt(attempt, connection);
    this.#attempt = attempt;
    this.#codec = codec;
    this.#own = connection.namespace?.prefix ?? Buffer.of();
    this.#outer = (internalsOf(attempt).connection ?? connection).namespace?.prefix ?? Buffer.of();
    if (!this.#absolute(codec.prefix).subarray(0, this.#outer.length).equals(this.#outer))
      throw new TypeError('the collection is outside the namespace of the attempt: call atomically on the client');
    const usable = gate?.pass(internalsOf(attempt).options);
    this.#gate = gate;
    this.#usable = usable;
    if (usable === undefined) return;
    // The attempt may end before it reads or commits.
    usable.catch(() => {});
    internalsOf(attempt).writes.require(() => usable);
  }

  #absolute(key: string): Buffer {
    return Buffer.concat([this.#own, Buffer.from(key)]);
  }

  /** Converts a key of the collection's namespace to one of the attempt's. */
  #inAttempt(key: string): Uint8Array {
    return this.#absolute(key).subarray(this.#outer.length);
  }

  /** The attempt's value of a key, before a put. */
  #replaced(key: Uint8Array, name: string): Replaced {
    const attempt = this.#attempt;
    const { reads, writes } = internalsOf(attempt);
    const written = writes.visible(name);
    if (written !== undefined) return PendingPuts.find(attempt, name) ?? written.value;
    if (reads.has(name)) return reads.get(name)?.value;
    return () => PendingPuts.of(attempt).read(key, nameOf(this.#inAttempt(this.#codec.prefix)));
  }

  /** Resolves to undefined if there is no such value. Rejects with InvalidValueError if the stored one does not fit. */
  get(id: string): Promise<T | undefined> {
    return internalsOf(this.#attempt).misuse.asRead(this.#get(id));
  }

  async #get(id: string): Promise<T | undefined> {
    const attempt = this.#attempt;
    const key = this.#inAttempt(this.#codec.keyOf(id));
    if (this.#usable !== undefined) await this.#usable;
    const pending = PendingPuts.find(attempt, nameOf(key));
    let bytes = await internalsOf(attempt).read(key, {});
    const { revision } = internalsOf(attempt).reads;
    // No commit verifies an attempt that only reads. After this error, the attempt is repeated with a later snapshot.
    if (revision > 0 && revision < (this.#gate?.completeRevision ?? 0)) throw errors.compacted();
    if (bytes === undefined) return undefined;
    if (pending !== undefined) bytes = await pending();
    const decoded = this.#codec.decode(id, bytes);
    return unwrap(types.isPromise(decoded) ? await decoded : decoded);
  }

  /**
   * Keeps the stored fields that the schema does not know. For that, the commit reads the key if the attempt has not. Throws
   * InvalidValueError if the put is refused. If that shows only later, as with an asynchronous validator, `atomically` rejects instead.
   */
  put(
    id: string,
    value: Input,
    options: { readonly lease?: bigint; readonly keepLease?: boolean } & ReplaceOptions = {},
  ): void {
    const [attempt, codec] = [this.#attempt, this.#codec];
    const key = this.#inAttempt(codec.keyToWrite(id));
    const name = nameOf(key);
    checkOptions(options, attemptPut);
    const { replace, ...leaseOptions } = options;
    const { bytes: input, decoded: own } = codec.encode(id, value);
    const replaced = replace !== true && codec.mayKeepFields(input) ? this.#replaced(key, name) : undefined;
    const putLater = (provisional: Uint8Array, complete: Completion): void => {
      attempt.put(key, provisional, leaseOptions);
      PendingPuts.of(attempt).add(name, complete);
    };
    if (types.isPromise(own) || typeof replaced === 'function') {
      putLater(types.isPromise(own) ? input : codec.storedBytes(own), async () => {
        // `replaced` may be the previous put. Without an `await` before it, many puts of one key would overflow the stack.
        const put = await own;
        const stored = typeof replaced === 'function' ? await replaced() : replaced;
        return codec.storedBytes(await codec.merge(id, put, stored));
      });
      // A value that does not fit fails the attempt, also if a later write replaces it.
      if (types.isPromise(own)) internalsOf(attempt).writes.require(async () => codec.storedBytes(await own));
      return;
    }
    const merged = replaced === undefined ? own : codec.merge(id, own, replaced);
    if (types.isPromise(merged)) putLater(codec.storedBytes(own), async () => codec.storedBytes(await merged));
    else attempt.put(key, codec.storedBytes(merged), leaseOptions);
  }

  delete(id: string): void {
    this.#attempt.delete(this.#inAttempt(this.#codec.keyToWrite(id)));
    if (this.#codec.marksDeletions) this.#attempt.put(this.#inAttempt(this.#codec.prefix), '', { keepLease: false });
  }
}

refuseOptions(AttemptCollection.prototype, ['get', 'delete']);
