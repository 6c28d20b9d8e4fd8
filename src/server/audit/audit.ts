// The audit log: who requested what, and with which outcome. docs/reference/security.md lists the fields of a record.

import type { Principal } from '../../auth/permissions.js';
import { Code, statusOfError } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { FailedAfterWrite } from '../../kv/serve-write-reads.js';
import type { RecordFile } from '../../runtime/ports.js';
import { isPromise } from '../../value-kinds.js';
import { isAccessError } from '../access.js';
import type { Caller } from '../caller.js';
import type { MethodInfo } from '../method-info.js';
import { Unconfirmed } from '../unconfirmed.js';
import { AppliedDeletions, type LeaseEnd } from './applied-deletions.js';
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

/** Whether a write that passed the checks and then failed is known to have changed nothing. */
const isRefusal = ({ mayDelete }: MethodInfo<never>, code: number): boolean =>
  REFUSAL_CODES.has(code) && !(mayDelete && code === Code.resourceExhausted);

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

  /** Runs `serve` and records its outcome. A denied request is recorded regardless of the filter's verbs. */
  run<Req, Res>(method: MethodInfo<Req>, request: Req, caller: Caller, serve: () => Res, who?: Principal): Res {
    const { auth, runtime } = this.#services;
    const { clock } = runtime;
    const verb = method.verbOf(request);
    const isChosen = this.#filter.verbs.has(verb);
    // A login is recorded under the name that it claims, even if it fails.
    const login = method.loginOf(request);
    const user = who?.user.name ?? (auth.enabled ? login : undefined);
    const startedMs = clock.monotonicMs();
    const released = method.releases(request);
    const tracked = released === undefined ? undefined : this.#deletions?.track(released);
    const audited = (code: number, effects?: Effects): Audited => {
      const { peer, commonName } = caller;
      const [keys, tookMs] = [method.keys(request), clock.monotonicMs() - startedMs];
      return { user, commonName, peer, verb, method: method.path, keys, request, code, tookMs, effects };
    };
    const succeeded = (response: unknown): void => {
      if (!isChosen) return;
      // Health checks, web pages and cluster status need no login, so their records are rate-limited like those of
      // refused requests.
      if (method.callersOf(request, false) === 'everybody' && verb !== 'auth')
        return this.#recordRefusal(audited(Code.ok), false);
      if (verb !== 'write') return this.#record(audited(Code.ok));
      if (tracked === undefined) return this.#record(audited(Code.ok, method.effects(request, response)));
      const record = audited(Code.ok);
      this.#record({ ...record, effects: tracked.succeeded(response, this.#recorderOf(record)) });
    };
    const failed = (error: unknown, wasAccepted = true): void => {
      tracked?.failed();
      if (error instanceof Unconfirmed || (!isChosen && !isAccessError(error))) return;
      if (error instanceof FailedAfterWrite) return this.#record(audited(error.code, method.effects(request, error)));
      const record = audited(statusOfError(error).code);
      // Invariant: a request that may have changed something always gets its own record and is never just counted in a
      // summary. Otherwise a flood of requests could hide it.
      if (wasAccepted && method.isWrite(request) && !isRefusal(method, record.code)) this.#record(record);
      else this.#recordRefusal(record, login !== undefined);
    };
    let result: Res;
    try {
      result = serve();
    } catch (error) {
      failed(error, false);
      throw error;
    }
    if (isPromise(result)) result.then(succeeded, failed);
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

  #recordRefusal(audited: Audited, isLogin: boolean): void {
    if (!this.#matches(audited)) return;
    const { user, peer = '', method, code } = audited;
    const exists = isLogin && this.#services.router.system.store.users.users.has(user ?? '');
    const refusal = { user: isLogin ? undefined : user, peer, method, code, login: exists ? user : undefined };
    this.#refusals.add(refusal, () => recordsOf({ ...audited, isRefused: true })[0] as string);
  }

  #recordLeaseEnd(effects: LeaseEnd): void {
    const request = { ID: effects.lease };
    this.#record({ verb: 'write', method: LEASE_END, keys: [], request, code: Code.ok, effects });
  }
}
