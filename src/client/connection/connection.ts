// Sends requests to a healthy endpoint, and retries them on another one when that is safe.

import { ServerService, SessionsService } from '../../../proto/gen/hexkeep.js';
import {
  KVService,
  LeaseService,
  type PutRequestInit,
  type WatchCreateRequestInit,
  WatchService,
} from '../../../proto/gen/rpc.js';
import {
  IDEMPOTENCY_CAPABILITY,
  MAX_STALENESS_MS,
  PAIR,
  PIPELINE_CAPABILITY,
  ROUTES_CAPABILITY,
} from '../../../proto/metadata.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { afterEffect, Code, clientErrors, errors, RpcError, recognise } from '../../errors.js';
import { check, checkOptions, texts } from '../base/arguments.js';
import { callSafely } from '../base/callbacks.js';
import { withCallerStack } from '../base/caller-stack.js';
import { waitForShared, whenAborted } from '../base/cancellation.js';
import { type CallMetadata, type ClientEnvironment, tlsOptions } from '../base/environment.js';
import { messageWithToJson } from '../base/json.js';
import { backoffMs, isRefused, untilWoken } from '../base/timing.js';
import type { ClusterBinding } from './cluster-binding.js';
import { checkCredentials } from './credentials.js';
import { admitRequest } from './direct-writes.js';
import { type Endpoint, Endpoints, parseEndpoint } from './endpoints.js';
import { grpcEnvironment } from './grpc-environment.js';
import { type NamedWrite, WriteNames } from './idempotency-keys.js';
import { isSerializable, keyOf, Routes } from './leader-cache.js';
import { Login, needsToken, RENEWALS_MAX } from './login.js';
import { Nearest } from './nearest.js';
import {
  CALL_TIMEOUT_MS_DEFAULT,
  type CallKind,
  type ConnectionOptions,
  connectionOptions,
  type StreamOptions,
  type UnaryOptions,
} from './options.js';
import { checkEncrypted } from './plaintext.js';
import { mayWrite } from './requests.js';
import { isUsingReserve, withDefaultReserve } from './reserve-context.js';
import { Spreading } from './spreading.js';
import { type ClientStream, openStream, type StreamHandlers } from './stream.js';
import { testEnvironmentFor } from './test-environment.js';
import { type ClientTracer, checkTracer, startAttemptSpan } from './tracing.js';

interface EncodedRequest {
  readonly path: string;
  readonly request: unknown;
  readonly body: Uint8Array;
  readonly kind: CallKind;
  /** The key that selects the endpoint, if there is one. */
  readonly key: Uint8Array | undefined;
  /** A serializable or bounded-staleness read, which any replica can serve. */
  readonly allowsStale: boolean;
}

/** The streams that stay open, and that their owners reopen when they fail. They go to a near endpoint. */
export const STANDING_STREAMS: ReadonlySet<string> = new Set([
  WatchService.watch.path,
  LeaseService.leaseKeepAlive.path,
  SessionsService.keep.path,
]);

/** With less time left than this, an attempt may use all of it instead of half. */
const HALVED_MS_MIN = 200;
/** Servers remember a write's idempotency key for a minute. A later retry would be applied a second time. */
const WRITE_RETRY_WINDOW_MS = 50_000;
/**
 * The timeout of the request for the server's capabilities, which doubles after each timeout. Pipelining is off until
 * that request succeeds, so an overloaded process must not keep timing out on it.
 */
const DESCRIBE_TIMEOUT_MS_MIN = 1_000;
const DESCRIBE_TIMEOUT_MS_MAX = 8_000;
const RETRY_PAUSE_MS_MIN = 20;
const RETRY_PAUSE_MS_MAX = 500;
const UNKNOWN_ATTEMPT = 'an earlier attempt may have taken effect';

