// Reads and writes keys and values.

import type { KeyValue } from '../../../proto/gen/kv.js';
import { KVService, type RangeRequestInit, type RangeResponse } from '../../../proto/gen/rpc.js';
import { clientErrors, errors } from '../../errors.js';
import { isErrorOf } from '../../value-kinds.js';
import {
  check,
  checkOptions,
  type Fields,
  flag,
  keyLease,
  protective,
  refuseOptions,
  ttl,
  wholeNumber,
} from '../base/arguments.js';
import { type Bytes, FROM_KEY, jsonOf, prefixRange, textOf, toBytes } from '../base/bytes.js';
import { withChosenId } from '../base/chosen-ids.js';
import { withToJson } from '../base/json.js';
import { jsonText } from '../base/storable.js';
import type { Connection } from '../connection/connection.js';
import { directReadsFor } from '../connection/direct-reads.js';
import {
  type CallOptions,
  callOptions,
  readOptions,
  stalenessMetadata,
  type WriteOptions,
  writeOptions,
} from '../connection/options.js';
import { ALL_KEYS, deletedPrefix, deletedRange } from './deleted-ranges.js';
import { putExpiring } from './expiring.js';
import { hideUnknownLeases } from './keys-only.js';
import { PAGE_KEYS_DEFAULT } from './paged-range.js';
import { type GetOptions, keySelection, type RangeOptions, rangeRequest, rangeSelection } from './range-options.js';
import { scanRange } from './scan.js';
import { keepLease, op, type SumBounds, sumBounds, Txn } from './txn.js';

export type { GetOptions, RangeOptions };

export interface PutOptions extends WriteOptions {
  /**
   * Deletes the key after this many seconds. A later put replaces or removes the TTL. The server may raise it to its
   * minimum TTL. For a key that should live as long as this process, use a session's `lease` instead. It
   * cannot be combined with `lease`, `keepLease` or `idempotencyKey`.
   */
  readonly ttlSeconds?: number;
  /** Attaches the key to this lease, so that it is deleted when the lease expires or is revoked. */
  readonly lease?: bigint;
  /** Keeps the key's current lease. The key must exist. */
  readonly keepLease?: boolean;
  /** Keeps the key's current value and ignores the `value` argument. The key must exist. */
  readonly keepValue?: boolean;
  readonly prevKv?: boolean;
}

export interface DeleteOptions extends WriteOptions {
  readonly prevKv?: boolean;
}

export interface AddOptions extends WriteOptions, SumBounds {}

export const getOptions: Fields<GetOptions> = { ...readOptions, ...keySelection };
const scanOptions = { ...getOptions, pageKeys: wholeNumber };
const rangeOptions: Fields<RangeOptions> = { ...readOptions, ...rangeSelection };
export const putOptions: Fields<PutOptions> = {
  ...writeOptions,
  ttlSeconds: protective(ttl, 'the key never expires'),
  lease: keyLease,
  keepLease,
  keepValue: flag,
  prevKv: flag,
};
const addOptions: Fields<AddOptions> = { ...writeOptions, ...sumBounds };
const deleteOptions: Fields<DeleteOptions> = { ...writeOptions, prevKv: flag };

/** These options conflict with `ttlSeconds`, because such a put creates its own lease and idempotency key. */
const CONFLICTS_WITH_TTL = ['lease', 'keepLease', 'idempotencyKey'] as const;

export function refuseBesideTtl(options: PutOptions): void {
  if (options.ttlSeconds === undefined) return;
  const conflict = CONFLICTS_WITH_TTL.find((name) => options[name] !== undefined);
  if (conflict !== undefined) throw new TypeError(`options.ttlSeconds and options.${conflict} are mutually exclusive`);
}

/** Decodes the value of `kv`. If that fails, the error names the key. */
function decoded<T>(kv: KeyValue | undefined, decode: (value: Uint8Array) => T): T | undefined {
  if (kv === undefined) return undefined;
  try {
    return decode(kv.value);
  } catch (cause) {
    const message = `the value of "${Buffer.from(kv.key).toString()}" cannot be decoded: ${(cause as Error).message}`;
    throw isErrorOf(SyntaxError, cause) ? new SyntaxError(message, { cause }) : new TypeError(message, { cause });
  }
}

