// Stores a value outside a transaction, together with the unknown fields of the one that it replaces.
//
// Invariant: the put is applied only to the version of the key whose fields it has kept.

import { hash } from 'node:crypto';
import type { KeyValue } from '../../../proto/gen/kv.js';
import { type CompareInit, KVService, type PutRequestInit } from '../../../proto/gen/rpc.js';
import { Code, clientErrors, errors, RpcError } from '../../errors.js';
import { waitForShared } from '../base/cancellation.js';
import { withChosenId } from '../base/chosen-ids.js';
import { sharingTimeout } from '../base/serial.js';
import { pause } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import type { WriteOptions } from '../connection/options.js';
import { putExpiring } from '../kv/expiring.js';
import type { PutOptions } from '../kv/kv.js';
import { when } from '../kv/txn.js';

/** Each conflict means that another put has succeeded, so this many clients can put one key at once. */
const CONFLICTS_MAX = 1_000;
const PAUSE_MS_MAX = 1_000;

/** A version of a key. Undefined if the key does not exist. */
type Version = Pick<KeyValue, 'value' | 'modRevision'> | undefined;

/** The version that a request has written, or the one that it has found instead of the expected one. */
type Outcome = { readonly written: NonNullable<Version> } | { readonly written?: undefined; readonly found: Version };

/** The last unfinished put of each key. It resolves to the version that it has left, if that is known. */
const lastPuts = new WeakMap<Connection, Map<string, Promise<Version>>>();

/** A timeout that the caller has chosen shows no outage. It may have passed while an earlier put was still in progress. */
const isOutage = (error: unknown, { timeoutMs }: PutOptions): boolean =>
  error instanceof RpcError &&
  (error.code === Code.unavailable || (error.code === Code.deadlineExceeded && timeoutMs === undefined));

export interface Contents {
  /** The value as the program has given it. Unlike the stored form, it is the same in each repetition of a call. */
  readonly input: Uint8Array;
  /** Returns the bytes to store in place of `stored`. */
  readonly replacing: (stored: Uint8Array | undefined) => Promise<Uint8Array>;
}

/** The user may not read the key. Nothing was written. */
export const UNREADABLE = Symbol('unreadable');

export class DirectPut {
  readonly #connection: Connection;
  readonly #name: string;
  readonly #key: Uint8Array;
  readonly #options: PutOptions;
  readonly #remaining: () => WriteOptions;

  constructor(connection: Connection, key: string, options: PutOptions) {
    this.#connection = connection;
    this.#name = key;
    this.#key = Buffer.from(key);
    this.#options = options;
    this.#remaining = sharingTimeout(connection.environment, options);
  }

  /** Resolves to the revision of the write. The puts of one client take turns, because they would conflict with each other. */
  async run(contents: Contents): Promise<number | typeof UNREADABLE> {
    const puts = lastPuts.getOrInsertComputed(this.#connection, () => new Map<string, Promise<Version>>());
    const earlier = puts.get(this.#name);
    const writing = withChosenId(this.#options.idempotencyKey, this.#writeAfter(earlier, contents));
    // An outage ends all turns at once. Otherwise each waiting put would add its timeout to those of the earlier ones.
    const ended = writing.catch((error: unknown) =>
      isOutage(error, this.#options) ? Promise.reject(error) : undefined,
    );
    const last = Promise.all([earlier, ended]).then(([, written]) => written);
    const forget = (): void => void (puts.get(this.#name) === last && puts.delete(this.#name));
    puts.set(this.#name, last);
    last.then(forget, forget);
    try {
      return (await writing).modRevision;
    } catch (error) {
      if (errors.permissionDenied.is(error)) return UNREADABLE;
      throw error;
    }
  }

  async #writeAfter(
    earlier: Promise<Version> | undefined,
    { input, replacing }: Contents,
  ): Promise<NonNullable<Version>> {
    const { environment } = this.#connection;
    const turn = earlier?.catch(() => undefined);
    const left = turn && (await waitForShared(environment, turn, this.#options, 'an earlier put is still in progress'));
    let version =
      this.#options.idempotencyKey === undefined ? (left ?? (await this.#read())) : await this.#begin(input);
    for (let attempt = 1; attempt <= CONFLICTS_MAX; attempt++) {
      const unchanged = when.modRevision(this.#key, '=', version?.modRevision ?? 0);
      const startMs = environment.nowMs();
      const outcome = await this.#putIf(unchanged, await replacing(version?.value), attempt);
      if (outcome.written !== undefined) return outcome.written;
      // A repeated call must see the same versions, so it takes only those that the server keeps with its responses.
      const retriesAtOnce = attempt === 1 || this.#options.idempotencyKey !== undefined;
      version = retriesAtOnce ? outcome.found : await this.#readWithin((environment.nowMs() - startMs) * 2 ** attempt);
    }
    throw clientErrors.tooManyConflicts(CONFLICTS_MAX);
  }

  async #read(): Promise<Version> {
    return (await this.#connection.unary(KVService.range, { key: this.#key }, 'read', this.#remaining())).kvs[0];
  }

  /** Spreads competing puts over time. Otherwise all of them would send a write for each one that succeeds. */
  async #readWithin(windowMs: number): Promise<Version> {
    const { environment } = this.#connection;
    const { timeoutMs = Number.POSITIVE_INFINITY, signal } = this.#remaining();
    await pause(
      environment,
      environment.random() * Math.max(0, Math.min(windowMs, PAUSE_MS_MAX, timeoutMs / 4)),
      signal,
    );
    return this.#read();
  }

  /**
   * Reads the key with a write whose condition never holds. The server keeps its response under the idempotency key, and refuses
   * another input. So a repeated call starts from the same version, sends the same requests, and gets the same responses.
   */
  async #begin(input: Uint8Array): Promise<Version> {
    const outcome = await this.#putIf(when.version(this.#key, '<', 0), input, 0);
    return outcome.written ?? outcome.found;
  }

  async #putIf(condition: CompareInit, value: Uint8Array, attempt: number): Promise<Outcome> {
    const { lease, keepLease, ttlSeconds, idempotencyKey } = this.#options;
    const key = this.#key;
    if (ttlSeconds !== undefined) {
      const response = await putExpiring(this.#connection, { key, value }, ttlSeconds, this.#remaining(), [condition]);
      if (!response.succeeded) return { found: await this.#read() };
      return { written: { value, modRevision: response.header?.revision ?? 0 } };
    }
    const requestPut: PutRequestInit = { key, value, lease, ignoreLease: keepLease };
    const request = { compare: [condition], success: [{ requestPut }], failure: [{ requestRange: { key } }] };
    const options =
      idempotencyKey === undefined || attempt === 0
        ? this.#remaining()
        : { ...this.#remaining(), idempotencyKey: `${hash('sha256', idempotencyKey)}-${attempt}` };
    const { succeeded, responses, header } = await this.#connection.unary(KVService.txn, request, 'once', options);
    if (!succeeded) return { found: responses[0]?.responseRange?.kvs[0] };
    return { written: { value, modRevision: header?.revision ?? 0 } };
  }
}
