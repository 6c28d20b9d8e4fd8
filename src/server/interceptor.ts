// Admission for every request, whatever its transport: health checks, authorization, limits and auditing.

import { KVService } from '../../proto/gen/rpc.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import type { Principal } from '../auth/permissions.js';
import { Code, errors, statusOfError } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import { CallRecord, onBehalfOf } from '../rpc/call-record.js';
import type {
  BidiHandler,
  CallContext,
  ClientStream,
  HttpRequest,
  HttpResponse,
  RpcMethod,
  ServerStream,
  ServerStreamHandler,
  UnaryHandler,
} from '../rpc/handlers.js';
import { Access, isAccessError } from './access.js';
import type { Audit } from './audit/audit.js';
import type { Caller } from './caller.js';
import { metadataOf, refusal } from './gateway/over-http.js';
import { Health } from './health.js';
import { LeaderlessStreams } from './leaderless-streams.js';
import { CallLimits } from './limits/call-limits.js';
import { isAuthMethod, isServedInQuarantine, type MethodInfo, methodInfo, routeInfo } from './method-info.js';
import { DelegatingContext } from './passed-context.js';
import { RecordedStream } from './recorded-stream.js';
import type { RequestObserver } from './request-observer.js';
import { checkServedByStandby } from './standby-admission.js';

/** Metadata with which a client refuses to be served by a member that knows no leader. */
const REQUIRE_LEADER = 'hasleader';

/**
 * Whether the member table lists this member as a learner. A member added as a voter is not one, and serves clients
 * even while it catches up as a Raft learner.
 */
export function isLearnerHere({ memberId, router }: NodeServices): boolean {
  const { memberTable, confState } = router.system.store;
  return memberTable.members.get(memberId)?.isLearner ?? confState.learners.includes(memberId);
}

/** A handler's parameters after the first. */
type Rest<Handler extends (...all: never) => void> =
  Parameters<Handler> extends [unknown, ...infer More] ? More : never;

const requiresLeader = ({ metadata }: Caller): boolean => metadata.get(REQUIRE_LEADER) === 'true';

export class Interceptor {
  readonly #services: NodeServices;
  readonly #access: Access;
  readonly limits: CallLimits;
  /** Undefined if the audit log is disabled. */
  readonly #audit: Audit | undefined;
  readonly #leaderless: LeaderlessStreams;
  readonly #health: Health;
  readonly #observers: RequestObserver[] = [];

