// Authorizes requests against method-table.ts, and ends open calls that a change of users or permissions no longer
// allows (rule U3 of docs/design/rules.md).

import type { OpenCalls, Reauthorizable } from '../auth/auth.js';
import type { Principal } from '../auth/permissions.js';
import { Code, type ErrorKind, errors, statusOfError } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { type Inspection, isUnrestrictedOwner } from '../lease/lease-permissions.js';
import { limits } from '../limits.js';
import type { LeaseOwner } from '../mvcc/state-machine-types.js';
import { PassingMap } from '../passing-map.js';
import { type Answer, type CallContext, LongMessage, type UnaryHandler, type UnaryResult } from '../rpc/handlers.js';
import { nextTick } from '../runtime/sleep.js';
import { isPromise } from '../value-kinds.js';
import type { Caller } from './caller.js';
import type { MethodInfo } from './method-info.js';
import { DelegatingContext } from './passed-context.js';
import { type LeaseUse, none } from './request-keys.js';

const ACCESS_ERRORS: readonly ErrorKind[] = [
  errors.permissionDenied,
  errors.userEmpty,
  errors.invalidAuthToken,
  errors.authRevisionOld,
];

/** Whether the error says that the caller is unauthenticated or lacks a permission. */
export const isAccessError = (error: unknown): boolean => ACCESS_ERRORS.some((kind) => kind.is(error));

/** The part of an open stream that authorization needs. `InterceptedStream` implements it. */
interface AuthorizedStream extends Pick<Caller, 'metadata'> {
  readonly isPublic: boolean;
  readonly caller: Principal | undefined;
  readonly leases: Set<bigint>;
  readonly outlastsLapse: boolean;
  readonly isAllowed: ((who: Principal) => boolean) | undefined;
  release(): void;
  cut(error: unknown): void;
}

export class Access implements OpenCalls {
  readonly #auth: NodeServices['auth'];
  readonly #lessor: NodeServices['lessor'];
  readonly #runtime: NodeServices['runtime'];
  readonly #protectsStatus: boolean;
  /** All open streams, including those opened while authentication is disabled. */
  readonly #streams: ReadonlySet<AuthorizedStream>;
  /**
   * Unary calls in flight. While authentication is disabled, only long-running calls (`MethodInfo.waits`) are tracked
   * here.
   */
  readonly #calls = new PassingMap<number, RunningCall>();
  #lastCall = 0;
  /** Number of other unary calls in flight that began while authentication was disabled. */
  #anonymousCalls = 0;
  readonly #anonymousWaiters: (() => void)[] = [];

  constructor(
    { auth, config, lessor, runtime }: Pick<NodeServices, 'auth' | 'config' | 'lessor' | 'runtime'>,
    streams: ReadonlySet<AuthorizedStream>,
  ) {
    this.#streams = streams;
    this.#protectsStatus = config.authProtectStatus === true;
    this.#runtime = runtime;
    this.#auth = auth;
    this.#lessor = lessor;
    auth.serve(this);
  }

