// The entry point of the client library, which works with Hexkeep and with etcd 3.4 or later.

import { KVService, type TxnRequestInit } from '../../proto/gen/rpc.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import {
  check,
  checkMessage,
  checkOptions,
  method as methodKind,
  oneOf,
  refusal,
  refuseOptions,
  signal,
} from './arguments.js';
import { type Bytes, toBytes } from './bytes.js';
import { Cluster } from './cluster.js';
import { type Connection, EndpointsConnection } from './connection/connection.js';
import { type CallKind, type CallOptions, type ConnectionOptions, callOptions } from './connection/options.js';
import { type ClosableConnection, detectingRestores } from './connection/restore-detection.js';
import { resolveGuards } from './guard.js';
import { Kv } from './kv.js';
import { Leases } from './lease/lease.js';
import { Candidates } from './locks/candidates.js';
import { Elections } from './locks/election.js';
import { Locks, Semaphores } from './locks/lock.js';
import { Maintenance } from './maintenance.js';
import { NamespacedConnection } from './namespace.js';
import { Placements } from './placement.js';
import { Counters } from './recipes/counters/counters.js';
import { Outboxes } from './recipes/outbox/outbox.js';
import { Ownership } from './recipes/ownership/ownership.js';
import { Queues } from './recipes/queue/queue.js';
import { Registry } from './recipes/registry/registry.js';
import { Sagas } from './recipes/saga/saga.js';
import { FailoverConnection } from './regions/failover.js';
import { type Access, KeyMap } from './regions/key-map.js';
import { type LinkOptions, RegionLink } from './regions/link.js';
import { checkRegionalOptions, type RegionalOptions } from './regions/options.js';
import { confined, RoutedKv, routedWatches } from './regions/routed.js';
import { atomically, type StmAttempt, type StmOptions } from './stm.js';
import { Times } from './time.js';
import { Roles, Users } from './users.js';
import { type CacheOptions, cacheOptions, type Followed, NearCache, snapshotThenWatch } from './watch/near-cache.js';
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
export type { ClientSpan, ClientTracer } from './connection/tracing.js';
export { type AddOptions, type DeleteOptions, type GetOptions, Kv, type PutOptions, type RangeOptions } from './kv.js';
export { Leases } from './lease/lease.js';
export { Session } from './lease/session.js';
export { Elections, Leadership } from './locks/election.js';
export { Fence } from './locks/fence.js';
export { Held, type WaitOptions } from './locks/held.js';
export { HeldLock, type LockOptions, Locks, Semaphores } from './locks/lock.js';
export { Maintenance } from './maintenance.js';
export { type PlacementOptions, type PlacementStatus, Placements, type SequencerStatus } from './placement.js';
export { Counter, type CounterAddOptions, Sequence } from './recipes/counters/counter.js';
export { Counters, type SequenceOptions } from './recipes/counters/counters.js';
export { MergeableCounter, type MergeableCounterOptions } from './recipes/counters/mergeable.js';
export { RateLimiter, type RateLimiterOptions } from './recipes/counters/rate-limiter.js';
export { Outbox, Outboxes, type OutboxMessage } from './recipes/outbox/outbox.js';
export type { OutboxStatus } from './recipes/outbox/status.js';
export { OwnerDirectory, type OwnerWaitOptions } from './recipes/ownership/directory.js';
export { OwnedResource } from './recipes/ownership/owned.js';
export { type JoinOptions, Ownership, OwnershipGroup, type ResourceSpec } from './recipes/ownership/ownership.js';
export type {
  GroupStatus,
  Owner,
  ResourceState,
  ResourceStatus,
  WorkerState,
  WorkerStatus,
} from './recipes/ownership/status.js';
export { OwnershipWorker } from './recipes/ownership/worker.js';
export { type FailOptions, Job } from './recipes/queue/job.js';
export {
  type EnqueueOptions,
  Queue,
  Queues,
  type WorkOptions,
} from './recipes/queue/queue.js';
export type { DeadLetter, QueueCounts, QueueStatus } from './recipes/queue/status.js';
export { type Instance, InstanceList } from './recipes/registry/instances.js';
export { type RegisterOptions, Registration } from './recipes/registry/registration.js';
export { Registry } from './recipes/registry/registry.js';
export type { SagaState, SagaStatus } from './recipes/saga/progress.js';
export { SagaRecords } from './recipes/saga/records.js';
export type { SagaContext, SagaStep } from './recipes/saga/runner.js';
export { Saga, type SagaOptions, Sagas, type SagaWorkOptions } from './recipes/saga/saga.js';
export type { SagaSummary } from './recipes/saga/status.js';
export { type LinkedKeys, type LinkOptions, RegionLink } from './regions/link.js';
export type { RegionalOptions, RegionOptions } from './regions/options.js';
export { StmAttempt, type StmOptions, type StmPart } from './stm.js';
export { Times } from './time.js';
export { type Operator, op, type SumBounds, Txn, when } from './txn.js';
export { type KeysOfPermission, type PermissionKind, Roles, Users } from './users.js';
export { type CacheChange, type CacheOptions, type Followed, NearCache } from './watch/near-cache.js';
export { Watches, type WatchOptions } from './watch/watch.js';
export { type WatchBatch, WatchCompactedError, Watcher, WatchRestoredError } from './watch/watcher.js';

