// A collection: the keys under a prefix, whose values are JSON of one type.

import { SpaceReserve } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { checkOptions, refuseOptions } from '../base/arguments.js';
import { type Bytes, jsonOf } from '../base/bytes.js';
import { rejectingForChosenId } from '../base/chosen-ids.js';
import { sharingTimeout } from '../base/serial.js';
import type { Connection } from '../connection/connection.js';
import { admitDirectWrite } from '../connection/direct-writes.js';
import { type ReadOptions, readOptions, type WriteOptions, writeOptions } from '../connection/options.js';
import { getOptions, type Kv, type PutOptions, putOptions, refuseBesideTtl } from '../kv/kv.js';
import { op, Txn, when } from '../kv/txn.js';
import type { StmAttempt } from '../stm/stm.js';
import { type CacheOptions, cacheOptions, type NearCache } from '../watch/near-cache.js';
import { type Watches, type WatchOptions, watchOptions } from '../watch/watch.js';
import { AttemptCollection, type Gate } from './attempt.js';
import { CollectionCache } from './cache.js';
import { CollectionWatcher } from './changes.js';
import { type Codec, type ReplaceOptions, replaceOptions } from './codec.js';
import { type Encoded, type InvalidValueError, unwrap } from './decoded.js';
import { DirectPut, UNREADABLE } from './direct-put.js';
import { followKey } from './follow.js';
import type { Depth } from './nesting.js';
import { withDefaultsOf } from './stored-form.js';

export interface CollectionAccess {
  readonly connection: Connection;
  readonly kv: Kv;
  readonly watches: Watches;
  readonly cache: (prefix: Bytes, options: CacheOptions) => Promise<NearCache>;
  /** An attempt has its own connection, so it passes this before it uses the keys. @internal */
  readonly gate?: Gate;
}

export interface CollectionReadOptions extends ReadOptions {
  /** Reads the values as they were at this revision. */
  readonly revision?: number;
}

export interface CollectionScanOptions extends CollectionReadOptions {
  /** Receives the error of each invalid value, and the scan continues. By default, the scan throws the first one. */
  readonly onError?: (error: InvalidValueError) => void;
}

const collectionRead = { ...readOptions, revision: getOptions.revision };
const { keepValue: _keepValue, prevKv: _prevKv, ...keyPut } = putOptions;
const collectionPut = { ...keyPut, ...replaceOptions };

/**
 * Values of type `T` under one prefix, each stored as JSON under its ID. The schema checks every value that is read or
 * written. A put stores the schema's defaults with the value, so every read gives the same result.
 */
export class Collection<T, Input = T> {
  readonly #access: CollectionAccess;
  readonly #codec: Codec<T>;

  /** @internal */
  constructor(access: CollectionAccess, codec: Codec<T>, depth: Depth = 'undeclared') {
    this.#access = access;
    this.#codec = codec.with(depth);
  }

