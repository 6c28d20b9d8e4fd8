// Admission for every request, whatever its transport: health checks, authorization, limits and auditing.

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
import { Access, allows } from './access.js';
import type { Audit } from './audit/audit.js';
import type { Caller } from './caller.js';
import { learnerRefusal } from './client-version.js';
import { metadataOf, refusal } from './gateway/over-http.js';
import { Health } from './health.js';
import { IncarnationCheck } from './incarnation-check.js';
import { AdmittedInput, InterceptedStream } from './intercepted-streams.js';
import { LeaderlessStreams } from './leaderless-streams.js';
import { type MethodInfo, methodInfo, routeInfo } from './method-info.js';
import { forKeepAlive, forWatch, resumingLogin } from './passing-errors.js';
import { CallLimits } from './quotas/call-limits.js';
import { RecordedStream } from './recorded-stream.js';
import type { RequestObserver } from './request-observer.js';
import { untilCancelled } from './streams.js';
import { checkNotSwitchedOver, mayBeOutdated, onSwitchover, unlessSwitchedOver } from './switchover.js';
import { Unconfirmed } from './unconfirmed.js';

type Services = Pick<
  NodeServices,
  | 'auth'
  | 'clusterId'
  | 'config'
  | 'disks'
  | 'lessor'
  | 'links'
  | 'memberId'
  | 'pauses'
  | 'router'
  | 'runtime'
  | 'watch'
>;

/** Metadata with which a client refuses to be served by a member that knows no leader. */
const REQUIRE_LEADER = 'hasleader';

/** Renewals are only forwarded to the leader, and the calls in a pipeline are admitted one by one. */
const needsCurrentData = (method: MethodInfo<never>): boolean =>
  !method.isServedInQuarantine && method.verb !== 'renew' && method.callers !== 'everybody';

/**
 * Whether the member table lists this member as a learner. A member added as a voter is not one, and serves clients
 * even while it catches up as a Raft learner.
 */
export function isLearnerHere({ memberId, router }: Pick<NodeServices, 'memberId' | 'router'>): boolean {
  const { memberTable, confState } = router.system.store;
  return memberTable.members.get(memberId)?.isLearner ?? confState.learners.includes(memberId);
}

/** A stage of the request chain. It wraps `next`, the method with all later stages. */
type Stage = (next: RpcMethod, method: MethodInfo<unknown>) => RpcMethod;
type Serve<Res> = (who: Principal | undefined) => Res;
type Unary = UnaryHandler<unknown, unknown>;

const ifUnary =
  (wrap: (next: Unary, method: MethodInfo<unknown>) => Unary): Stage =>
  (next, method) =>
    next.kind === 'unary' ? { ...next, handler: wrap(next.handler, method) } : next;

const requiresLeader = ({ metadata }: Caller): boolean => metadata.get(REQUIRE_LEADER) === 'true';

export class Interceptor {
  readonly #services: Services;
  readonly #access: Access;
  readonly limits: CallLimits;
  /** Undefined if the audit log is disabled. */
  readonly #audit: Audit | undefined;
  readonly #leaderless: LeaderlessStreams;
  /** Streams, such as watches, that would go silent if this member stopped applying the log. */
  readonly #dataStreams = new Set<InterceptedStream>();
  readonly #health: Health;
  readonly #incarnation: IncarnationCheck;
  readonly #observers: RequestObserver[] = [];
  /** Charges calls to the memory budget. It applies to the methods that are created after it is set. */
  metering: { meter(method: RpcMethod): RpcMethod } | undefined;