export class Kv {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Returns the key's current version, or undefined if the key does not exist. */
  async get(key: Bytes, options: GetOptions = {}): Promise<KeyValue | undefined> {
    checkOptions(options, getOptions);
    const [kv] = (await this.#range({ key: toBytes(key) }, options)).kvs;
    if (kv === undefined) directReadsFor(options)?.add(this.#connection, key, 0);
    return kv;
  }

  /**
   * Returns the key's value as text, or undefined if the key does not exist. Rejects with TypeError for invalid UTF-8.
   */
  async getText(key: Bytes, options: GetOptions = {}): Promise<string | undefined> {
    return decoded(await this.get(key, options), textOf);
  }

  /**
   * Returns the key's value parsed as JSON, or undefined if the key does not exist. The result is not validated against
   * `T`. Rejects with SyntaxError for invalid JSON.
   */
  async getJson<T = unknown>(key: Bytes, options: GetOptions = {}): Promise<T | undefined> {
    return decoded(await this.get(key, options), jsonOf<T>);
  }

  /** Reads the keys in the range [key, end). */
  async range(key: Bytes, end: Bytes, options: RangeOptions = {}): Promise<RangeResponse> {
    checkOptions(options, rangeOptions);
    return this.#range({ key: toBytes(key), rangeEnd: toBytes(end, 'end') }, options);
  }

  /** Reads all keys that start with `prefix`. An empty prefix selects every key. */
  async prefix(prefix: Bytes, options: RangeOptions = {}): Promise<RangeResponse> {
    checkOptions(options, rangeOptions);
    return this.#range(prefixRange(prefix), options);
  }

  /** Reads all keys that are greater than or equal to `key`. */
  async from(key: Bytes, options: RangeOptions = {}): Promise<RangeResponse> {
    checkOptions(options, rangeOptions);
    return this.#range({ key: toBytes(key), rangeEnd: FROM_KEY }, options);
  }

  /**
   * Iterates in key order over all keys that start with `prefix`. It reads all of them at the same revision:
   * `options.revision`, or else the revision that is current when the scan starts. The first `pageKeys` keys come in
   * one request and the others in a stream. If the server cannot stream or the stream breaks, the scan continues in
   * pages.
   *
   * The pages become smaller if a response exceeds the member's memory budget. Leave the loop to stop early.
   */
  async *scan(prefix: Bytes, options: GetOptions & { readonly pageKeys?: number } = {}): AsyncGenerator<KeyValue> {
    checkOptions(options, scanOptions);
    const { rangeEnd, key } = prefixRange(prefix);
    const first = { key, limit: options.pageKeys ?? PAGE_KEYS_DEFAULT, revision: options.revision ?? 0 };
    const kvs = scanRange(this.#connection, {
      first,
      options,
      request: ({ key, ...page }) => rangeRequest({ key, rangeEnd }, { ...options, ...page }),
      read: ({ key, ...page }) => this.#range({ key, rangeEnd }, { ...options, ...page }),
    });
    const snapshot = { revision: 0 };
    for await (const kv of kvs) {
      // Only the first page is read without a revision.
      directReadsFor(options)?.add(this.#connection, kv.key, kv.modRevision, snapshot);
      yield kv;
    }
  }

  async #range(range: RangeRequestInit, options: RangeOptions): Promise<RangeResponse> {
    const request = rangeRequest(range, options);
    const metadata = stalenessMetadata(options);
    const response = await this.#connection.unary(KVService.range, request, 'read', { ...options, metadata });
    hideUnknownLeases(request, response);
    const direct = directReadsFor(options);
    if (direct === undefined) return response;
    const snapshot = { revision: response.header?.revision ?? 0 };
    for (const { key, modRevision } of response.kvs) direct.add(this.#connection, key, modRevision, snapshot);
    return response;
  }

  /** Returns the revision of the write and, with `prevKv`, the key's previous version. */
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
    refuseBesideTtl(options);
    const response = await (ttlSeconds === undefined
      ? withChosenId(options.idempotencyKey, this.#connection.unary(KVService.put, request, 'once', options))
      : putExpiring(this.#connection, request, ttlSeconds, options));
    return { revision: response.header?.revision ?? 0, prevKv: response.prevKv };
  }

  /**
   * Stores a value as JSON. Rejects with TypeError or RangeError if a part would be read back as something else,
   * such as a Date, a Map, NaN, a bigint, bytes, an instance with methods, or undefined in a list.
   */
  async putJson(
    key: Bytes,
    value: unknown,
    options: PutOptions = {},
  ): Promise<{ revision: number; prevKv: KeyValue | undefined }> {
    return this.put(key, jsonText('value', value), options);
  }

  /**
   * Atomically adds `delta` to the signed 64-bit integer that the key holds as decimal text, and returns the sum. A
   * missing key counts as 0, and a key keeps its lease. Rejects with OUT_OF_RANGE if the sum would overflow or lie
   * outside `min` and `max`, with FAILED_PRECONDITION if the value is not an integer, and with UNIMPLEMENTED on etcd,
   * where `client.counter` works.
   *
   * The value must be in its shortest form, so `+1`, `01` and an empty value are not integers. An add needs both read
   * and write permission.
   */
  async add(key: Bytes, delta: number | bigint, options: AddOptions = {}): Promise<{ revision: number; sum: bigint }> {
    checkOptions(options, addOptions);
    const { min, max, ...write } = options;
    const success = [op.add(key, delta, { ...(min !== undefined && { min }), ...(max !== undefined && { max }) })];
    const adding = this.#connection.unary(KVService.txn, { success }, 'once', write);
    const { header, responses } = await withChosenId(options.idempotencyKey, adding).catch((error: unknown) => {
      // This is how a server rejects an operation that it does not know.
      throw errors.keyNotFound.is(error) ? clientErrors.addUnknown() : error;
    });
    const sum = responses[0]?.responseAdd?.sum;
    if (sum === undefined) throw clientErrors.malformedResponse(undefined);
    return withToJson({ revision: header?.revision ?? 0, sum });
  }

  /** Deletes one key. */
  async delete(
    key: Bytes,
    options: DeleteOptions = {},
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete({ key: toBytes(key) }, options);
  }

  /** Deletes the keys in the range [key, end). Rejects with TypeError if `key` is empty, or the range has every key. */
  async deleteRange(
    key: Bytes,
    end: Bytes,
    options: DeleteOptions = {},
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete(deletedRange(key, end, 'end'), options);
  }

  /** Deletes all keys that start with `prefix`. Rejects with TypeError if it is empty. */
  async deletePrefix(
    prefix: Bytes,
    options: DeleteOptions = {},
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete(deletedPrefix(prefix), options);
  }

  /** Deletes every key of the namespace, or else of the cluster. That includes the keys of locks and recipes. */
  async deleteAll(options: DeleteOptions = {}): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    checkOptions(options, deleteOptions);
    return this.#delete(ALL_KEYS, options);
  }

  async #delete(
    range: { key: Uint8Array; rangeEnd?: Uint8Array },
    options: DeleteOptions,
  ): Promise<{ revision: number; deleted: number; prevKvs: KeyValue[] }> {
    const request = { ...range, prevKv: options.prevKv };
    const deleting = this.#connection.unary(KVService.deleteRange, request, 'once', options);
    const response = await withChosenId(options.idempotencyKey, deleting);
    return { revision: response.header?.revision ?? 0, deleted: response.deleted, prevKvs: response.prevKvs };
  }

  /** Starts building a transaction: `txn().if(…).do(…).else(…).commit()`. */
  txn(): Txn {
    return new Txn(this.#connection);
  }

  /** Discards the history before `revision`. With `physical`, it waits until the data has been removed from storage. */
  async compact(revision: number, options: CallOptions & { readonly physical?: boolean } = {}): Promise<void> {
    check('revision', revision, wholeNumber);
    checkOptions(options, { ...callOptions, physical: flag });
    await this.#connection.unary(KVService.compact, { revision, physical: options.physical }, 'write', options);
  }
}

refuseOptions(Kv.prototype, ['txn']);
