// Whether a caller may do what he asks for, by the table of method-info.ts; and what becomes of calls that are open when users or
// their rights change (rule U3 of docs/design/rules.md).

import type { OpenCalls, Reauthorizable } from '../auth/auth.js';
import type { Principal } from '../auth/permissions.js';
import { Code, type ErrorKind, errors, toldOf } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { type Inspection, isUnrestrictedOwner } from '../lease/lease-permissions.js';
import { limits } from '../limits.js';
import type { LeaseOwner } from '../mvcc/types.js';
import { type Answer, type CallContext, LongMessage, type UnaryHandler, type UnaryResult } from '../rpc/handlers.js';
import type { Caller, InterceptedStream } from './interceptor.js';
import type { LeaseUse, MethodInfo } from './method-info.js';
import { PassedContext } from './passed-context.js';

const ACCESS_ERRORS: readonly ErrorKind[] = [
  errors.permissionDenied,
  errors.userEmpty,
  errors.invalidAuthToken,
  errors.authRevisionOld,
];

/** Whether it says that a caller is unknown, or may not do what he asks for. */
export const isAccessError = (error: unknown): boolean => ACCESS_ERRORS.some((kind) => kind.is(error));

export class Access implements OpenCalls {
  readonly #auth: NodeServices['auth'];
  readonly #lessor: NodeServices['lessor'];
  readonly #timers: NodeServices['runtime']['timers'];
  readonly #protectsStatus: boolean;
  /** All that are open, also while users do not count. */
  readonly streams = new Set<InterceptedStream>();
  /** Calls whose answer is on its way: those that wait for others, and while users count all. */
  readonly #calls = new Set<RunningCall>();
  /** While users do not count the others are only counted. */
  #forAll = 0;
  readonly #forAllEnded: (() => void)[] = [];

  constructor({ auth, config, lessor, runtime }: Pick<NodeServices, 'auth' | 'config' | 'lessor' | 'runtime'>) {
    this.#protectsStatus = config.authProtectStatus === true;
    this.#timers = runtime.timers;
    this.#auth = auth;
    this.#lessor = lessor;
    auth.serve(this);
  }