  /** The request chain, in the order in which a request passes it. Each stage is applied once, at startup. */
  readonly #chain: readonly Stage[] = [
    // G6. First, because the later stages can delay a request.
    ifUnary((next) => (request, call) => {
      if (call.metadata.get(IDEMPOTENCY_KEY) !== undefined) this.#services.pauses?.checkArrival();
      return next(request, call);
    }),
    ifUnary((next, method) => (method.memory === 'login' ? resumingLogin(next) : next)),
    // Before admission, so that permissions are checked after any wait for memory.
    (next) => this.metering?.meter(next) ?? next,
    (next, method) => this.#awaitingRenewal(next, method),
    // Before the audit, so that a request gets one record however often it is admitted.
    ifUnary((next, method) => this.#confirmingRefusals(next, method)),
    // Before admission, so that refusals are recorded. A stream is audited where it is admitted.
    ifUnary((next, method) =>
      this.#audit ? (request, call) => this.#audited(method, request, call, () => next(request, call)) : next,
    ),
    // Holds what admission reserves against quotas until the request ends.
    ifUnary((next) => this.limits.reserving(next)),
    // Runs `admit`, and ends the call if it later loses its permission.
    (next, method) => {
      if (next.kind === 'unary') return { ...next, handler: this.#admitUnary(next.handler, method) };
      if (next.kind === 'bidi') return { ...next, handler: this.#admitMessages(next.handler, method) };
      return { ...next, handler: this.#admitStream(next, method) };
    },
    ifUnary((next, method) => (mayBeOutdated(method) ? unlessSwitchedOver(this.#services.router, method, next) : next)),
  ];

  constructor(services: Services, audit?: Audit, health = new Health(services)) {
    this.#health = health;
    this.#services = services;
    this.#audit = audit;
    this.#access = new Access(services);
    this.limits = new CallLimits(services);
    this.#leaderless = new LeaderlessStreams(services);
    this.#incarnation = new IncarnationCheck(services);
    this.#incarnation.onChange(() => {
      for (const stream of [...this.#access.streams]) {
        const refused = this.#incarnation.refusalOf(stream);
        if (refused !== undefined) stream.cut(refused);
      }
    });
    onSwitchover(services.router.system, () => {
      for (const stream of [...this.#access.streams]) if (!stream.isPublic) stream.cut(errors.switchingOver());
    });
    // A reload changes keys without events, so a watcher must resume, and learn that the history is compacted.
    for (const { store } of [services.router.system, ...services.router.groups.slice(0, 1)])
      store.standby.onChange(() => {
        if (health.isLoading) for (const stream of [...this.#dataStreams]) stream.cut(errors.standbyLoading());
      });
    health.onQuarantined(() => {
      for (const stream of [...this.#access.streams]) if (!stream.isPublic) stream.cut(errors.memberCorrupt());
    });
    services.disks?.onLeftBehind(() => {
      for (const stream of [...this.#dataStreams]) stream.cut(errors.memberDiskFull());
    });
  }

  identify(caller: Caller): Principal | undefined {
    return this.#access.identify(caller);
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
    checkNotSwitchedOver(this.#services.router.system, method, request);
    const refused = this.#incarnation.refusalOf(caller);
    if (refused !== undefined) throw refused;
    if (this.#services.disks?.isLeftBehind === true && needsCurrentData(method) && !method.learnerServes(request))
      throw errors.memberDiskFull();
    if (!method.learnerServes(request) && this.isLearner) throw learnerRefusal(method, caller);
    // A stream instead waits a while for a leader (see LeaderlessStreams).
    if (!method.isStream && this.#missesLeader(caller)) throw errors.noLeader();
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

  /** Throws `error`, and records the refusal of a request that was not decoded or admitted. */
  refuseUnread<Req>(method: MethodInfo<Req>, empty: Req, caller: Caller, error: unknown): never {
    return this.#audited(method, empty, caller, (): never => {
      throw error;
    });
  }

  #checkServes(method: MethodInfo<never>): void {
    // The listeners delay gRPC connections and gateway requests until the member has joined its cluster. This check
    // covers an RPC on a connection that began with plain HTTP.
    if (!this.#health.hasJoined && method.kind !== 'http') throw errors.noLeader();
    if (this.#health.isQuarantined && !method.isServedInQuarantine) throw errors.memberCorrupt();
    const { isLoading } = this.#health;
    if (!isLoading && !this.#services.router.system.store.standby.isReadOnly) return;
    if (isLoading && !method.isServedInQuarantine && method.standby !== 'evenLoading') throw errors.standbyLoading();
    // A renewal at a standby would not stop the source from expiring the lease.
    if (method.verb === 'renew') throw errors.standbyKeepAlive();
    if (method.standby === 'refuses') throw errors.standbyReadOnly();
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
    handler: (input: AdmittedInput<Req>, out: ServerStream<ResInit>, context: CallContext) => void,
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
      return renewal === undefined || this.#missesLeader(context) ? undefined : untilCancelled(renewal, context);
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

  #missesLeader(caller: Caller): boolean {
    return requiresLeader(caller) && !this.#leaderless.hasLeader;
  }

  /** When a stream's message is tried again. A rate limit only delays a watch, because no client of etcd would retry it. */
  #delayAfter(error: unknown, method: MethodInfo<unknown>): Promise<void> | undefined {
    const { auth, runtime } = this.#services;
    if (errors.noLeader.is(error)) return auth.renewal();
    const { retryAfterMs } = statusOfError(error);
    return retryAfterMs === undefined || method.verb === 'renew' ? undefined : sleep(runtime.timers, retryAfterMs);
  }

  #admitUnary(handler: Unary, method: MethodInfo<unknown>): Unary {
    // Enabling authentication waits for calls in flight. Auth RPCs are exempt, or AuthEnable would wait for itself.
    const isAwaited = method.callers !== 'everybody' && method.verb !== 'auth';
    const trackAnonymous = isAwaited ? this.#access.trackAnonymousCall : <Res>(result: Res): Res => result;
    const run: Unary = (message, context) => onBehalfOf(context.record, handler, message, context);
    return (message, context) => {
      const { record } = context;
      if (record !== undefined) this.#started(record, method);
      const who = this.admit(method, message, context);
      if (record !== undefined) {
        record.request = message;
        record.user = who?.user.name;
      }
      if (who === undefined && !method.waits) return trackAnonymous(run(message, context));
      const result = this.#access.run(method, message, context, who, run);
      return method.waits && result instanceof Promise ? result.then(this.#unlessQuarantined) : result;
    };
  }

  #started(call: CallRecord, method: MethodInfo<unknown>): void {
    call.startedMs = this.#services.runtime.clock.monotonicMs();
    for (const observer of this.#observers) observer.started?.(call, method);
  }

  #admitStream(next: RpcMethod & { kind: 'serverStream' }, method: MethodInfo<unknown>): typeof next.handler {
    const { clock } = this.#services.runtime;
    return (message, out, context) => {
      const who = this.#audited(method, message, context, (known) => this.admit(method, message, context, known));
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

  #admitMessages(handler: BidiHandler<unknown, unknown>, method: MethodInfo<unknown>): typeof handler {
    const resumable = method.verb === 'renew' ? forKeepAlive : forWatch;
    return (input, out, context) => {
      // As in etcd, only a client that requires a leader is told that there is none.
      const reported = (error: unknown): unknown =>
        errors.noLeader.is(error) && this.#missesLeader(context) ? error : resumable(error);
      try {
        this.#checkServes(method);
      } catch (error) {
        throw reported(error);
      }
      if (this.isLearner) throw learnerRefusal(method, context);
      const call = this.#streamOf(method, context, out);
      call.reported = reported;
      const admit = (message: unknown, known = call.caller): Promise<void> | undefined => {
        call.caller = this.admit(method, message, context, known);
        return this.#access.checkLeases(method, message, call);
      };
      const audited: typeof admit = (message) =>
        this.#audited(method, message, context, (known) => admit(message, known), call.caller);
      const delayAfter = (error: unknown): Promise<void> | undefined =>
        this.#delayAfter(error, method)?.then(() => {
          if (!this.#access.streams.has(call)) throw errors.contextCanceled();
        });
      const admitted = new AdmittedInput(input, this.#audit ? audited : admit, (error) => call.cut(error), delayAfter);
      this.#open(call, () => handler(admitted, call, call));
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

  /** Runs `serve` under the audit log, with the caller if it is identified: the request may delete that user. */
  #audited<Req, Res>(method: MethodInfo<Req>, request: Req, caller: Caller, serve: Serve<Res>, known?: Principal): Res {
    if (this.#audit === undefined) return serve(known);
    const who = known ?? (method.callers === 'everybody' ? undefined : this.#access.identify(caller));
    return this.#audit.run(method, request, caller, () => serve(who), who);
  }

  #streamOf(method: MethodInfo<never>, context: CallContext, out: ServerStream<unknown>): InterceptedStream {
    const call = new InterceptedStream(context, out, method.callers === 'everybody', this.#access, this.#forget);
    if (requiresLeader(context)) this.#leaderless.add(call);
    else call.outlastsLapse = method.isSubscription;
    this.#access.streams.add(call);
    for (const observer of this.#observers) observer.opened?.(context);
    if (needsCurrentData(method)) this.#dataStreams.add(call);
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
    this.#dataStreams.delete(call);
    this.#leaderless.delete(call);
  };
}