const callKind = oneOf('read', 'write', 'once');

/** The operations on keys, either in the whole keyspace or in a namespace. */
export class Keys {
  readonly kv: Kv;
  readonly watch: Watches;
  readonly lock: Locks;
  readonly semaphore: Semaphores;
  readonly election: Elections;
  readonly counter: Counters;
  readonly registry: Registry;
  readonly queue: Queues;
  readonly outbox: Outboxes;
  readonly saga: Sagas;
  readonly ownership: Ownership;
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
    this.counter = new Counters(connection);
    this.registry = new Registry(connection, this.kv, this.watch, (prefix, options) => this.cache(prefix, options));
    this.#children.add(this.counter).add(this.registry);
    this.queue = new Queues(connection, this.watch);
    this.outbox = new Outboxes(connection, this.watch, this.lock);
    this.saga = new Sagas(connection, this.watch);
    this.ownership = new Ownership(connection, this.kv, this.watch);
    this.#children.add(this.ownership);
  }

  /**
   * Returns a view of the keys that start with `prefix`. The prefix is added to keys in requests and removed from keys
   * in responses. Sessions and leases are shared with the client. Throws TypeError for an empty prefix.
   */
  namespace(prefix: Bytes): Keys {
    const keys = new Keys(new NamespacedConnection(this.#connection, prefix));
    this.#children.add(keys);
    return keys;
  }

  /**
   * Runs `action`, which reads and writes through the given attempt, and commits its writes atomically. If a key that
   * it read has changed by then, `action` runs again, so it must have no other side effects. Rejects with the error
   * that `action` throws, with ABORTED after too many conflicts, with FAILED_PRECONDITION if `options.guard` does not
   * hold, or with the error of a failed request.
   */
  atomically<T>(action: (attempt: StmAttempt) => Promise<T> | T, options?: StmOptions): Promise<T> {
    return atomically(this.#connection, this.kv, action, options);
  }

  /**
   * Reads all keys that start with `prefix`, and starts a watch at the next revision, so no change is missed or
   * repeated.
   */
  async snapshotThenWatch(prefix: Bytes, options: { readonly signal?: AbortSignal } = {}): Promise<Followed> {
    checkOptions(options, { signal });
    return snapshotThenWatch(this.kv, this.watch, prefix, options.signal);
  }

  /**
   * Loads all keys that start with `prefix` into memory and keeps them up to date. Resolves once they are loaded.
   * `timeoutMs` limits the initial read, and `signal` closes the cache.
   */
  async cache(prefix: Bytes, options: CacheOptions = {}): Promise<NearCache> {
    checkOptions(options, cacheOptions);
    const cache = await NearCache.open(this.#connection, this.kv, this.watch, prefix, options);
    this.#children.add(cache);
    cache.signal.addEventListener('abort', () => this.#children.delete(cache), { once: true });
    return cache;
  }

  /** Closes all watches, caches and namespaces, and stops the workers of ownership groups. */
  close(): void {
    for (const child of this.#children) child.close();
    this.watch.close();
  }
}

refuseOptions(Keys.prototype, ['namespace']);

/**
 * A client of one cluster. It connects on the first request and keeps its connections until `close`, which releases all
 * timers and sockets.
 */
export class Client extends Keys {
  readonly lease: Leases;
  readonly maintenance: Maintenance;
  readonly cluster: Cluster;
  readonly placement: Placements;
  readonly users: Users;
  readonly roles: Roles;
  readonly time: Times;
  readonly #connection: ClosableConnection;

  /** Throws TypeError if there are no endpoints, or if an endpoint or option is invalid. */
  constructor(options: ConnectionOptions) {
    const connection = detectingRestores(new EndpointsConnection(options), options);
    super(connection);
    this.#connection = connection;
    this.lease = new Leases(connection);
    this.maintenance = new Maintenance(connection);
    this.cluster = new Cluster(connection);
    this.placement = new Placements(connection);
    this.users = new Users(connection);
    this.roles = new Roles(connection);
    this.time = new Times(connection);
  }

  /**
   * Calls any unary method of the generated services, with the client's endpoint selection and retries. A `read` is
   * always retried, and a `write` only if it certainly had no effect. `once` is for puts, deletes and transactions: it
   * adds an idempotency key, so that they can be retried safely.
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
   * Cancels requests and watches, and abandons sessions: their leases, keys and locks remain until the TTL expires.
   * Close the sessions first to release them immediately.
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

/** The keys, recipes and leases of one region's cluster. Its reads and writes refuse keys that belong to another region. */
export class Region extends Keys {
  readonly name: string;
  readonly lease: Leases;
  readonly #failover: { readonly hasFailedOver: boolean };

  constructor(name: string, connection: Connection, failover: { readonly hasFailedOver: boolean }) {
    super(connection);
    this.name = name;
    this.lease = new Leases(connection);
    this.#failover = failover;
  }

  /** Whether requests go to the region's promoted standby. */
  get hasFailedOver(): boolean {
    return this.#failover.hasFailedOver;
  }

  /** Closes watches and workers, and abandons sessions. */
  override close(): void {
    super.close();
    this.lease.close();
  }
}

/**
 * A client of one cluster per region. It connects to a region at the first request for it. Revisions, tokens and leases
 * have a meaning only in their own region.
 */
export class RegionalClient implements Disposable {
  /**
   * Sends each request to the region of its keys, and reads mirrored keys from the local copy. A request fails with
   * FAILED_PRECONDITION if it needs two regions, and with INVALID_ARGUMENT if no region has its key.
   */
  readonly kv: Kv;
  /** Starts each watch in the region of its keys. Throws like `kv`. */
  readonly watch: Pick<Watches, 'key' | 'prefix' | 'range'>;
  /** The region in which this process runs. */
  readonly local: Region;
  readonly #options: RegionalOptions;
  readonly #map: KeyMap;
  readonly #regions = new Map<string, { readonly region: Region; readonly connection: ClosableConnection }>();
  readonly #links: RegionLink[] = [];

  /** Throws TypeError if an option is invalid, or if prefixes overlap. */
  constructor(options: RegionalOptions) {
    checkRegionalOptions(options);
    this.#options = options;
    const map = new KeyMap(options);
    this.#map = map;
    for (const [name, settings] of Object.entries(options.regions)) {
      const failover = new FailoverConnection(name, settings);
      const connection = detectingRestores(failover, settings);
      this.#regions.set(name, { region: new Region(name, confined(connection, name, map), failover), connection });
    }
    const route = (accesses: readonly Access[]) => this.#named(map.route(accesses));
    this.local = this.region(options.local);
    this.kv = new RoutedKv(this.#named(options.local).connection, (accesses) => route(accesses).connection);
    this.watch = routedWatches((access) => route([access]).region.watch);
  }

  #named(name: string): { readonly region: Region; readonly connection: ClosableConnection } {
    const found = this.#regions.get(name);
    if (found !== undefined) return found;
    throw refusal('name', name, { takes: `one of the regions (${[...this.#regions.keys()].join(', ')})` });
  }

  /** Throws TypeError for an unknown name. */
  region(name: string): Region {
    return this.#named(name).region;
  }

  /** The region that writes `key`. Throws INVALID_ARGUMENT if there is none. */
  regionOf(key: Bytes): Region {
    return this.region(this.#map.route([{ key: toBytes(key), writes: true }]));
  }

  /** Starts copying the other regions' mirrored prefixes and counters into the local one, as `kvctl region link` does. */
  link(options: LinkOptions = {}): RegionLink {
    const link = new RegionLink(this.#options, (name) => this.#named(name).connection, options);
    this.#links.push(link);
    return link;
  }

  /** Like `Client.close`, for all regions and links. */
  close(): void {
    for (const link of this.#links) link.close();
    for (const { region, connection } of this.#regions.values()) {
      region.close();
      connection.close();
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

refuseOptions(RegionalClient.prototype, ['region', 'regionOf']);
