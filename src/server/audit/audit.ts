// The audit log: who requested what, and with which outcome. docs/guide/audit-log.md lists the fields of a record.

import { AuthService } from '../../../proto/gen/auth.js';
import { KVService } from '../../../proto/gen/rpc.js';
import type { Principal } from '../../auth/permissions.js';
import { Code, statusOfError } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { RecordFile } from '../../runtime/ports.js';
import { isAccessError } from '../access.js';
import type { Caller } from '../caller.js';
import type { MethodInfo } from '../method-info.js';
import { verbOf } from '../verbs.js';
import { AppliedDeletions, type LeaseEnd } from './applied-deletions.js';
import { effectsOf } from './effects.js';
import { AuditFilter } from './filter.js';
import { type Audited, type Effects, recordsOf } from './record.js';
import { Refusals } from './refusal-limiter.js';

/** The `method` of a record that no request at this member caused. */
const LEASE_END = 'LeaseEnd';

/** A request that fails with one of these codes has changed nothing. After others, such as a timeout, it may still take effect. */
const REFUSAL_CODES: ReadonlySet<number> = new Set([
  Code.invalidArgument,
  Code.notFound,
  Code.alreadyExists,
  Code.permissionDenied,
  Code.resourceExhausted,
  Code.failedPrecondition,
  Code.outOfRange,
  Code.unimplemented,
  Code.unauthenticated,
]);

/** Whether a write that was admitted and then failed is known to have changed nothing. */
function isRefusal(path: string, code: number): boolean {
  // A deletion can take effect and still fail with ResourceExhausted, if there is no capacity for its response.
  const mayDelete = path === KVService.deleteRange.path || path === KVService.txn.path;
  return REFUSAL_CODES.has(code) && !(mayDelete && code === Code.resourceExhausted);
}

type Services = Pick<NodeServices, 'auth' | 'runtime' | 'router'>;

export class Audit {
  readonly #services: Services;
  readonly #file: RecordFile;
  readonly #filter: AuditFilter;
  readonly #refusals: Refusals;
  /** Undefined if the filter excludes writes. */
  readonly #deletions: AppliedDeletions | undefined;

  constructor(services: Services, file: RecordFile, filter: string) {
    this.#services = services;
    this.#file = file;
    this.#filter = new AuditFilter(filter);
    this.#refusals = new Refusals(file, services.runtime.timers);
    this.#deletions = this.#filter.verbs.has('write')
      ? new AppliedDeletions(services.router, (end) => this.#recordLeaseEnd(end))
      : undefined;
  }

  /**
   * Runs `serve` and records its outcome. A denied request is recorded regardless of the filter's verbs. `known` is the
   * user who sent earlier messages on this stream.
   */
  run<Req, Res>(method: MethodInfo<Req>, request: Req, caller: Caller, serve: () => Res, known?: Principal): Res {
    const { clock } = this.#services.runtime;
    const { path } = method;
    const verb = verbOf(method, request);
    const isChosen = this.#filter.verbs.has(verb);
    // Identify the user before the request runs, because the request may delete that user.
    const nameOf = (): string | undefined => known?.user.name ?? this.#userOf(method, request, caller);
    const user = isChosen ? nameOf() : undefined;
    const startedMs = clock.monotonicMs();
    const tracked = this.#deletions?.track(path, request);
    const audited = (code: number, by: string | undefined, effects?: Effects): Audited => {
      const { peer, commonName } = caller;
      const [keys, tookMs] = [method.keys(request), clock.monotonicMs() - startedMs];
      return { user: by, commonName, peer, verb, method: path, keys, request, code, tookMs, effects };
    };
    const succeeded = (response: unknown): void => {
      if (!isChosen) return;
      // Health checks, web pages and cluster status need no login, so their records are rate-limited like those of
      // refused requests.
      if (method.callersOf(request, false) === 'everybody' && verb !== 'auth')
        return this.#recordRefusal(audited(Code.ok, user));
      if (verb !== 'write') return this.#record(audited(Code.ok, user));
      if (tracked === undefined) return this.#record(audited(Code.ok, user, effectsOf(path, request, response)));
      const record = audited(Code.ok, user);
      this.#record({ ...record, effects: tracked.succeeded(response, this.#recorderOf(record)) });
    };
    const failed = (error: unknown, wasAdmitted = true): void => {
      tracked?.failed();
      if (!isChosen && !isAccessError(error)) return;
      const record = audited(statusOfError(error).code, isChosen ? user : nameOf());
      // Invariant: a request that may have changed something always gets its own record and is never just counted in a
      // summary. Otherwise a flood of requests could hide it.
      if (wasAdmitted && method.isWrite(request) && !isRefusal(path, record.code)) this.#record(record);
      else this.#recordRefusal(record);
    };
    let result: Res;
    try {
      result = serve();
    } catch (error) {
      failed(error, false);
      throw error;
    }
    if (result instanceof Promise) result.then(succeeded, failed);
    else succeeded(result);
    return result;
  }

  /** Writes the pending summaries of rate-limited records. Call it before the file is closed. */
  close(): void {
    this.#refusals.close();
  }

  /**
   * The returned closure is long-lived. Creating it in a separate method keeps it from retaining the call and its
   * connection.
   */
  #recorderOf(record: Audited): (effects: Effects) => void {
    return (effects) => this.#record({ ...record, effects });
  }

  #matches({ user, commonName, keys, effects }: Audited): boolean {
    // A LeaseRevoke request has no keys, so the filter is applied to the keys that it deleted.
    return this.#filter.matches(user ?? commonName ?? '', keys.length > 0 ? keys : (effects?.deleted ?? keys));
  }

  #record(audited: Audited): void {
    if (this.#matches(audited)) for (const record of recordsOf(audited)) this.#file.write(record);
  }

  #recordRefusal(audited: Audited): void {
    if (!this.#matches(audited)) return;
    const { user, peer = '', method, code } = audited;
    const isLogin = method === AuthService.authenticate.path;
    const exists = isLogin && this.#services.router.system.store.users.users.has(user ?? '');
    const refusal = { user: isLogin ? undefined : user, peer, method, code, login: exists ? user : undefined };
    this.#refusals.add(refusal, () => recordsOf({ ...audited, isRefused: true })[0] as string);
  }

  #recordLeaseEnd(effects: LeaseEnd): void {
    const request = { ID: effects.lease };
    this.#record({ verb: 'write', method: LEASE_END, keys: [], request, code: Code.ok, effects });
  }

  /**
   * The user name for a record; undefined if authentication is disabled. For a login it is the claimed name, even if
   * the login fails.
   */
  #userOf<Req>({ callers, path }: MethodInfo<Req>, request: Req, caller: Caller): string | undefined {
    const { auth } = this.#services;
    if (!auth.enabled) return undefined;
    if (path === AuthService.authenticate.path) return (request as { readonly name: string }).name;
    if (callers === 'everybody') return undefined;
    try {
      return auth.identify(caller).user.name;
    } catch {
      return undefined;
    }
  }
}
