// The entry point of the client library, which works with Hexkeep and with etcd 3.4 or later.

import { KVService, type TxnRequestInit } from '../../proto/gen/rpc.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import { Cluster } from './admin/cluster.js';
import { Maintenance } from './admin/maintenance.js';
import { Placements } from './admin/placement.js';
import { Times } from './admin/time.js';
import { Roles, Users } from './admin/users.js';
import { check, checkMessage, checkOptions, method as methodKind, oneOf } from './base/arguments.js';
import { EndpointsConnection } from './connection/connection.js';
import { optionsFromEnv } from './connection/from-env.js';
import { resolveGuards } from './connection/guard.js';
import { type CallKind, type CallOptions, type ConnectionOptions, callOptions } from './connection/options.js';
import { DEDUPLICATED } from './connection/requests.js';
import { type ClosableConnection, detectingRestores } from './connection/restore-detection.js';
import { Keys } from './keys.js';
import { Leases } from './lease/lease.js';

export { type Event, EventType, type KeyValue } from '../../proto/gen/kv.js';
export type { Permission } from '../../proto/gen/permission.js';
export type {
  AlarmMember,
  CompareInit,
  DeleteRangeResponse,
  HashKVResponse,
  LeaseKeepAliveResponse,
  Member,
  PutResponse,
  RangeResponse,
  RequestOpInit,
  ResponseHeader,
  ResponseOp,
  StatusResponse,
  TxnRequestInit,
  TxnResponse,
} from '../../proto/gen/rpc.js';
export { Code, RpcError } from '../errors.js';
export { Cluster } from './admin/cluster.js';
export { Maintenance } from './admin/maintenance.js';
export { type PlacementOptions, type PlacementStatus, Placements, type SequencerStatus } from './admin/placement.js';
export { Times } from './admin/time.js';
export { type KeysOfPermission, type PermissionKind, Roles, Users } from './admin/users.js';
export { type Bytes, FROM_KEY, jsonOf, prefixEnd, prefixRange, textOf } from './base/bytes.js';
export type {
  CallMetadata,
  CancellableCall,
  Certificates,
  Channel,
  ChannelSettings,
  ChannelStream,
  ChannelStreamHandlers,
  ClientEnvironment,
  ClientTimer,
  TlsOptions,
} from './base/environment.js';
export type { Sync, SyncOptions, SyncState, SyncStatus } from './base/sync.js';
export { AttemptCollection } from './collection/attempt.js';
export { CollectionCache } from './collection/cache.js';
export { type CollectionChange, CollectionWatcher } from './collection/changes.js';
export { InvalidValueError, type ReplaceOptions, type Schema, type SchemaResult, typed } from './collection/codec.js';
export { Collection, type CollectionReadOptions, type CollectionScanOptions } from './collection/collection.js';
export type { Credentials, CredentialsSource } from './connection/credentials.js';
export type { NamespaceOptions } from './connection/namespace.js';
export type {
  Attempt,
  CallKind,
  CallOptions,
  ConnectionOptions,
  ReadOptions,
  WriteOptions,
} from './connection/options.js';
export type { ClientSpan, ClientTracer } from './connection/tracing.js';
export { Keys } from './keys.js';
export {
  type AddOptions,
  type DeleteOptions,
  type GetOptions,
  Kv,
  type PutOptions,
  type RangeOptions,
} from './kv/kv.js';
export type { RangeSelection } from './kv/range-options.js';
export { type DeleteOpOptions, type Operator, op, type PutOpOptions, type SumBounds, Txn, when } from './kv/txn.js';
export { type GrantOptions, Leases, type SessionOptions } from './lease/lease.js';
export { Session } from './lease/session.js';
export { Elections, Leadership } from './locks/election.js';
export { Fence } from './locks/fence.js';
export { Held, type WaitOptions } from './locks/held.js';
export { HeldLock, type LockOptions, Locks, Semaphores } from './locks/lock.js';
export { Counter, type CounterAddOptions, Sequence } from './recipes/counters/counter.js';
export { Counters, type SequenceOptions } from './recipes/counters/counters.js';
export { MergeableCounter, type MergeableCounterOptions } from './recipes/counters/mergeable.js';
export { RateLimiter, type RateLimiterOptions } from './recipes/counters/rate-limiter.js';
export type { OutboxBatch, OutboxMessage } from './recipes/outbox/message.js';
export { Outbox, Outboxes, type OutboxWorkerOptions } from './recipes/outbox/outbox.js';
export type { OutboxStatus } from './recipes/outbox/status.js';
export { OwnerDirectory, type OwnerWaitOptions } from './recipes/ownership/directory.js';
export { OwnedResource, type UpcomingResource } from './recipes/ownership/owned.js';
export { type JoinOptions, Ownership, OwnershipGroup, type ResourceSpec } from './recipes/ownership/ownership.js';
export { type Deliver, OwnerRouter, type RouterOptions, type SendOptions } from './recipes/ownership/router.js';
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
  type QueueWorkerOptions,
  type WorkOptions,
} from './recipes/queue/queue.js';
export type { DeadLetter, QueueCounts, QueueStatus } from './recipes/queue/status.js';
export { type Instance, InstanceList } from './recipes/registry/instances.js';
export { type RegisterOptions, Registration } from './recipes/registry/registration.js';
export { Registry } from './recipes/registry/registry.js';
export type { SagaState, SagaStatus } from './recipes/saga/progress.js';
export { SagaRecords } from './recipes/saga/records.js';
export type { SagaContext, SagaStep } from './recipes/saga/runner.js';
export { Saga, type SagaOptions, Sagas, type SagaWorkerOptions, type SagaWorkOptions } from './recipes/saga/saga.js';
export type { SagaSummary } from './recipes/saga/status.js';
export type { ServiceCallOptions } from './recipes/service/caller/request.js';
export type { FinishedCall } from './recipes/service/cell/call.js';
export type { SendStatus } from './recipes/service/control/sends.js';
export type {
  CellState,
  CellValues,
  CellViews,
  MethodContext,
  MethodTools,
  QueryContext,
  Send,
  ServiceChanges,
  ServiceDefinition,
  Timers,
} from './recipes/service/definition.js';
export type { Change, MethodChange } from './recipes/service/deploy/changes.js';
export type { DeployCheck, DeployFinding } from './recipes/service/deploy/check.js';
export { CellCollection } from './recipes/service/method/state.js';
export { CellView } from './recipes/service/reads/view.js';
export { type CellClient, type CellSender, type ServeOptions, Service } from './recipes/service/service.js';
export { MethodError } from './recipes/service/stored/results.js';
export type { TimerRepeat, TimerTime } from './recipes/service/stored/timer-times.js';
export type { FailedCall } from './recipes/service/worker/bugs.js';
export { CellWorker } from './recipes/service/worker/worker.js';
export { PermanentError } from './recipes/shared/permanent-error.js';
export type { RetryDelayOptions, RetryOptions } from './recipes/shared/retry-policy.js';
export { RecipeWorker, type WorkerOptions } from './recipes/shared/worker.js';
export { type LinkedKeys, type LinkOptions, RegionLink } from './regions/link.js';
export type { RegionalOptions, RegionOptions } from './regions/options.js';
export { Region, RegionalClient } from './regions/regional-client.js';
export { StmAttempt, type StmOptions, type StmPart } from './stm/stm.js';
export { type CacheChange, type CacheOptions, type Followed, NearCache } from './watch/near-cache.js';
export { Watches, type WatchOptions } from './watch/watch.js';
export { type WatchBatch, WatchCompactedError, Watcher, WatchRestoredError } from './watch/watcher.js';

