// Keys and values.

import type { KeyValue } from '../../proto/gen/kv.js';
import { KVService, type RangeRequestInit, type RangeResponse } from '../../proto/gen/rpc.js';
import { check, checkOptions, type Fields, flag, id, refuseOptions, ttl, wholeNumber } from './arguments.js';
import { type Bytes, FROM_KEY, jsonOf, jsonText, prefixRange, textOf, toBytes } from './bytes.js';
import type { Connection } from './connection/connection.js';
import {
  type CallOptions,
  callOptions,
  readOptions,
  stalenessMetadata,
  type WriteOptions,
  writeOptions,
} from './connection/options.js';
import { putExpiring } from './lease/expiring.js';
import { type GetOptions, keySelection, type RangeOptions, rangeRequest, rangeSelection } from './range-options.js';
import { Txn } from './txn.js';

const SCAN_PAGE_KEYS = 1_000;

export type { GetOptions, RangeOptions };

export interface PutOptions extends WriteOptions {
  /**
   * The key disappears after so many seconds, unless it is written again: then that write alone says whether and when. The
   * server may raise it to its least TTL. What is to live as long as this process hangs on a session instead (`lease`).
   */
  readonly ttlSeconds?: number;
  /** The key disappears with this lease. */
  readonly lease?: bigint;
  /** Keep the lease that the key has; the key must exist. */
  readonly keepLease?: boolean;
  /** Keep the value that the key has, whatever is given as one; the key must exist. */
  readonly keepValue?: boolean;
  readonly prevKv?: boolean;
}

export interface DeleteOptions extends WriteOptions {
  readonly prevKv?: boolean;
}

const getOptions: Fields<GetOptions> = { ...readOptions, ...keySelection };
const scanOptions = { ...getOptions, pageKeys: wholeNumber };
const rangeOptions: Fields<RangeOptions> = { ...readOptions, ...rangeSelection };
const putOptions: Fields<PutOptions> = {
  ...writeOptions,
  ttlSeconds: ttl,
  lease: id,
  keepLease: flag,
  keepValue: flag,
  prevKv: flag,
};
const deleteOptions: Fields<DeleteOptions> = { ...writeOptions, prevKv: flag };

/** A put with a time to live has a lease and a name of its own. */
const BESIDE_TTL = ['lease', 'keepLease', 'idempotencyKey'] as const;

/** What is not text, or not JSON, is named by its key. */
function decoded<T>(kv: KeyValue | undefined, decode: (value: Uint8Array) => T): T | undefined {
  if (kv === undefined) return undefined;
  try {
    return decode(kv.value);
  } catch (cause) {
    const message = `the value of "${Buffer.from(kv.key).toString()}" can not be read: ${(cause as Error).message}`;
    throw cause instanceof SyntaxError ? new SyntaxError(message, { cause }) : new TypeError(message, { cause });
  }
}

export class Kv {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** The key's newest version; undefined when it does not exist. */
  async get(key: Bytes, options: GetOptions = {}): Promise<KeyValue | undefined> {
    checkOptions(options, getOptions);
    const response = await this.#range({ key: toBytes(key) }, options);
    return response.kvs[0];
  }

  /** The key's value as text; undefined when it does not exist. Rejects with TypeError when it is not UTF-8. */
  async getText(key: Bytes, options: GetOptions = {}): Promise<string | undefined> {
    return decoded(await this.get(key, options), textOf);
  }

  /**
   * What the key's value holds as JSON; undefined when the key does not exist. `T` is what you expect, and nobody checks it.
   * Rejects with SyntaxError when it is no JSON.
   */
  async getJson<T = unknown>(key: Bytes, options: GetOptions = {}): Promise<T | undefined> {
    return decoded(await this.get(key, options), jsonOf<T>);
  }

  /** The keys of [key, end). */
  async range(key: Bytes, end: Bytes, options: RangeOptions = {}): Promise<RangeResponse> {
    checkOptions(options, rangeOptions);
    return this.#range({ key: toBytes(key), rangeEnd: toBytes(end, 'end') }, options);
  }

  /** All keys that begin with `prefix`; an empty one means every key. */
  async prefix(prefix: Bytes, options: RangeOptions = {}): Promise<RangeResponse> {
    checkOptions(options, rangeOptions);
    return this.#range(prefixRange(prefix), options);
  }

