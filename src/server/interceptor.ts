// The one place that every request passes before it is handled, however it came.

import type { MethodDescriptor } from '../../proto/wire.js';
import type { Principal } from '../auth/permissions.js';
import { Code, errors, toldOf } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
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
import { metadataOf, refusal } from './gateway/over-http.js';
import { Health } from './health.js';
import { LeaderlessStreams } from './leaderless-streams.js';
import { CallLimits } from './limits/call-limits.js';
import { isAboutUsers, isServedInQuarantine, type MethodInfo, methodInfo, routeInfo } from './method-info.js';
import { PassedContext } from './passed-context.js';

/** Metadata with which a client refuses to be served by a member that knows no leader. */
const REQUIRE_LEADER = 'hasleader';

/** Whether the members know this one as a learner. One that has just joined as a voter serves, although it learns until it has caught up. */
export function isLearnerHere({ memberId, router }: NodeServices): boolean {
  const { memberTable, confState } = router.system.store;
  return memberTable.members.get(memberId)?.isLearner ?? confState.learners.includes(memberId);
}

/** `peer`: its address. */
export type Caller = Pick<CallContext, 'peer' | 'commonName' | 'metadata'>;

/** Of the arguments of a handler, those behind the first. */
type Rest<Handler extends (...all: never) => void> =
  Parameters<Handler> extends [unknown, ...infer More] ? More : never;

const asksForLeader = ({ metadata }: Caller): boolean => metadata.get(REQUIRE_LEADER) === 'true';

export class Interceptor {
  readonly #services: NodeServices;
  readonly #access: Access;
  readonly limits: CallLimits;
  /** Undefined: there is no audit log, and it costs nothing. */
  readonly #audit: Audit | undefined;
  readonly #leaderless: LeaderlessStreams;
  readonly #health: Health;

  constructor(services: NodeServices, audit?: Audit, health = new Health(services)) {
    this.#health = health;
    this.#services = services;
    this.#audit = audit;
    this.#access = new Access(services);
    this.limits = new CallLimits(services);
    this.#leaderless = new LeaderlessStreams(services);
    health.onQuarantined(() => {
      for (const stream of [...this.#access.streams]) if (!stream.isForAll) stream.cut(errors.memberCorrupt());
    });
  }

  /**
   * Throws what `request` is refused with. It is a call's, which came alone, in a pipeline or as JSON; each message of a
   * client's stream; or plain HTTP. What `method` tells of it is computed when somebody asks: a put pays for nothing else.
   * Gives who calls, while users count; `known`: as which he has called on this stream before.
   */
  admit<Req>(method: MethodInfo<Req>, request: Req, caller: Caller, known?: Principal): Principal | undefined {
    this.#checkServes(method);
    if (!method.learnerServes(request) && this.isLearner) throw errors.learnerUnsupported();
    // A stream waits for one for a while.
    if (!method.isStream && asksForLeader(caller) && !this.#leaderless.hasLeader) throw errors.noLeader();
    const who = this.#access.authorize(method, request, caller, known);
    if (this.limits.isActive) this.limits.take(method, request, caller, who);
    return who;
  }

  /** Before a large request of an unknown caller is read: throws if `method` is not for such callers. `empty` stands for it. */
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
    // The listeners hold such requests back; this covers one on a connection that began with plain HTTP.
    if (!this.#health.hasJoined && !method.isPlainHttp) throw errors.noLeader();
    if (this.#health.isQuarantined && !isServedInQuarantine(method)) throw errors.memberCorrupt();
  }

  /** A request that has waited, as for a lock, is not answered from a corrupt state. Its effects stay, so its outcome is open. */
  readonly #unlessQuarantined = <Res>(response: Res): Res => {
    if (this.#health.isQuarantined) throw errors.timeout();
    return response;
  };

  get isLearner(): boolean {
    return isLearnerHere(this.#services);
  }

  // ---- rows of the method table: a descriptor of proto/gen, and a handler behind this place ----

  unary<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: UnaryHandler<Req, ResInit>,
  ): RpcMethod {
    const method = methodInfo(descriptor);
    const audit = this.#audit;
    // Turning users on can not wait for itself.
    const isAwaited = method.callers !== 'everybody' && !isAboutUsers(descriptor);
    const ofAll = isAwaited ? this.#access.runForAll : <Res>(result: Res): Res => result;
    const serve = this.limits.reserving<Req, ResInit>((message, context) => {
      const who = this.admit(method, message, context);
      if (who === undefined && !method.waits) return ofAll(handler(message, context));
      const result = this.#access.run(method, message, context, who, handler);
      return method.waits && result instanceof Promise ? result.then(this.#unlessQuarantined) : result;
    });
    return {
      kind: 'unary',
      ...descriptor,
      isBulk: method.isBulk,
      handler:
        audit === undefined
          ? serve
          : (message: Req, context) => audit.run(method, message, context, () => serve(message, context)),
    };
  }

  serverStream<Req, ReqInit, Res, ResInit>(
    descriptor: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    handler: ServerStreamHandler<Req, ResInit>,
  ): RpcMethod {
    const method = methodInfo(descriptor);
    return {
      kind: 'serverStream',
      ...descriptor,
      handler: (message: Req, out, context) => {
        const who = this.#audited(method, message, context, () => this.admit(method, message, context));
        const call = this.#streamOf(method, context, out);
        call.caller = who;
        this.#open(call, () => handler(message, call, call));
      },
    };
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

  /** To be told by a call that has changed users, before it waits until all members follow. */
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
    if (asksForLeader(context)) this.#leaderless.add(call);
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

// ---- what a handler sees of a stream ----

/** A stream that this side can cut: its handler is told as of a cancel. */
export class InterceptedStream extends PassedContext implements CallContext, ServerStream<unknown> {
  readonly #out: ServerStream<unknown>;
  readonly #onEnd: (call: InterceptedStream) => void;
  readonly #access: Pick<Access, 'checkAnswer'>;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  /** Whoever calls, and whoever the users are. */
  readonly isForAll: boolean;
  /**
   * Who calls, while users count. Invariant: he may do all that this stream was asked for; it is cut before he may do less.
   */
  caller: Principal | undefined;
  /** On which keys hang that he may write. */
  readonly leases = new Set<bigint>();
  /** Whether the caller did it; undefined: it is not cancelled. */
  #cancelledByCaller: boolean | undefined;

  constructor(
    context: CallContext,
    out: ServerStream<unknown>,
    isForAll: boolean,
    access: Pick<Access, 'checkAnswer'>,
    onEnd: (call: InterceptedStream) => void,
  ) {
    super(context);
    this.#out = out;
    this.isForAll = isForAll;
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
      if (!this.isForAll) this.#access.checkAnswer();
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

/** Messages of a client's stream that are admitted one by one. Those for which that takes time may be overtaken. */
export class AdmittedInput<Req> implements ClientStream<Req> {
  readonly #input: ClientStream<Req>;
  /** Throws, or rejects, for one that is refused. */
  readonly #admit: (message: Req) => Promise<void> | undefined;
  readonly #cut: (error: unknown) => void;
  #tellRefused: (message: Req, error: unknown) => boolean = () => false;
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

  /** `fn` tells the caller that he may not have what he asks for. False: the stream ends with that. */
  onRefused(fn: (message: Req, error: unknown) => boolean): void {
    this.#tellRefused = fn;
  }

  #refused(error: unknown, message: Req): void {
    const isAboutMessage = isAccessError(error) || toldOf(error).code === Code.resourceExhausted;
    if (!isAboutMessage || !this.#tellRefused(message, error)) this.#cut(error);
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