  /** Returns the caller; undefined if authentication is disabled, or its credentials are missing or invalid. */
  identify(caller: Caller): Principal | undefined {
    if (!this.#auth.enabled) return undefined;
    // Check for credentials first, because throwing an exception costs more than the rest of a rejection.
    const { metadata, commonName } = caller;
    if (!metadata.has('token') && !metadata.has('authorization') && commonName === undefined) return undefined;
    try {
      return this.#identify(caller);
    } catch {
      return undefined;
    }
  }

  #identify(caller: Caller): Principal {
    const { record } = caller;
    if (record === undefined) return this.#auth.identify(caller);
    const known = record.principal as Principal | undefined;
    // Principals are replaced whenever the user table changes.
    const isCurrent = known !== undefined && this.#auth.now(known) === known;
    if (isCurrent && this.#runtime.clock.monotonicMs() - record.receivedMs < limits.identityReusedMsMax) return known;
    record.principal = this.#auth.identify(caller);
    return record.principal as Principal;
  }

  /**
   * Returns the authenticated caller, or undefined if the request needs no authentication. Throws an access error,
   * noLeader if this member's authorization lease has expired, or `Auth.lockout`.
   */
  authorize<Req>(method: MethodInfo<Req>, request: Req, caller: Caller, known?: Principal): Principal | undefined {
    const auth = this.#auth;
    if (auth.isRequired && !auth.enabled && !this.#isServedWithoutUsers(method, request)) throw auth.lockout;
    if (!auth.enabled || method.callersOf(request, this.#protectsStatus) === 'everybody') return undefined;
    auth.checkPermit();
    const who = known === undefined ? this.#identify(caller) : auth.now(known);
    if (who === undefined) throw errors.invalidAuthToken();
    // As in etcd, every renewal needs a valid token, and extends a simple one. Other open streams outlast their token.
    if (known !== undefined && method.verb === 'renew') auth.useToken(caller);
    if (!allows(who, method, request)) throw errors.permissionDenied();
    return who;
  }

  /** Besides the public requests, this is the standby's status, which says why it has not loaded its source. */
  #isServedWithoutUsers<Req>(method: MethodInfo<Req>, request: Req): boolean {
    if (method.standby === 'evenLoading') return !method.isWrite(request);
    return method.callersOf(request, this.#protectsStatus) === 'everybody';
  }

  /** Returns a promise to await before `authorize`, if the request needs the authorization lease and that has just expired. */
  renewalFor<Req>(method: MethodInfo<Req>, request: Req): Promise<void> | undefined {
    const renewal = this.#auth.renewal();
    if (renewal === undefined || method.loginOf(request) !== undefined) return renewal;
    return method.callersOf(request, this.#protectsStatus) === 'everybody' ? undefined : renewal;
  }

  /** Call it before sending a response (U1). If it returns false, `renewed` is called once responses may be sent. */
  mayRespond(): boolean {
    try {
      if (this.#auth.enabled) this.#auth.checkPermit();
      return true;
    } catch {
      void this.#auth.renewal();
      return false;
    }
  }

  // ---- leases: renewing a lease, revoking it or attaching a key requires permission for all its keys ----

  /**
   * Checks that the caller may use the leases in a stream's message. A lease of another user or of none is checked every
   * time, because others may attach keys after the first renewal. The caller's own are checked once, because the stream ends
   * when its caller loses a permission.
   */
  checkLeases<Req>(method: MethodInfo<Req>, request: Req, stream: AuthorizedStream): Promise<void> | undefined {
    const who = stream.caller;
    if (who === undefined || who.isRoot) return undefined;
    const isForeign = (owner: LeaseOwner | undefined): boolean => owner !== undefined && owner.name !== who.user.name;
    // A lease that passed the check earlier may have expired since, and its ID may have been granted to another user.
    const unknown = method
      .leases(request)
      .filter(({ lease }) => !stream.leases.has(lease) || isForeign(this.#lessor.ownerHere(lease)));
    if (unknown.length === 0) return undefined;
    const leaseCheck = this.#mayUse(who, unknown, (lease, { owner }) => {
      // Bounds the cache. Most of the cached leases have long expired.
      if (stream.leases.size >= limits.leasesCheckedMax) {
        this.#auth.evictedLeaseChecks += stream.leases.size;
        stream.leases.clear();
      }
      if (owner?.name === who.user.name) stream.leases.add(lease);
    });
    const checkOpen = (): void => {
      // The stream ended during the check: its caller lost a permission or disconnected.
      if (!this.#streams.has(stream)) throw errors.permissionsChanged();
    };
    if (leaseCheck !== undefined) return leaseCheck.then(checkOpen);
    checkOpen();
    return undefined;
  }

  /**
   * Checks that `who` may use `leases`. Returns undefined if local replicas allow it, and otherwise a promise that may
   * reject with permissionDenied. Operations that delete or reveal keys are checked again: a revocation when it is
   * applied (U7), a list of keys before it is sent.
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
    // A lagging replica may still have a deleted key, so access is denied only on the basis of the leaders' state.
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

  // ---- unary calls ----

  run<Res>(
    method: MethodInfo<unknown>,
    request: unknown,
    context: CallContext,
    who: Principal | undefined,
    handler: UnaryHandler<unknown, Res>,
  ): UnaryResult<Res> {
    const leases = who === undefined || who.isRoot ? none() : method.leases(request);
    const call = new RunningCall(context, { auth: this.#auth, method, request, who, usesLeases: leases.length > 0 });
    const leaseCheck = who === undefined || leases.length === 0 ? undefined : this.#mayUse(who, leases);
    const result =
      leaseCheck === undefined
        ? handler(request, call)
        : leaseCheck.then(() => {
            // Permissions may have changed during the lease check.
            call.check();
            return handler(request, call);
          });
    if (!isPromise(result)) return result;
    const id = ++this.#lastCall;
    this.#calls.set(id, call);
    return result.then(
      (response) => {
        this.#calls.delete(id);
        call.ended();
        return this.mayRespond() ? response : this.#afterRenewal(response, call, method.isWrite(request));
      },
      (error: unknown) => {
        this.#calls.delete(id);
        call.ended();
        // If the call lost its permission meanwhile, report that instead of its error. But it may be a write that took
        // effect while it was still permitted, and clients repeat a request after invalidAuthToken. So UNAVAILABLE is
        // kept, and a write that was not rejected reports an unknown outcome. Of the long-running calls (`waits`), that
        // applies only to administrative writes, such as a split: a wait for a lock is safe to repeat.
        if (method.waits && !(method.callers === 'root' && method.isWrite(request))) call.check();
        else if (statusOfError(error).code !== Code.unavailable) {
          if (call.hasLostPermission && method.isWrite(request) && !isAccessError(error)) throw errors.timeout();
          call.check();
        }
        throw error;
      },
    );
  }

  /** Holds a response until the authorization lease is renewed. The renewal waits for `recheck`, so the call has left `#calls`. */
  async #afterRenewal<Res>(response: Res, call: RunningCall, isWrite: boolean): Promise<Res> {
    await this.#auth.renewal();
    if (this.mayRespond() && call.isAllowed()) return response;
    if (response instanceof LongMessage) response.release();
    // A write has already taken effect, so it reports an unknown outcome instead of an error that implies failure.
    if (isWrite) throw errors.timeout();
    throw call.isAllowed() ? errors.noLeader() : errors.permissionsChanged();
  }

  /**
   * Tracks a call that began while authentication was disabled. Enabling authentication waits for such calls, and their
   * responses are withheld once it is enabled.
   */
  readonly trackAnonymousCall = <Res>(result: UnaryResult<Res>): UnaryResult<Res> => {
    // With authentication enabled, only requests that need no login reach this function.
    if (!isPromise(result) || this.#auth.enabled) return result;
    this.#anonymousCalls++;
    return result.then(this.#onAnonymousResponse, this.#onAnonymousError) as Promise<Answer<Res>>;
  };

  readonly #onAnonymousResponse = (response: unknown): unknown => {
    this.#endAnonymousCall();
    if (!this.#auth.enabled) return response;
    if (response instanceof LongMessage) response.release();
    // Authentication was enabled meanwhile, so the response is withheld. The call may be a write that took effect, so
    // report a timeout (unknown outcome).
    throw errors.timeout();
  };

  readonly #onAnonymousError = (error: unknown): never => {
    this.#endAnonymousCall();
    throw error;
  };

  #endAnonymousCall(): void {
    if (--this.#anonymousCalls > 0) return;
    for (const resolve of this.#anonymousWaiters.splice(0)) resolve();
  }

  /**
   * Marks a call that changes users as applied. Otherwise a caller that revokes its own permission would wait for its
   * own call to end.
   */
  tookEffect(context: CallContext): void {
    if (context instanceof RunningCall) context.tookEffect();
  }

  // ---- open calls and streams when permissions change ----

  async recheck(): Promise<void> {
    const { lockout } = this.#auth;
    if (lockout !== undefined) for (const stream of [...this.#streams]) if (!stream.isPublic) stream.cut(lockout);
    if (!this.#auth.enabled) this.renewed();
    for (const stream of [...this.#streams]) {
      if (stream.isPublic || !this.#auth.enabled) continue;
      const now = stream.caller && this.#auth.now(stream.caller);
      if (now !== undefined && stream.isAllowed?.(now) === true) continue;
      // The client opens a new stream, on which each request is authorized again.
      if (now?.keeps(stream.caller as Principal) !== true) stream.cut(errors.permissionsChanged());
    }
    const refused = this.#calls.values().filter((call) => !call.isAllowed());
    for (const call of refused) call.refuse();
    await Promise.all(refused.map((call) => call.untilEnded()));
    // Responses to these calls are flushed at the end of this event-loop tick, so wait for that.
    if (refused.length > 0) await nextTick(this.#runtime.timers);
    if (this.#auth.enabled && this.#anonymousCalls > 0)
      await new Promise<void>((resolve) => this.#anonymousWaiters.push(resolve));
  }

  lapsed(): void {
    for (const stream of [...this.#streams])
      if (!stream.isPublic && !stream.outlastsLapse) stream.cut(errors.noLeader());
  }

  renewed(): void {
    for (const stream of [...this.#streams]) stream.release();
  }
}

export function allows<Req>(who: Principal, method: MethodInfo<Req>, request: Req): boolean {
  if (who.isRoot) return true;
  if (method.callersOf(request, true) === 'root') return method.isOpenTo(who.user, request);
  return method.keys(request).every(({ access, key, rangeEnd }) => who.may(access, key, rangeEnd));
}

/** What a call was admitted for. */
interface Admission {
  readonly auth: NodeServices['auth'];
  readonly method: MethodInfo<unknown>;
  readonly request: unknown;
  readonly who: Principal | undefined;
  /** Whether the call also needs the permissions for the keys of leases. */
  readonly usesLeases: boolean;
}

/**
 * The context of a call whose permission may be revoked while it runs. The handler sees the revocation as a
 * cancellation.
 */
class RunningCall extends DelegatingContext implements CallContext, Reauthorizable {
  readonly user: string | undefined;
  readonly #admission: Admission;
  readonly #cancels: ((byCaller: boolean) => void)[] = [];
  #isRefused = false;
  #tookEffect = false;
  #hasEnded = false;
  #endWaiters: (() => void)[] | undefined;

  constructor(context: CallContext, admission: Admission) {
    super(context);
    this.user = admission.who?.user.name;
    this.#admission = admission;
  }

  isAllowed(): boolean {
    const { auth, method, request, who, usesLeases } = this.#admission;
    if (!auth.enabled) return true;
    const now = who && auth.now(who);
    return now !== undefined && allows(now, method, request) && (!usesLeases || now.keeps(who as Principal));
  }

  reauthorize(): Principal {
    const { auth, method, request, who } = this.#admission;
    if (who === undefined) throw errors.userEmpty();
    const now = auth.now(who);
    if (now === undefined) throw errors.invalidAuthToken();
    // Principals are replaced whenever the user table changes, so an identical one needs no new check.
    if (now !== who && !allows(now, method, request)) throw errors.permissionDenied();
    return now;
  }

  /** Resolves when the call has succeeded or failed. */
  untilEnded(): Promise<void> {
    if (this.#hasEnded) return Promise.resolve();
    return new Promise((resolve) => {
      this.#endWaiters = [...(this.#endWaiters ?? []), resolve];
    });
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#endWaiters !== undefined) for (const resolve of this.#endWaiters) resolve();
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

  /**
   * The call's change has been applied. `recheck` need not wait for the call, because its response only confirms the
   * change.
   */
  tookEffect(): void {
    this.#tookEffect = true;
    this.ended();
  }

  get hasLostPermission(): boolean {
    return this.#isRefused && !this.#tookEffect;
  }

  /**
   * Throws permissionDenied if the call has lost its permission. If its token has ended, as after a password change, it
   * throws invalidAuthToken instead, so that the client logs in again.
   */
  check(): void {
    if (!this.hasLostPermission) return;
    if (this.user !== undefined) this.reauthorize();
    throw errors.permissionDenied();
  }
}
