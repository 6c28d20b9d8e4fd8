// Calls over several endpoints: each goes to a healthy one; what fails without having had an effect
// is tried on the next.

import { AuthService } from '../../../proto/gen/auth.js';
import { ServerService } from '../../../proto/gen/hexkeep.js';
import {
  IDEMPOTENCY_CAPABILITY,
  MAX_STALENESS_MS,
  PIPELINE_CAPABILITY,
  ROUTES_CAPABILITY,
} from '../../../proto/metadata.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { Code, RpcError, recognise } from '../../errors.js';
import { check, checkOptions, texts } from '../arguments.js';
import { withCallerStack } from '../caller-stack.js';
import { messageWithToJson } from '../json.js';
import { closedError, type Endpoint, Endpoints, parseEndpoint } from './endpoints.js';
import { type CallMetadata, type ClientEnvironment, tlsOptions } from './environment.js';
import { grpcEnvironment } from './grpc-environment.js';
import { type Credentials, checkCredentials, Login, needsToken } from './login.js';
import { type CallKind, type ConnectionOptions, connectionOptions, type UnaryOptions } from './options.js';
import { keyOf, Routes } from './routes.js';
import { type ClientStream, openStream, type StreamHandlers } from './stream.js';
import { backoffMs, canceledError, pause, whenAborted } from './timing.js';
import { type NamedWrite, WriteNames } from './write-names.js';

interface Sent {
  readonly path: string;
  readonly body: Uint8Array;
  readonly kind: CallKind;
  /** What it is about. */
  readonly key: Uint8Array | undefined;
}

/** A shorter time than this is not divided. */
const HALVED_MS_MIN = 200;
/** Servers keep the answer to a write for a minute: one that is repeated later would take effect once more. */
const REPEATED_WITHIN_MS = 50_000;
/**
 * For the question what servers can do: at first, and after some that nobody answered in time. Until there is an answer each call
 * costs several times as much, which a process that is short of time can afford least.
 */
const ASK_MS_MIN = 1_000;
const ASK_MS_MAX = 8_000;
const RETRY_PAUSE_MS_MIN = 20;
const RETRY_PAUSE_MS_MAX = 500;

/** What the library is built on: calls to a cluster, wherever it is. */
export interface Connection {
  readonly environment: ClientEnvironment;
  readonly closed: boolean;
  /** Set in a namespace: the client's own connection, and the full prefix that is added to keys. */
  readonly namespace?: { readonly root: Connection; readonly prefix: Uint8Array };
  /**
   * One unary call. Rejects with RpcError: the server's, DEADLINE_EXCEEDED, CANCELLED, or
   * UNAVAILABLE; `retryable` there means that it had no effect. `onUncertain` is called for every attempt
   * that failed and may take effect all the same, now or later.
   */
  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: UnaryOptions,
    onUncertain?: () => void,
  ): Promise<Res>;
  /** A bidirectional or server stream on one endpoint. Rejects with RpcError if none can be reached. */
  stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
  ): Promise<ClientStream<ReqInit>>;
}

export class EndpointsConnection implements Connection {
  readonly environment: ClientEnvironment;
  readonly #endpoints: Endpoints;
  readonly #callTimeoutMs: number;
  readonly #connectTimeoutMs: number;
  readonly #writes: WriteNames;
  readonly #retryWrites: boolean;
  readonly #pipelining: boolean;
  /** Undefined: calls go to endpoints in turn. */
  readonly #routes: Routes | undefined;
  readonly #onAttempt: ConnectionOptions['onAttempt'];
  readonly #login: Login | undefined;
  /** What servers can do beyond etcd; undefined: nobody has asked, or been told. */
  #capabilities: readonly string[] | undefined;
  #asking: Promise<void> | undefined;
  #askMs = ASK_MS_MIN;
  /** Unary calls in flight. */
  readonly #calls = new Set<{ cancel(): void }>();
  #closed = false;

