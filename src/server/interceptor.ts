// The chain that every request passes, whatever its transport: whether the member serves, authorization, limits and
// auditing.

import { IDEMPOTENCY_KEY } from '../../proto/metadata.js';
import type { MethodDescriptor } from '../../proto/wire.js';
import type { Principal } from '../auth/permissions.js';
import { errors, statusOfError } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import { CallRecord, onBehalfOf } from '../rpc/call-record.js';
import type {
  BidiHandler,
  CallContext,
  HttpRequest,
  HttpResponse,
  RpcMethod,
  ServerStream,
  ServerStreamHandler,
  UnaryHandler,
} from '../rpc/handlers.js';
import { sleep } from '../runtime/sleep.js';
import { within } from '../runtime/within.js';
import { isPromise } from '../value-kinds.js';
import { Access, allows } from './access.js';
import type { Audit } from './audit/audit.js';
import type { Caller } from './caller.js';
import { countingMessages } from './counted-streams.js';
import { metadataOf, refusal } from './gateway/over-http.js';
import { CheckedInput, InterceptedStream } from './intercepted-streams.js';
import { type MethodInfo, methodInfo, routeInfo } from './method-info.js';
import { forKeepAlive, forWatch, resumingLogin } from './passing-errors.js';
import { CallLimits } from './quotas/call-limits.js';
import { RecordedStream } from './recorded-stream.js';
import type { MessageObserver, RequestObserver } from './request-observer.js';
import type { Serving } from './serving.js';
import { untilCancelled } from './streams.js';
import { Unconfirmed } from './unconfirmed.js';

/** A stage of the request chain. It wraps `next`, the method with all later stages. */
type Stage = (next: RpcMethod, method: MethodInfo<unknown>) => RpcMethod;
type Serve<Res> = (who: Principal | undefined) => Res;
type Unary = UnaryHandler<unknown, unknown>;

const ifUnary =
  (wrap: (next: Unary, method: MethodInfo<unknown>) => Unary): Stage =>
  (next, method) =>
    next.kind === 'unary' ? { ...next, handler: wrap(next.handler, method) } : next;

export class Interceptor {
  readonly #services: NodeServices;
  readonly #serving: Serving;
  readonly #access: Access;
  readonly limits: CallLimits;
  /** Undefined if the audit log is disabled. */
  readonly #audit: Audit | undefined;
  readonly #observers: RequestObserver[] = [];
  /** Those of them that have `started`. */
  readonly #startObservers: RequestObserver[] = [];
  /** Charges calls to the memory budget. It applies to the methods that are created after it is set. */
  metering: { meter(method: RpcMethod): RpcMethod } | undefined;
  /** Counts the messages of streams. It also applies to the methods that are created after it is set. */
  messages: MessageObserver | undefined;