  constructor(services: NodeServices, audit?: Audit, health = new Health(services)) {
    this.#health = health;
    this.#services = services;
    this.#audit = audit;
    this.#access = new Access(services);
    this.limits = new CallLimits(services);
    this.#leaderless = new LeaderlessStreams(services);
    health.onQuarantined(() => {
      for (const stream of [...this.#access.streams]) if (!stream.isPublic) stream.cut(errors.memberCorrupt());
    });
  }

  /**
   * Admits a request, or throws the error that rejects it. This runs for each unary request (gRPC, pipelined or JSON),
   * each message of a client stream, and each plain HTTP request. `method` computes keys and leases only on demand,
   * which keeps a put cheap.
   * Returns the authenticated caller, if authentication applies. `known` is the caller of earlier messages on the same
   * stream.
   */
  admit<Req>(method: MethodInfo<Req>, request: Req, caller: Caller, known?: Principal): Principal | undefined {
    this.#checkServes(method);
    if (!method.learnerServes(request) && this.isLearner) throw errors.learnerUnsupported();
    // A stream instead waits a while for a leader (see LeaderlessStreams).
    if (!method.isStream && requiresLeader(caller) && !this.#leaderless.hasLeader) throw errors.noLeader();
    const who = this.#access.authorize(method, request, caller, known);
    if (this.limits.isActive) this.limits.take(method, request, caller, who);
    return who;
  }

  /**
   * Call before reading a large request from an unauthenticated caller. Throws if `method` requires a login. `empty` is
   * a placeholder for the request.
   */
  authorizeUnread<Req>(method: MethodInfo<Req>, empty: Req, caller: Caller): void {
    try {
      this.#access.authorize(method, empty, caller);
    } catch (error) {
      this.refuseUnread(method, empty, caller, error);
    }
  }

  /** Throws `error`, and records the refusal of a request that was not decoded. */
  refuseUnread<Req>(method: MethodInfo<Req>, empty: Req, caller: Caller, error: unknown): never {
    return this.#audited(method, empty, caller, (): never => {
      throw error;
    });
  }

  #checkServes(method: MethodInfo<never>): void {
    // The listeners delay gRPC connections and gateway requests until the member has joined its cluster. This check
    // covers an RPC on a connection that began with plain HTTP.
    if (!this.#health.hasJoined && !method.isPlainHttp) throw errors.noLeader();
    if (this.#health.isQuarantined && !isServedInQuarantine(method)) throw errors.memberCorrupt();
    const { isLoading } = this.#health;
    if (isLoading || this.#services.router.system.store.standby.isReadOnly) checkServedByStandby(method, isLoading);
  }

  /**
   * Withholds the response of a long-running request, such as a lock, if this member got a CORRUPT alarm meanwhile. The
   * request may have taken effect, so the error reports an unknown outcome.
   */
  readonly #unlessQuarantined = <Res>(response: Res): Res => {
    if (this.#health.isQuarantined) throw errors.timeout();
    return response;
  };

  /** Adds an observer of all unary requests and range streams. */
  observe(observer: RequestObserver): void {
    this.#observers.push(observer);
  }

  get isLearner(): boolean {
    return isLearnerHere(this.#services);
  }

  // ---- method table entries: a descriptor from proto/gen, and its handler wrapped with admission ----

  unary<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: UnaryHandler<Req, ResInit>,
  ): RpcMethod {
    const method = methodInfo(descriptor);
    const audit = this.#audit;
    // Enabling authentication waits for calls in flight. Auth RPCs are exempt, or AuthEnable would wait for itself.
    const isAwaited = method.callers !== 'everybody' && !isAuthMethod(descriptor);
    const trackAnonymous = isAwaited ? this.#access.trackAnonymousCall : <Res>(result: Res): Res => result;
    const run: UnaryHandler<Req, ResInit> = (message, context) => onBehalfOf(context.record, handler, message, context);
    const serve = this.limits.reserving<Req, ResInit>((message, context) => {
      const { record } = context;
      if (record !== undefined) this.#started(record, method as MethodInfo<unknown>);
      const who = this.admit(method, message, context);
      if (record !== undefined) {
        record.request = message;
        record.user = who?.user.name;
      }
      if (who === undefined && !method.waits) return trackAnonymous(run(message, context));
      const result = this.#access.run(method, message, context, who, run);
      return method.waits && result instanceof Promise ? result.then(this.#unlessQuarantined) : result;
    });
    return {
      kind: 'unary',
      ...descriptor,
      isBulk: method.isBulk,
      completed: (call) => this.#completed(call, method as MethodInfo<unknown>),
      handler:
        audit === undefined
          ? serve
          : (message: Req, context) => audit.run(method, message, context, () => serve(message, context)),
    };
  }

  #started(call: CallRecord, method: MethodInfo<unknown>): void {
    call.startedMs = this.#services.runtime.clock.monotonicMs();
    for (const observer of this.#observers) observer.started?.(call, method);
  }

  #completed(call: CallRecord, method: MethodInfo<unknown>): void {
    for (const observer of this.#observers) observer.completed(call, method);
  }

  serverStream<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: ServerStreamHandler<Req, ResInit>,
  ): RpcMethod {
    const method = methodInfo(descriptor);
    const { clock } = this.#services.runtime;
    // The other streams last as long as their clients want, so their duration and size mean nothing.
    const isRecorded = descriptor.path === KVService.rangeStream.path;
    const entry: RpcMethod = {
      kind: 'serverStream',
      ...descriptor,
      completed: (call) => this.#completed(call, method as MethodInfo<unknown>),
      handler: (message: Req, out, context) => {
        const who = this.#audited(method, message, context, () => this.admit(method, message, context));
        const record = isRecorded ? new CallRecord(entry, context, clock.monotonicMs()) : undefined;
        if (record !== undefined) {
          this.#started(record, method as MethodInfo<unknown>);
          record.request = message;
          record.user = who?.user.name;
        }
        const call = this.#streamOf(method, context, record ? new RecordedStream(out, context, record, clock) : out);
        call.caller = who;
        this.#open(call, () => onBehalfOf(record, () => handler(message, call, call), undefined, undefined));
      },
    };
    return entry;
  }

  bidi<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: (input: AdmittedInput<Req>, ...rest: Rest<BidiHandler<Req, ResInit>>) => void,
  ): RpcMethod {
    const method = methodInfo(descriptor);
    return {
      kind: 'bidi',
      ...descriptor,
      handler: (input: ClientStream<Req>, out, context) => {
        this.#checkServes(method);
        if (this.isLearner) throw errors.learnerUnsupported();
        const call = this.#streamOf(method, context, out);
        const audit = this.#audit;
        const admit = (message: Req): Promise<void> | undefined => {
          call.caller = this.admit(method, message, context, call.caller);
          return this.#access.checkLeases(method, message, call);
        };
        const admitted = new AdmittedInput(
          input,
          audit === undefined
            ? admit
            : (message) => audit.run(method, message, context, () => admit(message), call.caller),
          (error) => call.cut(error),
        );
        this.#open(call, () => handler(admitted, call, call));
      },
    };
  }

  /** A call that has changed users must invoke this before it waits for all members to apply the change. */
  tookEffect(context: CallContext): void {
    this.#access.tookEffect(context);
  }

  http(path: string, route: (request: HttpRequest) => Promise<HttpResponse>): typeof route {
    const method = routeInfo(path);
    return async (request) => {
      try {
        const caller = { peer: request.peer, commonName: undefined, metadata: metadataOf(request) };
        this.#audited(method, request, caller, () => this.admit(method, request, caller));
      } catch (error) {
        return refusal(error);
      }
      return route(request);
    };
  }

  #audited<Req, Res>(method: MethodInfo<Req>, request: Req, caller: Caller, serve: () => Res): Res {
    return this.#audit === undefined ? serve() : this.#audit.run(method, request, caller, serve);
  }

  #streamOf(method: MethodInfo<never>, context: CallContext, out: ServerStream<unknown>): InterceptedStream {
    const call = new InterceptedStream(context, out, method.callers === 'everybody', this.#access, this.#forget);
    if (requiresLeader(context)) this.#leaderless.add(call);
    this.#access.streams.add(call);
    return call;
  }

  #open(call: InterceptedStream, run: () => void): void {
    try {
      run();
    } catch (error) {
      call.cut(error);
    }
  }