/** Sends requests to a cluster. The rest of the library is built on this interface. */
export interface Connection {
  readonly environment: ClientEnvironment;
  readonly closed: boolean;
  /** The history of the cluster that the client is following. Undefined if it does not detect restores. */
  readonly binding?: ClusterBinding | undefined;
  /** The client's option of this name. */
  readonly tracer?: ClientTracer | undefined;
  /** Set in a namespace: the client's own connection, and the full prefix that is added to keys. */
  readonly namespace?: { readonly root: Connection; readonly prefix: Uint8Array };
  /**
   * The partition of all keys under `prefix`, or undefined if they may be in several. It may be out of date, so it only says which
   * requests are worth combining. A namespace leaves it to its root.
   */
  partitionOfPrefix?(prefix: Uint8Array): number | undefined;
  /** Throws RpcError if this connection must not watch these keys. */
  checkWatch?(range: Pick<WatchCreateRequestInit, 'key' | 'rangeEnd'>): void;
  /**
   * Sends a unary request. Rejects with the server's RpcError, or with DEADLINE_EXCEEDED, CANCELLED or UNAVAILABLE;
   * `retryable` then means that the request had no effect. `onUncertain` is called for each failed attempt that may
   * have been applied, or may still be.
   */
  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: UnaryOptions,
    onUncertain?: () => void,
  ): Promise<Res>;
  /** Opens a bidirectional or server stream to one endpoint. Rejects with RpcError if no endpoint is reachable. */
  stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
  ): Promise<ClientStream<ReqInit>>;
}

/**
 * A connection as the client that has created it sees it.
 */
export interface OwnConnection extends Connection {
  stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
    options?: StreamOptions,
  ): Promise<ClientStream<ReqInit>>;
  /** Called when the endpoints belong to another cluster, which may be etcd or another release. */
  forgetCapabilities(): void;
  close(): void;
}

export class EndpointsConnection implements OwnConnection {
  readonly environment: ClientEnvironment;
  readonly #endpoints: Endpoints;
  readonly #callTimeoutMs: number;
  readonly #connectTimeoutMs: number;
  readonly #progressIntervalMs: number;
  readonly #writes: WriteNames;
  readonly #retryWrites: boolean;
  readonly #pipelining: boolean;
  /** Undefined if requests go to the endpoints round-robin. */
  readonly #routes: Routes | undefined;
  /** The same table, which then only serves `partitionOfPrefix`. */
  readonly #partitions: Routes;
  readonly #spreading: Spreading | undefined;
  readonly #nearest: Nearest | undefined;
  readonly #onAttempt: ConnectionOptions['onAttempt'];
  readonly tracer: ClientTracer | undefined;
  readonly #login: Login | undefined;
  /** The servers' features beyond etcd's API. Undefined until a server has reported them. */
  #capabilities: readonly string[] | undefined;
  #describing: Promise<void> | undefined;
  #describeTimeoutMs = DESCRIBE_TIMEOUT_MS_MIN;
  /** The unary requests in flight. */
  readonly #calls = new Set<{ cancel(): void }>();
  /** Each ends the pause before a retry. */
  readonly #pausing = new Set<() => void>();
  #closed = false;