  /** The request chain, in the order in which a request passes it. Each stage is applied once, at startup. */
  readonly #chain: readonly Stage[] = [
    (next) => (this.messages === undefined ? next : countingMessages(next, this.messages)),
    // G6: a retry that waited through a long pause may have outlived its record. Early, because later stages can delay it.
    ifUnary((next) => (request, call) => {
      if (call.metadata.get(IDEMPOTENCY_KEY) !== undefined) this.#services.pauses.checkArrival();
      return next(request, call);
    }),
    ifUnary((next, method) => (method.memory === 'login' ? resumingLogin(next) : next)),
    // Before the checks, so that permissions are checked after any wait for memory.
    (next) => this.metering?.meter(next) ?? next,
    (next, method) => this.#awaitingRenewal(next, method),
    // Before the audit, so that a request gets one record however often it is checked.
    ifUnary((next, method) => this.#confirmingRefusals(next, method)),
    // Before the checks, so that refusals are recorded. A stream is audited where it is checked.
    ifUnary((next, method) =>
      this.#audit ? (request, call) => this.#audited(method, request, call, () => next(request, call)) : next,
    ),
    // Holds what the checks reserve against quotas until the request ends.
    ifUnary((next) => this.limits.reserving(next)),
    // Runs `check`, and ends the call if it later loses its permission.
    (next, method) => {
      if (next.kind === 'unary') return { ...next, handler: this.#checkingUnary(next.handler, method) };
      if (next.kind === 'bidi') return { ...next, handler: this.#checkingMessages(next.handler, method) };
      return { ...next, handler: this.#checkingStream(next, method) };
    },
    ifUnary((next, method) => this.#serving.unlessSwitchedOver(next, method)),
  ];

  constructor(services: NodeServices, serving: Serving, audit?: Audit) {
    this.#services = services;
    this.#serving = serving;
    this.#audit = audit;
    this.#access = new Access(services, serving.streams);
    this.limits = new CallLimits(services);
  }

  identify(caller: Caller): Principal | undefined {
    return this.#access.identify(caller);
  }

  /**
   * Throws the error that rejects a request, if any. This runs for each unary request (gRPC, pipelined or JSON),
   * each message of a client stream, and each plain HTTP request. `method` computes keys and leases only on demand,
   * which keeps a put cheap.
   * Returns the authenticated caller, if authentication applies. `known` is the caller of earlier messages on the same
   * stream.
   */
  check<Req>(method: MethodInfo<Req>, request: Req, caller: Caller, known?: Principal): Principal | undefined {
    this.#serving.checkRequest(method, request, caller);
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

  /** Throws `error`, and records the refusal of a request that was not decoded or checked. */
  refuseUnread<Req>(method: MethodInfo<Req>, empty: Req, caller: Caller, error: unknown): never {
    return this.#audited(method, empty, caller, (): never => {
      throw error;
    });
  }

  /** Adds an observer of all unary requests and range streams. */
  observe(observer: RequestObserver): void {
    this.#observers.push(observer);
    if (observer.started !== undefined) this.#startObservers.push(observer);
  }

  // ---- a descriptor from proto/gen, and its handler behind the request chain ----

  unary<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: UnaryHandler<Req, ResInit>,
  ): RpcMethod {
    return this.#chained({ kind: 'unary', ...descriptor, isBulk: methodInfo(descriptor).isBulk, handler });
  }

  serverStream<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: ServerStreamHandler<Req, ResInit>,
  ): RpcMethod {
    return this.#chained({ kind: 'serverStream', ...descriptor, handler });
  }

  bidi<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: (input: CheckedInput<Req>, out: ServerStream<ResInit>, context: CallContext) => void,
  ): RpcMethod {
    return this.#chained({ kind: 'bidi', ...descriptor, handler: handler as BidiHandler<Req, ResInit> });
  }

  #chained(bare: RpcMethod): RpcMethod {
    const method: MethodInfo<unknown> = methodInfo(bare);
    const completed = (call: CallRecord): void => {
      for (const observer of this.#observers) observer.completed(call, method);
    };
    return this.#chain.reduceRight<RpcMethod>((next, stage) => stage(next, method), { ...bare, completed });
  }