  /**
   * Returns the collection without the keys of nested ones: `users/` then leaves out `users/7/orders/1`. Its IDs must not contain
   * `/`, or `:` if the prefix ends with that.
   */
  shallow(): Collection<T, Input> {
    return new Collection(this.#access, this.#codec, 'shallow');
  }

  /** Returns the collection with every key under its prefix, for IDs such as paths. Without it, a put refuses an ID with `/`. */
  deep(): Collection<T, Input> {
    return new Collection(this.#access, this.#codec, 'deep');
  }

  /** The key of a value is this prefix followed by its ID. */
  get prefix(): string {
    return this.#codec.prefix;
  }

  /** Resolves to undefined if there is no such value. Rejects with InvalidValueError if the stored one does not fit. */
  async get(id: string, options: CollectionReadOptions = {}): Promise<T | undefined> {
    checkOptions(options, collectionRead);
    const kv = await this.#access.kv.get(this.#codec.keyOf(id), options);
    return kv && unwrap(await this.#codec.decode(id, kv.value));
  }

  /**
   * Keeps the stored fields that the schema does not know, for which it reads the key first. Rejects with InvalidValueError, and
   * writes nothing, if the value does not fit after its conversion to JSON, or if those fields cannot be kept.
   */
  async put(
    id: string,
    value: Input,
    options: Omit<PutOptions, 'keepValue' | 'prevKv'> & ReplaceOptions = {},
  ): Promise<{ revision: number }> {
    checkOptions(options, collectionPut);
    refuseBesideTtl(options);
    const key = this.#codec.keyToWrite(id);
    const { bytes: input, decoded } = this.#codec.encode(id, value);
    admitDirectWrite();
    const own = await decoded;
    try {
      return { revision: await this.#store(id, input, own, options) };
    } catch (error) {
      if (!errors.idempotencyKeyReused.is(error) || own.text === undefined || Buffer.from(own.text).equals(input))
        throw error;
      // The first call may have generated other defaults. The server recognises the repetition only by the same bytes.
      const { signal, timeoutMs } = options;
      const reading = this.#access.kv.get(key, {
        ...(signal && { signal }),
        ...(timeoutMs !== undefined && { timeoutMs }),
      });
      const first = await rejectingForChosenId(reading);
      if (first === undefined || (await this.#codec.decode(id, first.value)).error !== undefined) throw error;
      const earlier: unknown = JSON.parse(this.#codec.jsonOf(first.value));
      const text = JSON.stringify(withDefaultsOf(jsonOf(input), JSON.parse(own.text), earlier));
      const { value: output, error: invalid } = await this.#codec.validate(id, text);
      if (invalid !== undefined) throw error;
      return { revision: await this.#store(id, input, { value: output, text }, options) };
    }
  }

  /** Resolves to the revision of the write. */
  async #store(id: string, input: Uint8Array, own: Encoded<T>, options: PutOptions & ReplaceOptions): Promise<number> {
    const { connection, kv } = this.#access;
    const { replace, ...ofKey } = options;
    const [key, bytes] = [this.#codec.keyOf(id), this.#codec.storedBytes(own)];
    if (replace !== true && this.#codec.mayKeepFields(input)) {
      const replacing = async (stored: Uint8Array | undefined): Promise<Uint8Array> =>
        this.#codec.storedBytes(await this.#codec.merge(id, own, stored));
      const revision = await new DirectPut(connection, key, ofKey).run({ input, replacing });
      // A user who may not read the value cannot be updating it.
      if (revision !== UNREADABLE) return revision;
    }
    return (await kv.put(key, bytes, ofKey)).revision;
  }

  async delete(id: string, options: WriteOptions = {}): Promise<{ revision: number; deleted: number }> {
    checkOptions(options, writeOptions);
    const key = this.#codec.keyToWrite(id);
    if (this.#codec.marksDeletions) return this.#deleteAndMark(key, options);
    const { revision, deleted } = await this.#access.kv.delete(key, options);
    return { revision, deleted };
  }

  async #deleteAndMark(key: string, options: WriteOptions): Promise<{ revision: number; deleted: number }> {
    // A deletion must be possible in a full store.
    const txn = Txn.setReserve(this.#access.kv.txn(), SpaceReserve.FULL_RESERVE);
    const { succeeded, header } = await txn
      .if(when.exists(key))
      .do(op.delete(key), op.put(this.prefix, ''))
      .commit(options);
    return { revision: header?.revision ?? 0, deleted: Number(succeeded) };
  }

  /** Iterates over any number of values, in the order of their IDs and at one revision. */
  async *scan(options: CollectionScanOptions = {}): AsyncGenerator<{ id: string; value: T }> {
    checkOptions(options, { ...collectionRead, onError: cacheOptions.onError });
    const { onError, ...read } = options;
    const codec = this.#codec;
    for await (const { key, value } of this.#access.kv.scan(this.prefix, read)) {
      const id = codec.idOf(key);
      if (id === '') continue;
      const listed = codec.listed(id, await codec.decode(id, value), onError !== undefined);
      if (listed.error === undefined) yield { id, value: listed.value };
      else await onError?.(listed.error);
    }
  }

  /** Returns the collection as an attempt of `atomically` sees it. Throws TypeError if it is outside the attempt's namespace. */
  in(attempt: StmAttempt): AttemptCollection<T, Input> {
    return new AttemptCollection(attempt, this.#access.connection, this.#codec, this.#access.gate);
  }

  /** Watches all values. An invalid one is delivered as a change with an `error`, and the watch continues. */
  watch(options: Pick<WatchOptions, 'startRevision' | 'signal'> = {}): CollectionWatcher<T> {
    checkOptions(options, { startRevision: watchOptions.startRevision, signal: watchOptions.signal });
    return new CollectionWatcher(this.#access.watches.prefix(this.prefix, options), this.#codec);
  }

  /**
   * Yields one value as it is now, and then after each change, with undefined while there is none. A transaction is one change, and so
   * are the calls that share a commit of a cell. After a compaction or a restore it continues with the current value. It waits during an
   * outage, also for its first value. It ends when the loop is left, `signal` aborts or the client is closed, and throws
   * InvalidValueError at a value that does not fit.
   */
  async *follow(id: string, options: Pick<WatchOptions, 'signal'> = {}): AsyncGenerator<T | undefined> {
    checkOptions(options, { signal: watchOptions.signal });
    for await (const kv of followKey(this.#access, this.#codec.keyOf(id), options.signal))
      yield kv && unwrap(await this.#codec.decode(id, kv.value));
  }

  /** Loads all values into memory and keeps them up to date, like `Client.cache`. `onError` also receives each InvalidValueError. */
  async cache(options: CacheOptions = {}): Promise<CollectionCache<T>> {
    checkOptions(options, cacheOptions);
    const { connection } = this.#access;
    const remaining = sharingTimeout(connection.environment, options);
    const cache = await this.#access.cache(this.prefix, options);
    return CollectionCache.open(connection, cache, this.#codec, { ...options, ...remaining() });
  }
}

refuseOptions(Collection.prototype, ['in', 'shallow', 'deep']);