  /** Throws TypeError for an invalid endpoint or option. */
  constructor(options: ConnectionOptions) {
    checkOptions(options, connectionOptions);
    check('options.endpoints', options.endpoints, texts);
    if (options.tls !== undefined) checkOptions(options.tls, tlsOptions, 'options.tls');
    if (typeof options.credentials === 'object') checkCredentials(options.credentials);
    if (options.tracer !== undefined) checkTracer(options.tracer);
    if (options.endpoints.length === 0) throw new TypeError('at least one endpoint is needed');
    if (options.tls !== undefined) checkEncrypted(options.endpoints, options.tls);
    const addresses = options.endpoints.map((endpoint) => parseEndpoint(endpoint, options.tls));
    const environment = options.environment ?? testEnvironmentFor(addresses) ?? grpcEnvironment;
    this.environment = environment;
    const settings = {
      keepaliveTimeMs: options.keepaliveTimeMs ?? 6_000,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs ?? 2_000,
      connectTimeoutMs: options.connectTimeoutMs ?? 5_000,
    };
    this.#endpoints = new Endpoints(environment, addresses, settings);
    const { all } = this.#endpoints;
    this.#callTimeoutMs = options.callTimeoutMs ?? CALL_TIMEOUT_MS_DEFAULT;
    this.#login = options.credentials && new Login(options.credentials, this, this.#callTimeoutMs);
    const identity = (): CallMetadata | undefined => (this.#login === undefined ? {} : this.#login.present);
    this.#partitions = new Routes(environment, all, identity);
    if (options.routing !== false && all.length > 1) this.#routes = this.#partitions;
    this.#spreading = this.#routes && new Spreading(environment, this.#routes);
    if ((options.nearest ?? options.routing) !== false && all.length > 1) this.#nearest = new Nearest(environment, all);
    this.#connectTimeoutMs = settings.connectTimeoutMs;
    this.#progressIntervalMs = options.watchProgressIntervalMs ?? 5_000;
    this.#retryWrites = options.retryWrites ?? true;
    this.#pipelining = options.pipelining ?? true;
    this.#onAttempt = options.onAttempt;
    this.tracer = options.tracer;
    this.#writes = new WriteNames(environment);
  }

  get closed(): boolean {
    return this.#closed;
  }

  partitionOfPrefix(prefix: Uint8Array): number | undefined {
    return this.#can(ROUTES_CAPABILITY) && !this.#closed ? this.#partitions.partitionOfPrefix(prefix) : FIRST_PARTITION;
  }

  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: UnaryOptions = {},
    onUncertain?: () => void,
  ): Promise<Res> {
    // A repetition under the caller's own idempotency key must be the same request, with or without a full quota.
    if (!isUsingReserve() || options.idempotencyKey !== undefined)
      return this.#unary(method, request, kind, options, onUncertain);
    if (method.path !== KVService.put.path)
      return this.#unary(method, withDefaultReserve(method.path, request), kind, options, onUncertain);
    // Only a transaction can ask for the reserve.
    const txn = { success: [{ requestPut: request as PutRequestInit }] };
    return this.unary(KVService.txn, txn, kind, options, onUncertain).then(({ header, responses }) =>
      messageWithToJson(method.response, { header, prevKv: responses[0]?.responsePut?.prevKv } as Res),
    );
  }