  /** Delays a request that arrives just after the authorization lease has expired, as it has after a pause. */
  #awaitingRenewal(next: RpcMethod, method: MethodInfo<unknown>): RpcMethod {
    const renewalFor = (request: unknown, context: CallContext): Promise<void> | undefined => {
      const renewal = this.#access.renewalFor(method, request);
      return renewal === undefined || this.#serving.missesLeader(context)
        ? undefined
        : untilCancelled(renewal, context);
    };
    if (next.kind === 'bidi') return next;
    if (next.kind === 'unary') {
      const handler: Unary = (request, context) =>
        renewalFor(request, context)?.then(() => next.handler(request, context)) ?? next.handler(request, context);
      return { ...next, handler };
    }
    const handler: typeof next.handler = (request, out, context) => {
      const renewal = renewalFor(request, context);
      if (renewal === undefined) next.handler(request, out, context);
      else renewal.then(() => next.handler(request, out, context)).catch((error: unknown) => out.fail(error));
    };
    return { ...next, handler };
  }

  #confirmingRefusals(next: Unary, method: MethodInfo<unknown>): Unary {
    const handler: Unary = (request, context) => {
      try {
        return next(request, context);
      } catch (error) {
        if (!(error instanceof Unconfirmed)) throw error;
        const confirmed = within(error.confirm(), limits.requestTimeoutMs, this.#services.runtime.timers);
        return untilCancelled(confirmed, context).then(
          () => handler(request, context),
          (failure: unknown) => this.refuseUnread(method, request, context, failure),
        );
      }
    };
    return handler;
  }

  /** When a stream's message is tried again. A rate limit only delays a watch, because no client of etcd would retry it. */
  #delayAfter(error: unknown, method: MethodInfo<unknown>): Promise<void> | undefined {
    const { auth, runtime } = this.#services;
    if (errors.noLeader.is(error)) return auth.renewal();
    const { retryAfterMs } = statusOfError(error);
    return retryAfterMs === undefined || method.verb === 'renew' ? undefined : sleep(runtime.timers, retryAfterMs);
  }

  #checkingUnary(handler: Unary, method: MethodInfo<unknown>): Unary {
    // Enabling authentication waits for calls in flight. Auth RPCs are exempt, or AuthEnable would wait for itself.
    const isAwaited = method.callers !== 'everybody' && method.verb !== 'auth';
    const trackAnonymous = isAwaited ? this.#access.trackAnonymousCall : <Res>(result: Res): Res => result;
    const run: Unary = (message, context) => onBehalfOf(context.record, handler, message, context);
    return (message, context) => {
      const { record } = context;
      if (record !== undefined) this.#started(record, method);
      const who = this.check(method, message, context);
      if (record !== undefined) {
        record.request = message;
        record.user = who?.user.name;
      }
      if (who === undefined && !method.waits) return trackAnonymous(run(message, context));
      const result = this.#access.run(method, message, context, who, run);
      return method.waits && isPromise(result) ? result.then(this.#serving.unlessQuarantined) : result;
    };
  }

  #started(call: CallRecord, method: MethodInfo<unknown>): void {
    call.startedMs = this.#services.runtime.clock.monotonicMs();
    for (const observer of this.#startObservers) observer.started?.(call, method);
  }

  #checkingStream(next: RpcMethod & { kind: 'serverStream' }, method: MethodInfo<unknown>): typeof next.handler {
    const { clock } = this.#services.runtime;
    return (message, out, context) => {
      const who = this.#audited(method, message, context, (known) => this.check(method, message, context, known));
      const record = method.isFiniteStream ? new CallRecord(next, context, clock.monotonicMs()) : undefined;
      if (record !== undefined) {
        this.#started(record, method);
        record.request = message;
        record.user = who?.user.name;
      }
      const call = this.#streamOf(method, context, record ? new RecordedStream(out, context, record, clock) : out);
      call.caller = who;
      call.isAllowed = (now) => allows(now, method, message);
      this.#open(call, () => onBehalfOf(record, () => next.handler(message, call, call), undefined, undefined));
    };
  }

  #checkingMessages(handler: BidiHandler<unknown, unknown>, method: MethodInfo<unknown>): typeof handler {
    const resumable = method.verb === 'renew' ? forKeepAlive : forWatch;
    return (input, out, context) => {
      // As in etcd, only a client that requires a leader is told that there is none.
      const reported = (error: unknown): unknown =>
        errors.noLeader.is(error) && this.#serving.missesLeader(context) ? error : resumable(error);
      try {
        this.#serving.checkOpening(method, context);
      } catch (error) {
        throw reported(error);
      }
      const call = this.#streamOf(method, context, out);
      call.reported = reported;
      const check = (message: unknown, known = call.caller): Promise<void> | undefined => {
        call.caller = this.check(method, message, context, known);
        return this.#access.checkLeases(method, message, call);
      };
      const audited: typeof check = (message) =>
        this.#audited(method, message, context, (known) => check(message, known), call.caller);
      const delayAfter = (error: unknown): Promise<void> | undefined =>
        this.#delayAfter(error, method)?.then(() => {
          if (!this.#serving.streams.has(call)) throw errors.contextCanceled();
        });
      const checked = new CheckedInput(input, this.#audit ? audited : check, (error) => call.cut(error), delayAfter);
      this.#open(call, () => handler(checked, call, call));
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
        this.#audited(method, request, caller, () => this.check(method, request, caller));
      } catch (error) {
        return refusal(error);
      }
      return route(request);
    };
  }

  /** Runs `serve` under the audit log, with the caller if it is identified: the request may delete that user. */
  #audited<Req, Res>(method: MethodInfo<Req>, request: Req, caller: Caller, serve: Serve<Res>, known?: Principal): Res {
    if (this.#audit === undefined) return serve(known);
    const who = known ?? (method.callers === 'everybody' ? undefined : this.#access.identify(caller));
    return this.#audit.run(method, request, caller, () => serve(who), who);
  }

  #streamOf(method: MethodInfo<never>, context: CallContext, out: ServerStream<unknown>): InterceptedStream {
    const isPublic = method.callers === 'everybody';
    const call = new InterceptedStream(context, out, isPublic, this.#access, this.#serving.removeStream);
    this.#serving.addStream(call, method);
    for (const observer of this.#observers) observer.opened?.(context);
    return call;
  }

  #open(call: InterceptedStream, run: () => void): void {
    try {
      run();
    } catch (error) {
      call.cut(error);
    }
  }
}