const callKind = oneOf('read', 'write', 'once');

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
   * Creates a client from the environment variables of `kvctl`. `options` take precedence. Throws if the endpoints are
   * missing, a value is invalid or a file cannot be read.
   *
   * It reads `KVCTL_ENDPOINTS`, `KVCTL_CACERT`, `KVCTL_CERT`, `KVCTL_KEY`, `KVCTL_USER`, `KVCTL_PASSWORD`,
   * `KVCTL_AUTH_JWT_TOKEN`, `KVCTL_INSECURE_TRANSPORT` and `KVCTL_INSECURE_SKIP_TLS_VERIFY`, or else their `ETCDCTL_`
   * forms. The files are read again for each connection, so renewed certificates need no restart.
   */
  static fromEnv(options: Partial<ConnectionOptions> = {}): Client {
    return new Client(optionsFromEnv(options));
  }

  /**
   * Calls any unary method of the generated services, with the client's endpoint selection and retries. A `read` is
   * always retried, and a `write` only if it certainly had no effect. `once` is for puts, deletes and transactions: it
   * adds an idempotency key, so that they can be retried safely. For other methods it means `write`.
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
    return this.#connection.unary(
      method,
      sent,
      kind === 'once' && !DEDUPLICATED.has(method.path) ? 'write' : kind,
      options,
    );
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