  /** Who calls; undefined: whoever it is. Throws an access error, and noLeader where this member may not serve. */
  authorize<Req>(method: MethodInfo<Req>, request: Req, caller: Caller, known?: Principal): Principal | undefined {
    const auth = this.#auth;
    if (!auth.enabled || method.callersOf(request, this.#protectsStatus) === 'everybody') return undefined;
    auth.checkPermit();
    const who = known === undefined ? auth.identify(caller) : auth.now(known);
    if (who === undefined) throw errors.invalidAuthToken();
    if (!allows(who, method, request)) throw errors.permissionDenied();
    return who;
  }

  /** Throws unless this member may answer. */
  checkAnswer(): void {
    if (this.#auth.enabled) this.#auth.checkPermit();
  }

  // ---- leases: who keeps one alive, ends it, or hangs another key on it, has to have that right to all its keys ----

  /**
   * Checks a message on a stream. Another user's lease is checked every time, because its owner may attach keys after the first
   * renewal. Other leases are checked once: the stream ends when its caller loses a permission.
   */
  checkLeases<Req>(method: MethodInfo<Req>, request: Req, stream: InterceptedStream): Promise<void> | undefined {
    const who = stream.caller;
    if (who === undefined || who.isRoot) return undefined;
    const isForeign = (owner: LeaseOwner | undefined): boolean => owner !== undefined && owner.name !== who.user.name;
    // The ID of a remembered lease may have been granted again, to another user.
    const unknown = method
      .leases(request)
      .filter(({ lease }) => !stream.leases.has(lease) || isForeign(this.#lessor.ownerHere(lease)));
    if (unknown.length === 0) return undefined;
    const asked = this.#mayUse(who, unknown, (lease, { owner, isMissing }) => {
      // Most of them have ended long ago.
      if (stream.leases.size >= limits.leasesCheckedMax) stream.leases.clear();
      if (isMissing !== true && !isForeign(owner)) stream.leases.add(lease);
    });
    const checkOpen = (): void => {
      // Its caller has lost a permission during the check, or has gone.
      if (!this.streams.has(stream)) throw errors.rightsChanged();
    };
    if (asked !== undefined) return asked.then(checkOpen);
    checkOpen();
    return undefined;
  }

  /**
   * Rejects with permissionDenied; undefined: this member's replicas allow it. What deletes or shows keys is checked again: a
   * revocation when it is applied (U7), a list of keys before it is sent.
   */
  #mayUse(
    who: Principal,
    leases: readonly LeaseUse[],
    onPermitted?: (lease: bigint, found: Inspection) => void,
  ): Promise<void> | undefined {
    const permits = (use: LeaseUse, found: Inspection | undefined): boolean => {
      if (found === undefined) return false;
      const isPermitted = found.isPermitted || (use.isOpenToOwner === true && isUnrestrictedOwner(who, found.owner));
      if (isPermitted) onPermitted?.(use.lease, found);
      return isPermitted;
    };
    // A replica that lags may still have a key that is gone, so only the leaders' state denies.
    const undecided = leases.filter(
      (use) => !permits(use, this.#lessor.inspectHere(use.lease, who.intervals(use.access))),
    );
    if (undecided.length === 0) return undefined;
    const check = async (use: LeaseUse): Promise<void> => {
      if (!permits(use, await this.#lessor.inspect(use.lease, who.intervals(use.access))))
        throw errors.permissionDenied();
    };
    return Promise.all(undecided.map(check)).then(() => {});
  }

  // ---- calls with one answer ----

  run<Req, Res>(
    method: MethodInfo<Req>,
    request: Req,
    context: CallContext,
    who: Principal | undefined,
    handler: UnaryHandler<Req, Res>,
  ): UnaryResult<Res> {
    const leases = who === undefined || who.isRoot ? [] : method.leases(request);
    const isAllowed = (): boolean => {
      if (!this.#auth.enabled) return true;
      const now = who && this.#auth.now(who);
      return now !== undefined && allows(now, method, request) && (leases.length === 0 || now.keeps(who as Principal));
    };
    const reauthorize = (): Principal => {
      if (who === undefined) throw errors.userEmpty();
      const now = this.#auth.now(who);
      if (now === undefined) throw errors.invalidAuthToken();
      // Principals are replaced whenever the table changes.
      if (now !== who && !allows(now, method, request)) throw errors.permissionDenied();
      return now;
    };
    const call = new RunningCall(context, who?.user.name, isAllowed, reauthorize);
    const asked = who === undefined || leases.length === 0 ? undefined : this.#mayUse(who, leases);
    const result =
      asked === undefined
        ? handler(request, call)
        : asked.then(() => {
            // Rights may have changed meanwhile.
            call.check();
            return handler(request, call);
          });
    if (!(result instanceof Promise)) return result;
    this.#calls.add(call);
    const answer = result
      .catch((error: unknown) => {
        // A write with an open outcome may have taken effect while it was still permitted.
        if (method.waits || toldOf(error).code !== Code.unavailable) call.check();
        throw error;
      })
      .then((answered) => {
        try {
          this.checkAnswer();
        } catch (error) {
          if (answered instanceof LongMessage) answered.release();
          // What it has written stays, and somebody else may tell.
          throw method.isWrite(request) ? errors.timeout() : error;
        }
        return answered;
      });
    const over = (): void => {
      this.#calls.delete(call);
      call.ended();
    };
    answer.then(over, over);
    return answer;
  }

  /** One that was begun while users did not count: what it comes to is for nobody once they do, and turning them on waits for it. */
  readonly runForAll = <Res>(result: UnaryResult<Res>): UnaryResult<Res> => {
    // With authentication enabled, only requests that need no login come here.
    if (!(result instanceof Promise) || this.#auth.enabled) return result;
    this.#forAll++;
    return result.then(this.#answeredForAll, this.#failedForAll) as Promise<Answer<Res>>;
  };

  readonly #answeredForAll = (answered: unknown): unknown => {
    this.#endForAll();
    if (!this.#auth.enabled) return answered;
    if (answered instanceof LongMessage) answered.release();
    // What it has written stays.
    throw errors.timeout();
  };

  readonly #failedForAll = (error: unknown): never => {
    this.#endForAll();
    throw error;
  };

  #endForAll(): void {
    if (--this.#forAll > 0) return;
    for (const resolve of this.#forAllEnded.splice(0)) resolve();
  }

  /** `context`: of a call that has changed users. Else who takes a right from himself would wait for his own call to end. */
  tookEffect(context: CallContext): void {
    if (context instanceof RunningCall) context.tookEffect();
  }

  // ---- what is open when rights change ----

  async recheck(): Promise<void> {
    for (const stream of [...this.streams]) {
      if (stream.isForAll || !this.#auth.enabled) continue;
      const now = stream.caller && this.#auth.now(stream.caller);
      // Its caller opens another one, and is told there what he may not have.
      if (now?.keeps(stream.caller as Principal) !== true) stream.cut(errors.rightsChanged());
    }
    const refused = [...this.#calls].filter((call) => !call.isAllowed());
    for (const call of refused) call.refuse();
    await Promise.all(refused.map((call) => call.end));
    // What one of them was answered leaves at the end of this turn.
    if (refused.length > 0) await new Promise<void>((resolve) => this.#timers.defer(resolve));
    if (this.#auth.enabled && this.#forAll > 0) await new Promise<void>((resolve) => this.#forAllEnded.push(resolve));
  }

  lapsed(): void {
    for (const stream of [...this.streams]) if (!stream.isForAll) stream.cut(errors.noLeader());
  }
}

function allows<Req>(who: Principal, method: MethodInfo<Req>, request: Req): boolean {
  if (who.isRoot) return true;
  if (method.callersOf(request, true) === 'root') return method.isOpenTo(who.user, request);
  return method.keys(request).every(({ access, key, rangeEnd }) => who.may(access, key, rangeEnd));
}

/** What a handler sees of a call that may be refused while it runs: it is told as of a cancel. */
class RunningCall extends PassedContext implements CallContext, Reauthorizable {
  readonly user: string | undefined;
  readonly isAllowed: () => boolean;
  readonly reauthorize: () => Principal;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  #isRefused = false;
  #tookEffect = false;
  /** Resolves when the call is over, whatever came of it. */
  readonly end: Promise<void>;
  ended!: () => void;

  constructor(context: CallContext, user: string | undefined, isAllowed: () => boolean, reauthorize: () => Principal) {
    super(context);
    this.reauthorize = reauthorize;
    this.user = user;
    this.isAllowed = isAllowed;
    this.end = new Promise((resolve) => {
      this.ended = resolve;
    });
  }

  onCancel(fn: (byCaller: boolean) => void): void {
    this.#cancels.push(fn);
    this.context.onCancel(fn);
  }

  refuse(): void {
    if (this.#isRefused) return;
    this.#isRefused = true;
    for (const fn of this.#cancels) fn(false);
  }

  /** Nobody has to wait for it any more: its answer says no more than that. */
  tookEffect(): void {
    this.#tookEffect = true;
    this.ended();
  }

  /** Throws permissionDenied when it was refused. */
  check(): void {
    if (this.#isRefused && !this.#tookEffect) throw errors.permissionDenied();
  }
}
