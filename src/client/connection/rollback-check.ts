// Notices a cluster that has lost writes but kept its identity, as after a rollback of its volumes
// (docs/design/membership.md). Members restart for that, so the client checks after each new connection that the cluster
// still has the newest revision and the newest put that it has seen. This uses only reads, and so works with etcd too.

import { EventType } from '../../../proto/gen/kv.js';
import {
  FilterType,
  KVService,
  type PutRequestInit,
  type RangeRequestInit,
  type RequestOpInit,
  type ResponseHeader,
  type TxnRequestInit,
  type TxnResponse,
  type WatchRequestInit,
  type WatchResponse,
  WatchService,
} from '../../../proto/gen/rpc.js';
import { Code, errors, type RpcError } from '../../errors.js';
import { FROM_KEY } from '../base/bytes.js';
import { pause } from '../base/timing.js';
import type { ClusterBinding } from './cluster-binding.js';
import type { Connection } from './connection.js';
import type { Endpoint } from './endpoints.js';

const RETRY_MS = 1_000;
const TRANSIENT: ReadonlySet<Code> = new Set([Code.unavailable, Code.deadlineExceeded, Code.resourceExhausted]);

/** A read that must succeed. With `isPut`, it must find that the key was written at that revision. */
interface Probe {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly isPut: boolean;
  /** The same revision may have deleted the key without the client's knowledge. */
  readonly mayBeDeleted?: boolean;
}

/** The key that a request reads or puts. For a transaction, it is the first put of each branch. */
interface RequestKeys {
  readonly key: Uint8Array | undefined;
  readonly onFailure?: Uint8Array | undefined;
}

const copyOf = (key: Uint8Array | undefined): Uint8Array | undefined => key && Buffer.from(key);

function deletes(ops: readonly RequestOpInit[] = [], key: Uint8Array): boolean {
  return ops.some(({ requestDeleteRange: range, requestTxn: txn }) => {
    if (txn !== undefined) return deletes(txn.success, key) || deletes(txn.failure, key);
    if (range?.key === undefined || Buffer.compare(range.key, key) > 0) return false;
    const { rangeEnd: end = Buffer.of() } = range;
    if (end.length === 0) return Buffer.compare(range.key, key) === 0;
    return Buffer.compare(end, FROM_KEY) === 0 || Buffer.compare(key, end) < 0;
  });
}

/** A put that its own transaction may delete again leaves nothing to look for. */
function firstPutOf(ops: readonly RequestOpInit[] | undefined): Uint8Array | undefined {
  const key = ops?.find(({ requestPut }) => requestPut !== undefined)?.requestPut?.key;
  return key === undefined || deletes(ops, key) ? undefined : copyOf(key);
}

/** Belongs to one binding, and works only while that has sessions or watches. */
export class RollbackCheck {
  readonly #connection: Connection;
  readonly #binding: ClusterBinding;
  readonly #closing: AbortSignal;
  readonly #onLoss: (endpoint: Endpoint | undefined) => Promise<void>;
  /** The value of `Endpoint.changes` at the endpoint's last response. */
  #connections = new WeakMap<Endpoint, number>();
  #revision = 0;
  #put: Probe | undefined;
  /** A key that the client has read or watched, so that it is permitted to probe it. */
  #readable: Uint8Array | undefined;
  /** What the client had seen before the earliest new connection whose check has not begun. */
  #due: readonly Probe[] | undefined;
  #isChecking = false;
  /** Set once a watch has left out deletions. */
  #missesDeletions = false;

  /** `onLoss` is called with the endpoint that lacks something. */
  constructor(
    connection: Connection,
    binding: ClusterBinding,
    closing: AbortSignal,
    onLoss: (endpoint: Endpoint | undefined) => Promise<void>,
  ) {
    this.#connection = connection;
    this.#binding = binding;
    this.#closing = closing;
    this.#onLoss = onLoss;
  }

  /** Call when a stream has failed. Behind a proxy, that is the only sign of a restart. */
  interrupted(): void {
    this.#connections = new WeakMap();
  }