  /** The keys at or above `key`. */
  async from(key: Bytes, options: RangeOptions = {}): Promise<RangeResponse> {
    checkOptions(options, rangeOptions);
    return this.#range({ key: toBytes(key), rangeEnd: FROM_KEY }, options);
  }

  /**
   * All keys that begin with `prefix`, in key order, read in pages and all as they were at one
   * revision: the newest when it begins, unless `revision` names another.
   */
  async *scan(prefix: Bytes, options: GetOptions & { readonly pageKeys?: number } = {}): AsyncGenerator<KeyValue> {
    checkOptions(options, scanOptions);
    const { rangeEnd, key } = prefixRange(prefix);
    const page: RangeOptions = { ...options, limit: options.pageKeys ?? SCAN_PAGE_KEYS };
    let revision = options.revision;
    for (let from = key; ; ) {
      const response = await this.#range(
        { key: from, rangeEnd },
        { ...page, ...(revision !== undefined && { revision }) },
      );
      yield* response.kvs;
      const last = response.kvs.at(-1);
      if (!response.more || last === undefined) return;
      // Revisions of 0 and below mean the latest one.
      if (revision === undefined || revision <= 0) revision = response.header?.revision ?? 0;
      from = Buffer.concat([last.key, FROM_KEY]);
    }
  }

  async #range(range: RangeRequestInit, options: RangeOptions): Promise<RangeResponse> {
    const request = rangeRequest(range, options);
    const metadata = stalenessMetadata(options);
    return this.#connection.unary(KVService.range, request, 'read', { ...options, metadata });
  }

  /** Returns the revision of the write, and the version before it if that was asked for. */
  async put(
    key: Bytes,
    value: Bytes,
    options: PutOptions = {},
  ): Promise<{ revision: number; prevKv: KeyValue | undefined }> {
    checkOptions(options, putOptions);
    const request = {
      key: toBytes(key),
      value: options.keepValue === true ? undefined : toBytes(value, 'value'),
      lease: options.lease,
      ignoreValue: options.keepValue,
      ignoreLease: options.keepLease,
      prevKv: options.prevKv,
    };
    const { ttlSeconds } = options;
    const beside = ttlSeconds === undefined ? undefined : BESIDE_TTL.find((name) => options[name] !== undefined);
    if (beside !== undefined) throw new TypeError(`options.ttlSeconds and options.${beside} exclude each other`);
    const response = await (ttlSeconds === undefined
      ? this.#connection.unary(KVService.put, request, 'once', options)
      : putExpiring(this.#connection, request, ttlSeconds, options));
    return { revision: response.header?.revision ?? 0, prevKv: response.prevKv };
  }

  /**
   * Puts a value as JSON. Rejects with TypeError or RangeError for what JSON would lose: undefined, functions, NaN, bigints, bytes,
   * maps, sets.
   */
  async putJson(
    key: Bytes,
    value: unknown,
    options: PutOptions = {},
  ): Promise<{ revision: number; prevKv: KeyValue | undefined }> {
    return this.put(key, jsonText('value', value), options);
  }

  /** Deletes one key. */
  async delete(
    key: Bytes,
    options: DeleteOptions = {},
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete({ key: toBytes(key) }, options);
  }

  async deleteRange(
    key: Bytes,
    end: Bytes,
    options: DeleteOptions = {},
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete({ key: toBytes(key), rangeEnd: toBytes(end, 'end') }, options);
  }

  async deletePrefix(
    prefix: Bytes,
    options: DeleteOptions = {},
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete(prefixRange(prefix), options);
  }

  async #delete(
    range: { key: Uint8Array; rangeEnd?: Uint8Array },
    options: DeleteOptions,
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    const request = { ...range, prevKv: options.prevKv };
    const response = await this.#connection.unary(KVService.deleteRange, request, 'once', options);
    return { revision: response.header?.revision ?? 0, deleted: response.deleted, prevKvs: response.prevKvs };
  }

  /** `txn().if(…).do(…).else(…).commit()` */
  txn(): Txn {
    return new Txn(this.#connection);
  }

  /** Drops history below `revision`; `physical` waits until it is removed. */
  async compact(revision: number, options: CallOptions & { readonly physical?: boolean } = {}): Promise<void> {
    check('revision', revision, wholeNumber);
    checkOptions(options, { ...callOptions, physical: flag });
    await this.#connection.unary(KVService.compact, { revision, physical: options.physical }, 'write', options);
  }
}

refuseOptions(Kv.prototype, ['txn']);