  async #unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: UnaryOptions,
    onUncertain: (() => void) | undefined,
  ): Promise<Res> {
    const body = method.request.encode(request);
    admitRequest(method.path, request, kind);
    const { idempotencyKey } = options;
    const hasIdempotencyKey = kind === 'once' && (this.#retryWrites || idempotencyKey !== undefined);
    const write = hasIdempotencyKey ? this.#writes.begin(idempotencyKey) : undefined;
    const needsCapabilities =
      this.#pipelining || this.#routes !== undefined || (hasIdempotencyKey && this.#retryWrites);
    const hasChosenKey = write !== undefined && idempotencyKey !== undefined;
    const shouldDescribe = this.#capabilities === undefined && needsCapabilities && !hasChosenKey;
    const key = keyOf(method.path, request);
    const allowsStale =
      kind === 'read' && (options.metadata?.[MAX_STALENESS_MS] !== undefined || isSerializable(method.path, request));
    if (shouldDescribe && method.path !== ServerService.describe.path) void this.#fetchCapabilities();
    let first: RpcError | undefined;
    const uncertain = (failure: RpcError): void => {
      first ??= failure;
      onUncertain?.();
    };
    try {
      const mustAsk = hasChosenKey && this.#capabilities === undefined;
      const remaining = mustAsk ? await this.#learnCapabilities(options) : options;
      if (hasChosenKey && !this.#can(IDEMPOTENCY_CAPABILITY)) throw clientErrors.idempotencyKeyUnsupported();
      const response = await this.#attempts(
        { path: method.path, request, body, kind, key, allowsStale },
        write,
        remaining,
        uncertain,
      );
      const decoded = method.response.decode(response);
      return options.isRaw === true ? decoded : messageWithToJson(method.response, decoded);
    } catch (error) {
      // After an attempt with an unknown outcome, the failure of a later attempt does not prove that nothing was
      // written.
      if (first === undefined || first === error) throw withCallerStack(error);
      if (write !== undefined) throw withCallerStack(clientErrors.unknownOutcome(error as RpcError));
      // Idempotent writes are sent as reads, and their callers understand the response to a retry.
      throw withCallerStack(mayWrite(method.path, request) ? afterEffect(error, UNKNOWN_ATTEMPT) : error);
    } finally {
      write?.end();
    }
  }

  async #attempts(
    { path, request, body, kind, key, allowsStale }: EncodedRequest,
    write: NamedWrite | undefined,
    options: UnaryOptions,
    onUncertain: (failure: RpcError) => void,
  ): Promise<Uint8Array> {
    let deadlineMs = this.environment.nowMs() + (options.timeoutMs ?? this.#callTimeoutMs);
    const { signal } = options;
    const isRepeatable = write !== undefined && this.#retryWrites;
    const mayRepeat = (): boolean => kind === 'read' || (isRepeatable && this.#can(IDEMPOTENCY_CAPABILITY));
    const login = this.#login !== undefined && needsToken(path, options.metadata) ? this.#login : undefined;
    let renewals = 0;
    for (let attempt = 0; ; attempt++) {
      const identity = login && (login.present ?? (await this.#logIn(login, deadlineMs, signal)));
      const preferred = allowsStale ? this.#nearestFor(key) : attempt === 0 ? this.#leaderOf(key) : undefined;
      const chosen = (attempt === 0 ? options.endpoint : undefined) ?? preferred;
      const endpoint = chosen ?? this.#endpoints.usable() ?? (await this.#endpoints.connected(deadlineMs, signal));
      if (this.#closed) throw clientErrors.closed();
      if (options.route !== undefined) options.route.endpoint = endpoint;
      const attemptDeadlineMs = mayRepeat() && !options.runsLong ? this.#earlierDeadline(deadlineMs, kind) : deadlineMs;
      const attemptOptions =
        write === undefined && identity === undefined
          ? options
          : { ...options, metadata: { ...options.metadata, ...write?.metadata, ...identity } };
      const sentAtMs = this.environment.nowMs();
      const noteFailure = (error: RpcError): void => {
        if (error.retryable) return;
        if (!isRefused(error)) onUncertain(error);
        if (kind === 'once') deadlineMs = Math.min(deadlineMs, sentAtMs + WRITE_RETRY_WINDOW_MS);
      };
      const send = (to: Endpoint, method: string, bytes: Uint8Array): Promise<Uint8Array> =>
        this.#closed
          ? Promise.reject(clientErrors.closed())
          : this.#send(to, method, bytes, attemptDeadlineMs, attemptOptions);
      const isAtLeader = !allowsStale && preferred !== undefined && options.endpoint === undefined;
      let failure: RpcError;
      try {
        const spread =
          isAtLeader && key !== undefined && mayRepeat()
            ? this.#spreading?.[kind === 'read' ? 'read' : 'write']({
                path,
                request,
                body,
                key,
                leader: endpoint,
                send,
                onRepeat: noteFailure,
              })
            : undefined;
        const [server, response] = spread === undefined ? [endpoint, await send(endpoint, path, body)] : await spread;
        if (options.route !== undefined) options.route.endpoint = server;
        server.succeeded();
        return response;
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        // A learner has applied nothing, whichever status code it sends, and another endpoint may be a voter.
        const triesVoter = errors.learnerUnsupported.is(error) && this.#endpoints.all.length > 1;
        failure = triesVoter
          ? recognise(clientErrors.fromStatus(Code.unavailable, error.message, { notSent: true }))
          : error;
      }
      if (identity !== undefined && login?.isOutdated(failure, identity) === true && renewals++ < RENEWALS_MAX)
        continue;
      // A load can take long, so the client of a pair must look for the cluster that serves.
      if (errors.standbyLoading.is(failure) && options.metadata?.[PAIR] !== undefined) throw failure;
      noteFailure(failure);
      const { code } = failure;
      const hung = code === Code.deadlineExceeded;
      if (hung || code === Code.unavailable) endpoint.failed(hung);
      const isTransient = code === Code.unavailable || (hung && attemptDeadlineMs < deadlineMs);
      if (isTransient) this.#routes?.suspect();
      if (isRepeatable && isTransient && deadlineMs - this.environment.nowMs() > this.#describeTimeoutMs)
        await this.#waitFor(this.#fetchCapabilities(), signal);
      if (!failure.retryable && !(mayRepeat() && isTransient)) throw failure;
      const { retryAfterMs } = failure;
      const backoff = backoffMs(this.environment, attempt, RETRY_PAUSE_MS_MIN, RETRY_PAUSE_MS_MAX);
      const pauseMs =
        // Backoff is added to the server's delay, because other clients wait for the same capacity.
        retryAfterMs !== undefined ? retryAfterMs + backoff : this.#endpoints.hasUsable && attempt === 0 ? 0 : backoff;
      if (this.#closed || this.environment.nowMs() + pauseMs >= deadlineMs) throw failure;
      await this.#pause(pauseMs, signal);
    }
  }

  async #pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    if (!signal?.aborted) await untilWoken(this.environment, this.#pausing, ms, signal);
    if (signal?.aborted) throw clientErrors.canceled();
    if (this.#closed) throw clientErrors.closed();
  }

  /** Waits for work that all calls share. Only a login is given a `timeoutMs`. */
  #waitFor<T>(shared: Promise<T>, signal: AbortSignal | undefined, timeoutMs?: number): Promise<T> {
    return waitForShared(this.environment, shared, { signal, timeoutMs }, 'the login is still in progress');
  }

  /** Retries until the deadline while renewed credentials are expected, or the shared login times out before this call. */
  async #logIn(login: Login, deadlineMs: number, signal: AbortSignal | undefined): Promise<CallMetadata> {
    for (let attempt = 0; ; attempt++) {
      const leftMs = Math.max(0, deadlineMs - this.environment.nowMs());
      // The request has the default timeout, and its own error says more than that of a timer.
      const needsTimer = login.isRenewable || Math.ceil(leftMs) < this.#callTimeoutMs;
      try {
        return await this.#waitFor(login.metadata(), signal, needsTimer ? leftMs : undefined);
      } catch (error) {
        const { code, retryable, cause } = error as RpcError;
        if (code !== Code.deadlineExceeded && !(retryable && isRefused(cause))) throw error;
        const pauseMs = backoffMs(this.environment, attempt, RETRY_PAUSE_MS_MIN, RETRY_PAUSE_MS_MAX);
        if (this.#closed || this.environment.nowMs() + pauseMs >= deadlineMs) throw error;
        await this.#pause(pauseMs, signal);
      }
    }
  }

  /** Returns the endpoint that leads the partition of `key`, if it is known and healthy. */
  #leaderOf(key: Uint8Array | undefined): Endpoint | undefined {
    if (key === undefined || this.#routes === undefined || !this.#can(ROUTES_CAPABILITY) || this.#closed)
      return undefined;
    const leader = this.#routes.leaderOf(key);
    return leader?.connect() === true && !leader.isResting ? leader : undefined;
  }

  /** Returns a near endpoint, if possible one with a replica of the partition of `key`. */
  #nearestFor(key: Uint8Array | undefined): Endpoint | undefined {
    if (this.#nearest === undefined || this.#closed) return undefined;
    const knowsReplicas = key !== undefined && this.#can(ROUTES_CAPABILITY);
    return this.#nearest.pick(knowsReplicas ? this.#routes?.holdersOf(key) : undefined);
  }

  #can(capability: string): boolean {
    return this.#capabilities?.includes(capability) === true;
  }

  forgetCapabilities(): void {
    this.#capabilities = undefined;
  }

  /**
   * Asks for the capabilities on behalf of one request that depends on them, with its timeout and signal. Rejects as that
   * request would in an outage. Resolves to its options, with the time that is left.
   */
  async #learnCapabilities(options: UnaryOptions): Promise<UnaryOptions> {
    const { timeoutMs = this.#callTimeoutMs, signal } = options;
    const deadlineMs = this.environment.nowMs() + timeoutMs;
    try {
      const described = await this.unary(ServerService.describe, {}, 'read', { timeoutMs, ...(signal && { signal }) });
      this.#capabilities = described.capabilities;
    } catch (error) {
      // etcd does not implement this RPC.
      if ((error as RpcError).code !== Code.unimplemented) throw error;
      this.#capabilities = [];
    }
    return { ...options, timeoutMs: deadlineMs - this.environment.nowMs() };
  }

  /** Fetches the servers' capabilities once. It also resolves if the request fails, and the next call then retries. */
  #fetchCapabilities(): Promise<void> {
    if (this.#capabilities !== undefined) return Promise.resolve();
    this.#describing ??= this.unary(ServerService.describe, {}, 'read', { timeoutMs: this.#describeTimeoutMs })
      .then(
        ({ capabilities }) => {
          this.#capabilities = capabilities;
        },
        ({ code }: RpcError) => {
          // etcd does not implement this RPC.
          if (code === Code.unimplemented) this.#capabilities = [];
          if (code === Code.deadlineExceeded)
            this.#describeTimeoutMs = Math.min(DESCRIBE_TIMEOUT_MS_MAX, 2 * this.#describeTimeoutMs);
        },
      )
      .finally(() => {
        this.#describing = undefined;
      });
    return this.#describing;
  }

  async stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
    { metadata, route }: StreamOptions = {},
  ): Promise<ClientStream<ReqInit>> {
    let identity: CallMetadata | undefined;
    let endpoint: Endpoint;
    const nearest = STANDING_STREAMS.has(method.path) ? this.#nearest : undefined;
    try {
      identity = this.#login === undefined ? undefined : await this.#waitFor(this.#login.metadataOfStream(), signal);
      endpoint = this.#endpoints.usable() ?? (await this.#endpoints.connected(Number.POSITIVE_INFINITY, signal));
      if (nearest !== undefined) {
        // A stream stays at its endpoint, so the choice is worth waiting for.
        await this.#waitFor(nearest.measured(), signal);
      }
      if (this.#closed) throw clientErrors.closed();
      endpoint = nearest?.pick() ?? endpoint;
    } catch (error) {
      throw withCallerStack(error);
    }
    // Discards an outdated token, so that the next stream gets a new one.
    const isOutdated = (error: RpcError): boolean =>
      identity !== undefined && this.#login?.isOutdated(recognise(error), identity) === true;
    const onEnd = (error: RpcError | undefined): void => {
      if (error !== undefined) isOutdated(error);
      handlers.onEnd(error);
    };
    if (route !== undefined) route.endpoint = endpoint;
    const sent = metadata === undefined ? identity : { ...metadata, ...identity };
    const stream = openStream(endpoint, method, this.#connectTimeoutMs, { ...handlers, onEnd }, sent);
    const progressIntervalMs = this.#progressIntervalMs;
    return { ...stream, isOutdated, progressIntervalMs, ...(nearest && { isFar: () => nearest.isFar(endpoint) }) };
  }

  #send(
    endpoint: Endpoint,
    path: string,
    body: Uint8Array,
    deadlineMs: number,
    { signal, metadata }: UnaryOptions,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(clientErrors.canceled());
        return;
      }
      // The application's hooks only observe. The outcome must reach the caller whatever they do.
      const [onAttempt, tracer] = [this.#onAttempt, this.tracer];
      const ended = onAttempt && callSafely('onAttempt', () => onAttempt({ method: path, endpoint: endpoint.address }));
      const span = tracer && callSafely('the tracer', () => startAttemptSpan(tracer, path, endpoint.address));
      const done = (error: RpcError | undefined, response: Uint8Array | undefined): void => {
        if (typeof ended === 'function') callSafely('the result of onAttempt', () => ended(error));
        span?.end(error);
        this.#calls.delete(call);
        stopListening();
        if (error === undefined) resolve(response as Uint8Array);
        else if (this.#closed) reject(clientErrors.closed());
        // A custom channel supplies only a code and a text, so the error is looked up in the error table.
        else reject(signal?.aborted === true ? clientErrors.canceled() : recognise(error));
      };
      const isPipelined = this.#pipelining && this.#can(PIPELINE_CAPABILITY);
      const sent = span === undefined ? metadata : { ...metadata, ...span.metadata };
      const call = endpoint.unary(isPipelined, path, body, deadlineMs, done, sent);
      this.#calls.add(call);
      const stopListening = whenAborted(signal, () => call.cancel());
    });
  }

  /**
   * Gives an attempt half of the remaining time, which leaves the rest for a retry on another endpoint, because a
   * paused or partitioned endpoint stays connected for seconds. With a single endpoint or little time left, the attempt
   * gets the full deadline.
   */
  #earlierDeadline(deadlineMs: number, kind: CallKind): number {
    const nowMs = this.environment.nowMs();
    const leftMs = Math.min(deadlineMs - nowMs, kind === 'once' ? WRITE_RETRY_WINDOW_MS : Number.POSITIVE_INFINITY);
    return this.#endpoints.all.length > 1 && leftMs > HALVED_MS_MIN ? nowMs + leftMs / 2 : deadlineMs;
  }

  /** Cancels all requests in flight and closes the channels. */
  close(): void {
    this.#closed = true;
    this.#login?.close();
    for (const call of [...this.#calls]) call.cancel();
    for (const wake of [...this.#pausing]) wake();
    this.#endpoints.close();
  }
}