  /** Throws TypeError for an endpoint that is none, and for options that are none. */
  constructor(options: ConnectionOptions) {
    checkOptions(options, connectionOptions);
    check('options.endpoints', options.endpoints, texts);
    if (options.tls !== undefined) checkOptions(options.tls, tlsOptions, 'options.tls');
    if (options.credentials !== undefined) checkCredentials(options.credentials);
    if (options.endpoints.length === 0) throw new TypeError('at least one endpoint is needed');
    const environment = options.environment ?? grpcEnvironment;
    this.environment = environment;
    const settings = {
      keepaliveTimeMs: options.keepaliveTimeMs ?? 6_000,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs ?? 2_000,
      connectTimeoutMs: options.connectTimeoutMs ?? 5_000,
    };
    const addresses = options.endpoints.map((endpoint) => parseEndpoint(endpoint, options.tls));
    this.#endpoints = new Endpoints(environment, addresses, settings);
    const { all } = this.#endpoints;
    if (options.credentials !== undefined)
      this.#login = new Login(options.credentials, (who) => this.#authenticate(who), environment.nowMs);
    const identity = (): CallMetadata | undefined => (this.#login === undefined ? {} : this.#login.present);
    if (options.routing !== false && all.length > 1) this.#routes = new Routes(environment, all, identity);
    this.#callTimeoutMs = options.callTimeoutMs ?? 10_000;
    this.#connectTimeoutMs = settings.connectTimeoutMs;
    this.#retryWrites = options.retryWrites ?? true;
    this.#pipelining = options.pipelining ?? true;
    this.#onAttempt = options.onAttempt;
    this.#writes = new WriteNames(() => environment.random());
  }

  get closed(): boolean {
    return this.#closed;
  }

  async unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: UnaryOptions = {},
    onUncertain?: () => void,
  ): Promise<Res> {
    const body = method.request.encode(request);
    const { idempotencyKey } = options;
    const isNamed = kind === 'once' && (this.#retryWrites || idempotencyKey !== undefined);
    const write = isNamed ? this.#writes.begin(idempotencyKey) : undefined;
    const isCurious = this.#pipelining || this.#routes !== undefined || (isNamed && this.#retryWrites);
    const asks = this.#capabilities === undefined && isCurious;
    const key = options.metadata?.[MAX_STALENESS_MS] === undefined ? keyOf(method.path, request) : undefined;
    if (asks && method.path !== ServerService.describe.path) void this.#askCapabilities();
    let first: RpcError | undefined;
    const uncertain = (failure: RpcError): void => {
      first ??= failure;
      onUncertain?.();
    };
    try {
      const response = await this.#attempts({ path: method.path, body, kind, key }, write, options, uncertain);
      return messageWithToJson(method.response, method.response.decode(response));
    } catch (error) {
      // Whatever a later attempt was refused for: only an answer could tell.
      const isCertain = write === undefined || first === undefined || first === error;
      throw withCallerStack(isCertain ? error : openOutcome(error as RpcError));
    } finally {
      write?.end();
    }
  }

  async #attempts(
    { path, body, kind, key }: Sent,
    write: NamedWrite | undefined,
    options: UnaryOptions,
    onUncertain: (failure: RpcError) => void,
  ): Promise<Uint8Array> {
    let deadlineMs = this.environment.nowMs() + (options.timeoutMs ?? this.#callTimeoutMs);
    const { signal } = options;
    const isRepeatable = write !== undefined && this.#retryWrites;
    const mayRepeat = (): boolean => kind === 'read' || (isRepeatable && this.#can(IDEMPOTENCY_CAPABILITY));
    const login = needsToken(path) ? this.#login : undefined;
    for (let attempt = 0; ; attempt++) {
      const identity = login === undefined ? undefined : await login.metadata();
      const leader = attempt === 0 ? this.#leaderOf(key) : undefined;
      const endpoint = leader ?? this.#endpoints.usable() ?? (await this.#endpoints.connected(deadlineMs, signal));
      const attemptDeadlineMs = mayRepeat() ? this.#earlierDeadline(deadlineMs, kind) : deadlineMs;
      const named =
        write === undefined && identity === undefined
          ? options
          : { ...options, metadata: { ...options.metadata, ...write?.metadata, ...identity } };
      const sentAtMs = this.environment.nowMs();
      let failure: RpcError;
      try {
        const answer = await this.#send(endpoint, path, body, attemptDeadlineMs, named);
        endpoint.succeeded();
        return answer;
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        failure = error;
      }
      if (identity !== undefined && attempt === 0 && login?.isOutdated(failure, identity) === true) continue;
      if (!failure.retryable) {
        onUncertain(failure);
        if (kind === 'once') deadlineMs = Math.min(deadlineMs, sentAtMs + REPEATED_WITHIN_MS);
      }
      const { code } = failure;
      const hung = code === Code.deadlineExceeded;
      if (hung || code === Code.unavailable) endpoint.failed(hung);
      const isTransient = code === Code.unavailable || (hung && attemptDeadlineMs < deadlineMs);
      if (isTransient) this.#routes?.suspect();
      if (isRepeatable && isTransient && deadlineMs - this.environment.nowMs() > this.#askMs)
        await this.#askCapabilities();
      if (!failure.retryable && !(mayRepeat() && isTransient)) throw failure;
      const { retryAfterMs } = failure;
      const backoff = backoffMs(this.environment, attempt, RETRY_PAUSE_MS_MIN, RETRY_PAUSE_MS_MAX);
      const pauseMs =
        // There is room for one then, and others wait for it, too.
        retryAfterMs !== undefined ? retryAfterMs + backoff : this.#endpoints.hasUsable && attempt === 0 ? 0 : backoff;
      if (this.#closed || this.environment.nowMs() + pauseMs >= deadlineMs) throw failure;
      await pause(this.environment, pauseMs, signal);
    }
  }

  async #authenticate({ username, password }: Credentials): Promise<string> {
    return (await this.unary(AuthService.authenticate, { name: username, password }, 'read')).token;
  }

  /** The endpoint that had best be asked about `key`, if it is known and well. */
  #leaderOf(key: Uint8Array | undefined): Endpoint | undefined {
    if (key === undefined || this.#routes === undefined || !this.#can(ROUTES_CAPABILITY) || this.#closed)
      return undefined;
    const leader = this.#routes.leaderOf(key);
    return leader?.connect() === true && !leader.isResting ? leader : undefined;
  }

  #can(capability: string): boolean {
    return this.#capabilities?.includes(capability) === true;
  }

  /** Resolves when it is known what servers can do, or nobody can tell now. */
  #askCapabilities(): Promise<void> {
    if (this.#capabilities !== undefined) return Promise.resolve();
    this.#asking ??= this.unary(ServerService.describe, {}, 'read', { timeoutMs: this.#askMs })
      .then(
        ({ capabilities }) => {
          this.#capabilities = capabilities;
        },
        ({ code }: RpcError) => {
          // etcd has no such call.
          if (code === Code.unimplemented) this.#capabilities = [];
          if (code === Code.deadlineExceeded) this.#askMs = Math.min(ASK_MS_MAX, 2 * this.#askMs);
        },
      )
      .finally(() => {
        this.#asking = undefined;
      });
    return this.#asking;
  }

  async stream<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handlers: StreamHandlers<Res>,
    signal?: AbortSignal,
  ): Promise<ClientStream<ReqInit>> {
    let identity: CallMetadata | undefined;
    let endpoint: Endpoint;
    try {
      identity = this.#login === undefined ? undefined : await this.#login.metadataOfStream();
      endpoint = this.#endpoints.usable() ?? (await this.#endpoints.connected(Number.POSITIVE_INFINITY, signal));
    } catch (error) {
      throw withCallerStack(error);
    }
    const onEnd = (error: RpcError | undefined): void => {
      // Whoever opens the next one gets a new token.
      if (error !== undefined && identity !== undefined) this.#login?.isOutdated(recognise(error), identity);
      handlers.onEnd(error);
    };
    return openStream(endpoint, method, this.#connectTimeoutMs, { ...handlers, onEnd }, identity);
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
        reject(canceledError());
        return;
      }
      const ended = this.#onAttempt?.({ method: path, endpoint: endpoint.address });
      const done = (error: RpcError | undefined, answer: Uint8Array | undefined): void => {
        ended?.(error);
        this.#calls.delete(call);
        ignore();
        if (error === undefined) resolve(answer as Uint8Array);
        else if (this.#closed) reject(closedError());
        // Channels may be a program's own, which knows codes and texts only.
        else reject(signal?.aborted === true ? canceledError() : recognise(error));
      };
      const isPipelined = this.#pipelining && this.#can(PIPELINE_CAPABILITY);
      const call = endpoint.unary(isPipelined, path, body, deadlineMs, done, metadata);
      this.#calls.add(call);
      const ignore = whenAborted(signal, () => call.cancel());
    });
  }

  /**
   * What may be repeated leaves half of its time for another endpoint: one that hangs (a stopped process, a cut
   * link) keeps its connection for seconds.
   */
  #earlierDeadline(deadlineMs: number, kind: CallKind): number {
    const nowMs = this.environment.nowMs();
    const leftMs = Math.min(deadlineMs - nowMs, kind === 'once' ? REPEATED_WITHIN_MS : Number.POSITIVE_INFINITY);
    return this.#endpoints.all.length > 1 && leftMs > HALVED_MS_MIN ? nowMs + leftMs / 2 : deadlineMs;
  }

  /** Ends every call in flight. */
  close(): void {
    this.#closed = true;
    for (const call of [...this.#calls]) call.cancel();
    this.#endpoints.close();
  }
}

/** An attempt may have taken effect, though the last one did not. */
function openOutcome(cause: RpcError): RpcError {
  const code = cause.code === Code.deadlineExceeded || cause.code === Code.canceled ? cause.code : Code.unavailable;
  return new RpcError(code, `whether it was written is not known; the last attempt: ${cause.message}`, false, {
    cause,
  });
}