  /** Call for each message that is sent on a stream. */
  sent(message: unknown): void {
    const { key, filters } = (message as WatchRequestInit).createRequest ?? {};
    this.#missesDeletions ||= filters?.includes(FilterType.NODELETE) === true;
    if (key !== undefined) this.#readable = Buffer.from(key);
  }

  /** Call before a unary request is sent. The keys are copied, because the caller may use its buffers again at once. */
  keysOf(path: string, request: unknown): RequestKeys | undefined {
    if (!this.#binding.hasDependents) return undefined;
    if (path === KVService.put.path || (path === KVService.range.path && this.#readable === undefined))
      return { key: copyOf((request as PutRequestInit | RangeRequestInit).key) };
    if (path !== KVService.txn.path) return undefined;
    const { success, failure } = request as TxnRequestInit;
    return { key: firstPutOf(success), onFailure: firstPutOf(failure) };
  }

  /** Call for each response. A stream's response has no `keys`. */
  received(endpoint: Endpoint | undefined, path: string, response: unknown, keys?: RequestKeys): void {
    const isNew = endpoint !== undefined && this.#connections.get(endpoint) !== endpoint.changes;
    if (isNew) this.#connections.set(endpoint, endpoint.changes);
    if (!this.#binding.hasDependents) {
      this.#revision = 0;
      this.#put = undefined;
      return;
    }
    // The response may be from after the rollback, so it must not be a part of what is checked.
    if (isNew) this.#schedule();
    const revision = (response as { header?: ResponseHeader }).header?.revision ?? 0;
    if (path === WatchService.watch.path) {
      this.#sawEvents(response as WatchResponse);
    } else if (path === KVService.put.path) {
      this.#sawPut(keys?.key, revision);
    } else if (path === KVService.txn.path) {
      this.#sawPut((response as TxnResponse).succeeded ? keys?.key : keys?.onFailure, revision);
    } else if (path === KVService.range.path) {
      this.#readable ??= keys?.key;
    } else if (path !== KVService.deleteRange.path) return;
    this.#revision = Math.max(this.#revision, revision);
  }

  #sawEvents({ events, fragment }: WatchResponse): void {
    const at = events.findLastIndex(({ type }) => type === EventType.PUT);
    const put = events[at]?.kv;
    if (put === undefined) return;
    const isDeleted = events
      .slice(at + 1)
      .some(({ kv }) => kv?.modRevision === put.modRevision && Buffer.compare(kv.key, put.key) === 0);
    this.#sawPut(copyOf(put.key), put.modRevision, isDeleted || fragment || this.#missesDeletions);
  }

  #sawPut(key: Uint8Array | undefined, revision: number, mayBeDeleted = false): void {
    if (key !== undefined && revision > (this.#put?.revision ?? 0))
      this.#put = { key, revision, isPut: true, mayBeDeleted };
  }

  #schedule(): void {
    const key = this.#readable ?? this.#put?.key;
    if (key === undefined || this.#revision === 0) return;
    const newest = { key, revision: this.#revision, isPut: false };
    this.#due ??= this.#put === undefined ? [newest] : [newest, this.#put];
    if (!this.#isChecking) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isChecking = true;
    while (this.#due !== undefined) {
      const probes = this.#due;
      this.#due = undefined;
      await Promise.all(probes.map((probe) => this.#check(probe)));
    }
    this.#isChecking = false;
  }

  /** A read that is refused, or whose revision is compacted, proves nothing. */
  async #check({ key, revision, isPut, mayBeDeleted }: Probe): Promise<void> {
    const signal = this.#closing;
    while (this.#binding.hasDependents && !signal.aborted) {
      const route: { endpoint?: Endpoint } = {};
      try {
        const request = { key, revision, keysOnly: true };
        const { kvs } = await this.#connection.unary(KVService.range, request, 'read', { signal, route });
        if (!isPut || kvs[0]?.modRevision === revision || (mayBeDeleted && kvs.length === 0)) return;
      } catch (error) {
        if (TRANSIENT.has((error as RpcError).code)) {
          await pause(this.#connection.environment, RETRY_MS, signal).catch(() => {});
          continue;
        }
        if (!errors.futureRevision.is(error)) return;
      }
      return this.#onLoss(route.endpoint);
    }
  }
}
