// The client library: for Hexkeep, and for any etcd since 3.4.

import { KVService, type TxnRequestInit } from '../../proto/gen/rpc.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import { check, checkMessage, checkOptions, method as methodKind, oneOf, refuseOptions, signal } from './arguments.js';
import type { Bytes } from './bytes.js';
import { Cluster } from './cluster.js';
import { type Connection, EndpointsConnection } from './connection/connection.js';
import { type CallKind, type CallOptions, type ConnectionOptions, callOptions } from './connection/options.js';
import { resolveGuards } from './guard.js';
import { Kv } from './kv.js';
import { Leases } from './lease/lease.js';
import { Candidates } from './locks/candidates.js';
import { Elections } from './locks/election.js';
import { Locks, Semaphores } from './locks/lock.js';
import { Maintenance } from './maintenance.js';
import { NamespacedConnection } from './namespace.js';
import { atomically, type StmAttempt, type StmOptions } from './stm.js';
import { Roles, Users } from './users.js';
import { type Followed, NearCache, snapshotThenWatch } from './watch/near-cache.js';
import { Watches } from './watch/watch.js';

export { type Event, EventType, type KeyValue } from '../../proto/gen/kv.js';
export type { Permission } from '../../proto/gen/permission.js';
export { Code, RpcError } from '../errors.js';
export { type Bytes, FROM_KEY, jsonOf, prefixEnd, prefixRange, textOf } from './bytes.js';
export { Cluster } from './cluster.js';
export type {
  CallMetadata,
  CancellableCall,
  Channel,
  ChannelSettings,
  ChannelStream,
  ChannelStreamHandlers,
  ClientEnvironment,
  ClientTimer,
  TlsOptions,
} from './connection/environment.js';
export type { Credentials } from './connection/login.js';
export type {
  Attempt,
  CallKind,
  CallOptions,
  ConnectionOptions,
  ReadOptions,
  WriteOptions,
} from './connection/options.js';
export { type DeleteOptions, type GetOptions, Kv, type PutOptions, type RangeOptions } from './kv.js';
export { Leases } from './lease/lease.js';
export { Session } from './lease/session.js';
export { Elections, Leadership } from './locks/election.js';
export { Fence } from './locks/fence.js';
export { Held, type WaitOptions } from './locks/held.js';
export { HeldLock, type LockOptions, Locks, Semaphores } from './locks/lock.js';
export { Maintenance } from './maintenance.js';
export { StmAttempt, type StmOptions } from './stm.js';
export { type Operator, op, Txn, when } from './txn.js';
export { type KeysOfPermission, type PermissionKind, Roles, Users } from './users.js';
export { type CacheChange, type Followed, NearCache } from './watch/near-cache.js';
export { Watches, type WatchOptions } from './watch/watch.js';
export { type WatchBatch, WatchCompactedError, Watcher } from './watch/watcher.js';

const callKind = oneOf('read', 'write', 'once');

/** What a client does with keys: all of the cluster's, or those of a namespace. */
export class Keys {
  readonly kv: Kv;
  readonly watch: Watches;
  readonly lock: Locks;
  readonly semaphore: Semaphores;
  readonly election: Elections;
  readonly #connection: Connection;
  readonly #children = new Set<{ close(): void }>();

  constructor(connection: Connection) {
    this.#connection = connection;
    this.kv = new Kv(connection);
    this.watch = new Watches(connection);
    const candidates = new Candidates(connection, this.watch);
    this.lock = new Locks(candidates);
    this.semaphore = new Semaphores(candidates);
    this.election = new Elections(connection, candidates, this.watch);
  }

  /**
   * The keys that begin with `prefix`, as if there were no others: it is put before all keys that go in, and taken off those
   * that come out. Sessions and leases are the client's. Throws TypeError for an empty prefix.
   */
  namespace(prefix: Bytes): Keys {
    const keys = new Keys(new NamespacedConnection(this.#connection, prefix));
    this.#children.add(keys);
    return keys;
  }

  /**
   * Runs `action`, which reads and writes through the attempt that it is given, until nothing that it read has changed when
   * its writes take effect: then all of them do, at once. It may run several times, so it must do nothing else that counts.
   * Rejects with what it throws, with ABORTED after too many attempts, and as calls do.
   */
  atomically<T>(action: (attempt: StmAttempt) => Promise<T> | T, options?: StmOptions): Promise<T> {
    return atomically(this.#connection, this.kv, action, options);
  }

  /** All keys that begin with `prefix`, and a watch that goes on from there: nothing is missed, nothing told twice. */
  async snapshotThenWatch(prefix: Bytes, options: { readonly signal?: AbortSignal } = {}): Promise<Followed> {
    checkOptions(options, { signal });
    return snapshotThenWatch(this.kv, this.watch, prefix, options.signal);
  }

  /** Holds all keys that begin with `prefix` in this process, and follows their changes. Resolves when they are here. `timeoutMs` limits the first read, and `signal` closes the cache. */
  async cache(prefix: Bytes, options: CallOptions = {}): Promise<NearCache> {
    checkOptions(options, callOptions);
    const cache = await NearCache.open(this.#connection, this.kv, this.watch, prefix, options);
    this.#children.add(cache);
    cache.signal.addEventListener('abort', () => this.#children.delete(cache), { once: true });
    return cache;
  }

  /** Ends watches, caches and namespaces. */
  close(): void {
    for (const child of this.#children) child.close();
    this.watch.close();
  }
}

refuseOptions(Keys.prototype, ['namespace']);

/**
 * Talks to a cluster. Cheap to make; connects at the first call and holds its connections until
 * `close`, which leaves no timer and no socket behind.
 */
export class Client extends Keys {
  readonly lease: Leases;
  readonly maintenance: Maintenance;
  readonly cluster: Cluster;
  readonly users: Users;
  readonly roles: Roles;
  readonly #connection: EndpointsConnection;

  /** Throws TypeError when there is no endpoint, or one is not an address. */
  constructor(options: ConnectionOptions) {
    const connection = new EndpointsConnection(options);
    super(connection);
    this.#connection = connection;
    this.lease = new Leases(connection);
    this.maintenance = new Maintenance(connection);
    this.cluster = new Cluster(connection);
    this.users = new Users(connection);
    this.roles = new Roles(connection);
  }

  /**
   * Any unary method of the generated services, with the same choice of endpoint and the same
   * retries: a `read` is repeated freely, a `write` only while it is certain to have had no effect, and `once` is for
   * puts, deletions and transactions, which the server knows by their names.
   */
  async call<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: CallOptions = {},
  ): Promise<Res> {
    check('method', method, methodKind);
    checkMessage('request', request, method.request);
    check('kind', kind, callKind);
    checkOptions(options, callOptions);
    const sent = method.path === KVService.txn.path ? (resolveGuards(request as TxnRequestInit) as ReqInit) : request;
    return this.#connection.unary(method, sent, kind, options);
  }

  /**
   * Ends calls and watches. Sessions are abandoned: their leases, and what hangs on them, end by
   * themselves; close the sessions before to have that at once.
   */
  override close(): void {
    super.close();
    this.lease.close();
    this.#connection.close();
  }
  [Symbol.dispose](): void {
    this.close();
  }
}