  readonly #forget = (call: InterceptedStream): void => {
    this.#access.streams.delete(call);
    this.#leaderless.delete(call);
  };
}

// ---- streams as handlers see them ----

/** A stream that the server can terminate with `cut`. The handler sees that as a cancellation. */
export class InterceptedStream extends DelegatingContext implements CallContext, ServerStream<unknown> {
  readonly #out: ServerStream<unknown>;
  readonly #onEnd: (call: InterceptedStream) => void;
  readonly #access: Pick<Access, 'checkMayRespond'>;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  /** The method needs no authentication, so changes to users do not affect the stream. */
  readonly isPublic: boolean;
  /**
   * The authenticated caller, if authentication is enabled. Invariant: the caller is permitted everything requested on
   * this stream. The stream is terminated before the loss of a permission takes effect.
   */
  caller: Principal | undefined;
  /** Leases that have passed the permission check on this stream. */
  readonly leases = new Set<bigint>();
  /** True if the client cancelled the stream, false if the server did, undefined if it has not been cancelled. */
  #cancelledByCaller: boolean | undefined;

  constructor(
    context: CallContext,
    out: ServerStream<unknown>,
    isPublic: boolean,
    access: Pick<Access, 'checkMayRespond'>,
    onEnd: (call: InterceptedStream) => void,
  ) {
    super(context);
    this.#out = out;
    this.isPublic = isPublic;
    this.#access = access;
    this.#onEnd = onEnd;
    context.onCancel((byCaller) => this.#cancel(byCaller));
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    if (this.#cancelledByCaller === undefined) this.#cancels.push(fn);
    else fn(this.#cancelledByCaller);
  }

  #cancel(byCaller: boolean): void {
    this.#onEnd(this);
    if (this.#cancelledByCaller !== undefined) return;
    this.#cancelledByCaller = byCaller;
    for (const fn of this.#cancels) fn(byCaller);
  }

  send(response: unknown): boolean {
    try {
      if (!this.isPublic) this.#access.checkMayRespond();
    } catch (error) {
      this.cut(error);
      return true;
    }
    return this.#out.send(response);
  }

  onDrain(fn: () => void): void {
    this.#out.onDrain(fn);
  }

  end(): void {
    this.#onEnd(this);
    this.#out.end();
  }

  fail(error: unknown): void {
    this.#onEnd(this);
    this.#out.fail(error);
  }

  cut(error: unknown): void {
    this.fail(error);
    this.#cancel(false);
  }
}

/**
 * A client stream whose messages are admitted one by one. Later messages may overtake one whose admission is
 * asynchronous.
 */
export class AdmittedInput<Req> implements ClientStream<Req> {
  readonly #input: ClientStream<Req>;
  /** Throws or rejects if the message is not admitted. */
  readonly #admit: (message: Req) => Promise<void> | undefined;
  readonly #cut: (error: unknown) => void;
  #reportRefusal: (message: Req, error: unknown) => boolean = () => false;
  #waiting = 0;
  #isPaused = false;
  #onEnd = (): void => {};
  #hasEnded = false;

  constructor(
    input: ClientStream<Req>,
    admit: (message: Req) => Promise<void> | undefined,
    cut: (error: unknown) => void,
  ) {
    this.#input = input;
    this.#admit = admit;
    this.#cut = cut;
  }

  onMessage(fn: (message: Req) => void): void {
    this.#input.onMessage((message) => {
      try {
        const admitted = this.#admit(message);
        if (admitted === undefined) fn(message);
        else void this.#wait(admitted, message, fn);
      } catch (error) {
        this.#refused(error, message);
      }
    });
  }

  /**
   * Sets the handler for messages rejected by permissions or limits. `fn` returns true if it has reported the error to
   * the client, and false to end the stream with the error.
   */
  onRefused(fn: (message: Req, error: unknown) => boolean): void {
    this.#reportRefusal = fn;
  }

  #refused(error: unknown, message: Req): void {
    const isAboutMessage = isAccessError(error) || statusOfError(error).code === Code.resourceExhausted;
    if (!isAboutMessage || !this.#reportRefusal(message, error)) this.#cut(error);
  }

  async #wait(admitted: Promise<void>, message: Req, fn: (message: Req) => void): Promise<void> {
    if (++this.#waiting === limits.keepAlivesPerStreamPendingMax) this.#input.pause();
    try {
      await admitted;
      fn(message);
    } catch (error) {
      this.#refused(error, message);
    }
    if (this.#waiting-- === limits.keepAlivesPerStreamPendingMax && !this.#isPaused) this.#input.resume();
    if (this.#waiting === 0 && this.#hasEnded) this.#onEnd();
  }

  onEnd(fn: () => void): void {
    this.#onEnd = fn;
    this.#input.onEnd(() => {
      this.#hasEnded = true;
      if (this.#waiting === 0) fn();
    });
  }

  pause(): void {
    this.#isPaused = true;
    this.#input.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#waiting < limits.keepAlivesPerStreamPendingMax) this.#input.resume();
  }
}
