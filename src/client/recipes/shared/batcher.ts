// Lets the calls of one event-loop tick share a request. No call waits for a batch to fill, or for an earlier request.

import { KVService, type TxnRequestInit, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { Code, clientErrors, errors, RpcError } from '../../../errors.js';
import { withCallerStack } from '../../base/caller-stack.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { isRefused, whenAborted } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import { resolveGuards } from '../../connection/guard.js';
import type { CallOptions } from '../../connection/options.js';
import { isUsingReserve, usingReserve } from '../../connection/reserve-context.js';

/** Well below the default limit of 128 operations in a transaction. */
const BATCH_CALLS_MAX = 32;
/** Calls share a request only if their timeouts differ by less than this. */
const TIMEOUT_STEP_MS = 10;

interface Call<Item, Result> {
  readonly item: Item;
  readonly options: CallOptions;
  /** A handler that may use the reserve of a quota shares no request with a producer, which may not. */
  readonly hasReserve: boolean;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/** Sends one request, and resolves to a result for each item. */
type Send<Item, Result> = (items: readonly Item[], options: CallOptions) => Promise<readonly Result[]>;

/** Whether a request had no effect, and a part of it may succeed. etcd applies the write that exceeds its quota. */
const isDivisible = (error: unknown): boolean =>
  isRefused(error) ||
  (error instanceof RpcError && error.code === Code.resourceExhausted && !error.retryable && !errors.noSpace.is(error));

export class Batcher<Item, Result> {
  readonly #environment: ClientEnvironment;
  readonly #send: Send<Item, Result>;
  /** The batches that take more calls. Invariant: none has been sent, so a request starts after all its calls. */
  readonly #open = new Map<string, Call<Item, Result>[]>();

  constructor(environment: ClientEnvironment, send: Send<Item, Result>) {
    this.#environment = environment;
    this.#send = send;
  }

  /** Settles as a request for `item` alone would. Only the calls with the same `lease` share a request. */
  async add(item: Item, options: CallOptions, lease = 0n): Promise<Result> {
    let stopListening = (): void => {};
    try {
      if (options.signal?.aborted === true) throw clientErrors.canceled();
      return await new Promise<Result>((resolve, reject) => {
        stopListening = whenAborted(options.signal, () => reject(clientErrors.canceled()));
        const timeout = options.timeoutMs && Math.ceil(options.timeoutMs / TIMEOUT_STEP_MS);
        const hasReserve = isUsingReserve();
        this.#batchOf(`${lease} ${timeout} ${hasReserve}`).push({ item, options, hasReserve, resolve, reject });
      });
    } catch (error) {
      throw withCallerStack(error);
    } finally {
      stopListening();
    }
  }

  #batchOf(group: string): Call<Item, Result>[] {
    const open = this.#open.get(group);
    if (open !== undefined && open.length < BATCH_CALLS_MAX) return open;
    const batch: Call<Item, Result>[] = [];
    this.#open.set(group, batch);
    this.#environment.defer(() => {
      if (this.#open.get(group) === batch) this.#open.delete(group);
      void this.#run(batch, this.#environment.nowMs());
    });
    return batch;
  }

  /** The request is cancelled when all its callers have given up. */
  async #run(batch: readonly Call<Item, Result>[], beginMs: number): Promise<void> {
    const calls = batch.filter(({ options }) => options.signal?.aborted !== true);
    if (calls[0] === undefined) return;
    const options = { ...calls[0].options };
    if (options.timeoutMs !== undefined) options.timeoutMs -= this.#environment.nowMs() - beginMs;
    const signals = new Set(calls.map((call) => call.options.signal));
    let stops: (() => void)[] = [];
    if (signals.size > 1) {
      const abandoned = new AbortController();
      options.signal = abandoned.signal;
      let left = signals.size;
      stops = [...signals].map((signal) => whenAborted(signal, () => --left === 0 && abandoned.abort()));
    }
    try {
      const items = calls.map(({ item }) => item);
      const send = (): Promise<readonly Result[]> => this.#send(items, options);
      const results = await (calls[0].hasReserve ? usingReserve(send) : send());
      for (const [i, call] of calls.entries()) call.resolve(results[i] as Result);
    } catch (error) {
      for (const call of calls) {
        if (calls.length > 1 && isDivisible(error)) void this.#run([call], beginMs);
        else call.reject(error);
      }
    } finally {
      for (const stop of stops) stop();
    }
  }
}

export const commit = (connection: Connection, request: TxnRequestInit, options: CallOptions): Promise<TxnResponse> =>
  connection.unary(KVService.txn, resolveGuards(request), 'once', options).catch((error: RpcError) => {
    // A server may drop a large response before a retry fetches it. The caller then does not know which comparisons held.
    throw errors.responseNotKept.is(error) ? clientErrors.unknownOutcome(error) : error;
  });

export type Commits = Batcher<TxnRequestInit, TxnResponse>;

/** Nests concurrent transactions in one, in which each keeps its own comparisons. */
export const sharedCommits = (connection: Connection): Commits =>
  new Batcher(connection.environment, async (requests, options) => {
    if (requests.length === 1) return [await commit(connection, requests[0] as TxnRequestInit, options)];
    const success = requests.map((requestTxn) => ({ requestTxn }));
    const { header, responses } = await commit(connection, { success }, options);
    return responses.map(({ responseTxn }) => ({ ...(responseTxn as TxnResponse), header }));
  });
