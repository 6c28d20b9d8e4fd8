// Serves puts, deletes and transactions: validates the request, routes it to its partitions, proposes it, and encodes
// the response.

import { OnceWrite, type WriteId } from '../../proto/gen/answers.js';
import { AlarmOrigin } from '../../proto/gen/limits.js';
import {
  AlarmAction,
  type AlarmMember,
  AlarmRequest,
  AlarmType,
  type DeleteRangeRequest,
  type PutRequest,
  PutResponse,
  SpaceReserve,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { IDEMPOTENCY_KEY, IDEMPOTENCY_SETTLED } from '../../proto/metadata.js';
import { errors, invariant, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { corruptionStopsWrites, fenceForWrite, hasTieAlarm } from '../mvcc/apply/corrupt-alarm.js';
import {
  checkDelete,
  checkPut,
  checkTxn,
  hasPut,
  leasesOfPut,
  NO_LEASES,
  putsOf,
  spansOf,
} from '../mvcc/eval/request-checks.js';
import { allowedExcess, reserveOf, usesReserve } from '../mvcc/eval/reserve.js';
import { withOrigin } from '../mvcc/format/alarm-origin.js';
import { responseOfDeletion } from '../mvcc/format/long-responses.js';
import { txnOfDeletion } from '../mvcc/read/deferred-reads.js';
import { type ApplyResult, CommandKind, hasDeferredReads } from '../mvcc/state-machine-types.js';
import { queryStanding } from '../placement/replicas/partition-status.js';
import type { Routes } from '../placement/routing/router-types.js';
import { onBehalfOf } from '../rpc/call-record.js';
import type { CallContext } from '../rpc/handlers.js';
import { highestRequestedRevision } from '../txn/evaluation.js';
import { type Touched, throttleWrite } from '../txn/move-throttle.js';
import { isPromise } from '../value-kinds.js';
import { type AcknowledgedWrites, acknowledgedWritesOf } from './acknowledged-writes.js';
import { isReadOnly } from './evaluate-read-txn.js';
import type { NodeServices } from './node-services.js';
import { type OperationCounts, operationCountsOf } from './operation-counts.js';
import type { Reads } from './reads.js';
import { groupsOfTxn, timeLeft, WHOLE_NUMBER } from './request-helpers.js';
import type { Encoded, ResponseEncoder } from './responses.js';
import { WriteReads, type Written } from './serve-write-reads.js';

type Services = Pick<
  NodeServices,
  | 'auth'
  | 'config'
  | 'disks'
  | 'historyBound'
  | 'lessor'
  | 'revisions'
  | 'router'
  | 'runtime'
  | 'space'
  | 'transactions'
>;

/** Bytes that a lease counts against the space quota, as in etcd. */
export const LEASE_COST_BYTES = 64;

type Proposal = readonly [kind: CommandKind, payload: Uint8Array];

/**
 * The write handlers. `leftMs` is the remaining time; it is passed on a retry, and otherwise derived from the caller's
 * deadline. Each handler rejects with misrouted if the write had no effect because the routing rules changed.
 */
export class Writes {
  readonly #services: Services;
  readonly #responses: ResponseEncoder;
  /** Serves read-only transactions. */
  readonly #reads: Pick<Reads, 'txn'>;
  readonly #writeReads: WriteReads;
  readonly #acknowledged: AcknowledgedWrites;
  readonly #counts: OperationCounts;
  #raising: Promise<void> | undefined;

  constructor(services: Services, answers: ResponseEncoder, reads: Pick<Reads, 'txn' | 'history'>) {
    this.#services = services;
    this.#responses = answers;
    this.#reads = reads;
    this.#writeReads = new WriteReads(services, reads.history);
    this.#acknowledged = acknowledgedWritesOf(services);
    this.#counts = operationCountsOf(services.router);
  }

  readonly put = (request: PutRequest, context: CallContext, leftMs?: number): Encoded => {
    checkPut(request);
    this.#checkSize(context);
    const group = this.#services.router.routes.forPut(request.key);
    const wait = this.checkSpace(context.raw.length, SpaceReserve.NO_RESERVE, [group]);
    return wait === undefined
      ? this.#put(request, context, leftMs, group)
      : wait.then(() => resumed(context, () => this.#put(request, context, leftMs)));
  };

  #put(request: PutRequest, context: CallContext, leftMs = timeLeft(context), routed?: GroupHandle): Encoded {
    const { routes } = this.#services.router;
    if (routes.view.table.throttled) this.#throttle([request]);
    const group = routed ?? routes.forPut(request.key);
    const command = this.#commandOf(CommandKind.put, context, group);
    return this.#propose(group, command, leasesOfPut(request), context, leftMs).then((result) => {
      if (result.error !== undefined) return this.#failed(group, result.error);
      const { response } = result;
      invariant(response.kind === 'put', 'a put returned a response of the wrong kind');
      this.#acknowledged.add([group], result.revision, request.key);
      this.#counts.put(request);
      if (response.put.prevKv === undefined) return this.#responses.message(result.revision);
      return this.#responses.encode(PutResponse, response.put, result.revision);
    });
  }

  /**
   * Proposes a write. If it uses leases, it goes through the lessor, which may first have to register them with the
   * partition.
   */
  #propose(
    group: GroupHandle,
    [kind, payload]: Proposal,
    leases: readonly bigint[],
    context: CallContext,
    leftMs: number,
  ): Promise<ApplyResult> {
    const fence = this.#fenceFor(context);
    if (leases.length > 0) return this.#services.lessor.propose(group, kind, payload, leases, leftMs, fence);
    return fence === 0 ? group.propose(kind, payload, leftMs) : group.propose(kind, payload, leftMs, 0, { fence });
  }

  /**
   * Returns the authorization fence to log with a write; a partition rejects the write if it has since applied a newer
   * permission change (U6). The request may have waited since its admission, so its permissions are first checked
   * again.
   */
  #fenceFor(context: CallContext): number {
    const { auth, router } = this.#services;
    if (auth.enabled) auth.reauthorize(context);
    return fenceForWrite(router.system.store);
  }

  readonly deleteRange = (request: DeleteRangeRequest, context: CallContext, leftMs = timeLeft(context)): Encoded => {
    checkDelete(request);
    const wait = request.prevKv
      ? this.#writeReads.check(txnOfDeletion(request), context, () => writeIdOf(context), errors.deletesTooMuch)
      : undefined;
    return wait === undefined
      ? this.#deleteRange(request, context, leftMs)
      : wait.then(() => resumed(context, () => this.#deleteRange(request, context, leftMs)));
  };

  #deleteRange(request: DeleteRangeRequest, context: CallContext, leftMs: number): Encoded {
    const [group, ...others] = this.#services.router.routes.forWrite(request.key, request.rangeEnd);
    invariant(group !== undefined, 'no partition owns the range');
    this.#checkSize(context);
    this.#throttle([request]);
    const txn = txnOfDeletion(request);
    const inOnePartition = (): Promise<Written> =>
      this.#propose(group, this.#commandOf(CommandKind.deleteRange, context, group), NO_LEASES, context, leftMs).then(
        ({ error, response, revision }) => {
          if (error !== undefined) throw error;
          invariant(response.kind === 'deleteRange', 'a delete returned a response of the wrong kind');
          return {
            response: responseOfDeletion(response.deleteRange),
            revision,
            isDeferredHere: hasDeferredReads(response),
          };
        },
      );
    // A cross-partition delete runs as a transaction with one operation.
    const acrossPartitions = (): Promise<Written> =>
      this.#execute([group, ...others], TxnRequest.encode(txn), context, leftMs);
    const written = this.#writeReads.run(group, txn, context, others.length > 0 ? acrossPartitions : inOnePartition);
    return written.then(({ response, revision }) => {
      const deleted = response.responses[0]?.responseDeleteRange;
      invariant(deleted !== undefined, 'a delete returned a response of the wrong kind');
      this.#acknowledged.add([group, ...others], revision, request.key, request.rangeEnd);
      this.#counts.deleteRange(request);
      return this.#responses.deletion(deleted, revision);
    });
  }

  readonly txn = (request: TxnRequest, context: CallContext, leftMs?: number): Encoded => {
    const { config, router } = this.#services;
    const { abandoned } = router.system.store;
    // Partitions do not know the abandoned revisions, so both branches are checked before the transaction runs.
    if (abandoned.ranges.length > 0) for (const { revision } of spansOf(request)) abandoned.check(revision);
    if (isReadOnly(request)) return this.#reads.txn(request, context);
    checkTxn(request, config.maxTxnOps);
    const groups = groupsOfTxn(router, request, true);
    this.#checkSize(context);
    if (router.routes.view.table.throttled) this.#throttle(spansOf(request));
    const space = hasPut(request) ? this.checkSpace(context.raw.length, reserveOf(request), groups) : undefined;
    const reads = this.#writeReads.check(request, context, () => writeIdOf(context), errors.readsTooMuch);
    return space === undefined && reads === undefined
      ? this.#txn(groups, request, context, leftMs)
      : Promise.all([space, reads]).then(() => resumed(context, () => this.#txn(groups, request, context, leftMs)));
  };

  #txn(groups: readonly GroupHandle[], request: TxnRequest, context: CallContext, leftMs = timeLeft(context)): Encoded {
    const group = groups[0] as GroupHandle;
    const write = (): Promise<Written> =>
      groups.length > 1
        ? this.#txnAcrossPartitions(groups, request, context, leftMs)
        : this.#txnIn(group, request, context, leftMs);
    return this.#writeReads.run(group, request, context, write).then(({ response, revision }) => {
      this.#acknowledged.addTxn(groups, revision, request, response);
      this.#counts.txn(request, response, false);
      return this.#responses.txn(response, revision);
    });
  }

  #txnIn(group: GroupHandle, request: TxnRequest, context: CallContext, leftMs: number): Promise<Written> {
    const command = this.#commandOf(CommandKind.txn, context, group);
    const propose = (timeoutMs: number) => this.#propose(group, command, leasesOf(request), context, timeoutMs);
    const { transactions } = this.#services;
    const mayBeBehind = transactions !== undefined && highestRequestedRevision(request) > 0;
    return (mayBeBehind ? this.#atNewestRevision(propose, leftMs) : propose(leftMs)).then((result) => {
      if (result.error !== undefined) return this.#failed(group, result.error);
      const { response } = result;
      invariant(response.kind === 'txn', 'a txn returned a response of the wrong kind');
      return { response: response.txn, revision: result.revision, isDeferredHere: hasDeferredReads(response) };
    });
  }

  /**
   * C4: proposes again after a futureRevision error. A partition compares a requested revision with that of its own
   * last entry, but other partitions may have acknowledged higher ones. The rejected entry changes no key, yet advances
   * the partition to a revision assigned after the request arrived, so the second result is final.
   */
  async #atNewestRevision(propose: (timeoutMs: number) => Promise<ApplyResult>, leftMs: number): Promise<ApplyResult> {
    const { clock } = this.#services.runtime;
    const giveUpMs = clock.monotonicMs() + leftMs;
    const result = await propose(leftMs);
    return errors.futureRevision.is(result.error) ? propose(Math.max(1, giveUpMs - clock.monotonicMs())) : result;
  }

  async #txnAcrossPartitions(
    groups: readonly GroupHandle[],
    request: TxnRequest,
    context: CallContext,
    leftMs: number,
  ): Promise<Written> {
    const { router, lessor, space } = this.#services;
    if (groups.some((group) => space.lacksDisks(group.id)) && hasPut(request)) throw errors.noSpace();
    const { routes } = router;
    const wanted = groups.map((group) => ({ group, leases: leasesOf(request, (key) => mayOwn(routes, group, key)) }));
    const execute = (timeoutMs: number) =>
      this.#execute(groups, context.raw, context, timeoutMs, routes.view.rank).then(
        (answer) => ({ answer, error: undefined }),
        (error) => ({ answer: undefined, error }),
      );
    const isWithLeases = wanted.some(({ leases }) => leases.length > 0);
    const { answer, error } = await (isWithLeases ? lessor.attempt(wanted, leftMs, execute) : execute(leftMs));
    if (answer === undefined) throw error;
    return answer;
  }

  #execute(
    groups: readonly GroupHandle[],
    request: Uint8Array,
    context: CallContext,
    timeoutMs: number,
    rank = 0,
  ): Promise<Written> {
    const { transactions, router } = this.#services;
    if (groups.some((group) => hasTieAlarm(router.system.store.alarms, group.id)))
      return Promise.reject(errors.corrupt());
    invariant(transactions !== undefined, 'a cross-partition write has no transaction coordinator');
    const id = writeIdOf(context);
    return transactions
      .execute(groups, request, timeoutMs, id, rank, this.#fenceFor(context))
      .then((answer) => ({ ...answer, isDeferredHere: false }));
  }

  /**
   * Builds the log entry of a write from the client's raw request. Throws tooManyIdempotencyRecords if the partition cannot
   * store another idempotency record.
   */
  #commandOf(kind: CommandKind, context: CallContext, { store, leadership }: GroupHandle): Proposal {
    const id = writeIdOf(context);
    if (id === undefined) return [kind, context.raw];
    // A follower's table may be outdated, so it leaves the check to apply.
    if (leadership.isLeader) store.idempotency.checkCapacityFor(id);
    const defersReads = kind !== CommandKind.put;
    return [CommandKind.once, OnceWrite.encode({ id, kind, request: context.raw, defersReads })];
  }

  #throttle(spans: readonly Touched[]): void {
    const { router, runtime } = this.#services;
    throttleWrite(router.routes.view, spans, runtime.clock);
  }

  #checkSize({ raw }: CallContext): void {
    if (raw.length > this.#services.config.maxRequestBytes) throw errors.requestTooLarge();
  }

  // ---- space quota: a write that would exceed a member's raises the NOSPACE alarm for that member, and all members
  // reject writes until it is disarmed (placement/space/space-alarm.ts), except those that fit into the reserve ----

  /**
   * Returns undefined if a write of `bytes` to `groups` may proceed at once; otherwise a promise that resolves if it may,
   * or rejects with noSpace or corrupt.
   */
  checkSpace(
    bytes: number,
    reserve: SpaceReserve = SpaceReserve.NO_RESERVE,
    groups: readonly GroupHandle[] = this.#services.router.inUse,
  ): Promise<void> | undefined {
    const { router, disks, space } = this.#services;
    if (disks.alarms.length > 0) return Promise.reject(errors.noSpace());
    const doubtful = space.doubtful(bytes, groups);
    return router.system.store.alarms.length > 0 || doubtful.length > 0
      ? this.#confirmSpace(bytes, reserve, doubtful)
      : undefined;
  }

  async #confirmSpace(bytes: number, requested: SpaceReserve, doubtful: readonly bigint[]): Promise<void> {
    const { system } = this.#services.router;
    // Alarms and writes are in different logs, so catch up first: an alarm that was disarmed before this request must
    // not reject it.
    if (system.store.alarms.length > 0) await system.readIndex();
    const reserve = this.#hasReserve ? requested : SpaceReserve.NO_RESERVE;
    if (system.store.hasAlarm(AlarmType.NOSPACE) && !usesReserve(reserve)) throw errors.noSpace();
    if (corruptionStopsWrites(system.store)) throw errors.corrupt();
    const full = doubtful.length > 0 ? await this.#findFull(doubtful, bytes, reserve) : undefined;
    if (full === undefined) return;
    await this.#raiseNoSpaceAlarm(full);
    throw errors.noSpace();
  }

  /** The first of these members that has no space for the write, even after the compactions that it may make. */
  async #findFull(ids: readonly bigint[], bytes: number, reserve: SpaceReserve): Promise<bigint | undefined> {
    const { space, historyBound, runtime } = this.#services;
    const giveUpMs = runtime.clock.monotonicMs() + limits.historyWaitMs;
    for (;;) {
      const full = await space.findFull(ids, bytes, reserve);
      if (full === undefined || historyBound === undefined) return full;
      const neededBytes = bytes - allowedExcess(reserve, space.reports.of(full)?.quotaBytes ?? 0);
      if (!(await historyBound.makeRoomAt(full, neededBytes))) return full;
      if (runtime.clock.monotonicMs() >= giveUpMs) throw errors.tooManyRequests();
    }
  }

  /** An operator's NOSPACE alarm is meant to stop writes, so it has no exception. */
  get #hasReserve(): boolean {
    const { store } = this.#services.router.system;
    const isOperators = (each: AlarmMember): boolean =>
      each.alarm === AlarmType.NOSPACE && store.originOf(each) !== AlarmOrigin.BY_MEMBER;
    return !store.alarms.some(isOperators);
  }

  /** Throws the error of a write. If the leader of a partition elsewhere had no space, it first raises the alarm for it. */
  async #failed(group: GroupHandle, error: RpcError): Promise<never> {
    if (!errors.noSpace.is(error) || group.isHere) throw error;
    const status = await queryStanding(group, limits.spaceQueryTimeoutMs, { unconfirmed: true }).catch(() => undefined);
    if (status !== undefined) await this.#raiseNoSpaceAlarm(status.leaderMemberId);
    throw error;
  }

  /**
   * Raises the NOSPACE alarm unless it is active or being raised. After a failure, the next write that exceeds the
   * quota retries.
   */
  #raiseNoSpaceAlarm(memberId: bigint): Promise<void> {
    const { router, runtime } = this.#services;
    if (router.system.store.hasAlarm(AlarmType.NOSPACE)) return Promise.resolve();
    const request = { action: AlarmAction.ACTIVATE, memberID: memberId, alarm: AlarmType.NOSPACE };
    this.#raising ??= router.system
      .propose(CommandKind.alarm, withOrigin(AlarmRequest.encode(request), AlarmOrigin.BY_MEMBER))
      .then(
        () => runtime.logger.warn({ full: memberId.toString(16) }, 'space quota exceeded: raised the NOSPACE alarm'),
        (error: unknown) =>
          runtime.logger.warn({ error: String(error) }, 'space quota exceeded, but raising the NOSPACE alarm failed'),
      )
      .finally(() => {
        this.#raising = undefined;
      });
    return this.#raising;
  }
}

/** Continues a request after it has waited, so that its proposals are still timed and traced. */
const resumed = <T>({ record }: CallContext, run: () => T): T => onBehalfOf(record, run, undefined, undefined);

/**
 * Wraps `handle` so that it is retried if the routing rules or permissions changed while the request was in flight. The
 * caller notices only if the request is no longer permitted.
 */
export function rerouted<Req>(
  { rerouting, router, runtime }: Pick<NodeServices, 'rerouting' | 'router' | 'runtime'>,
  handle: (request: Req, context: CallContext, leftMs?: number) => Encoded,
): (request: Req, context: CallContext) => Encoded {
  const retry = async (error: unknown, request: Req, context: CallContext): Promise<Awaited<Encoded>> => {
    const giveUpMs = runtime.clock.monotonicMs() + timeLeft(context);
    const leftMs = (): number => giveUpMs - runtime.clock.monotonicMs();
    for (let last = error; ;) {
      // The write was authorized against an outdated user table. Catch up with the permission change before retrying
      // (U6).
      if (errors.authRevisionOld.is(last)) await router.system.readIndex(leftMs());
      try {
        return await rerouting.run(
          async (ms) => resumed(context, () => handle(request, context, ms)),
          Math.max(1, leftMs()),
        );
      } catch (next) {
        if (!errors.authRevisionOld.is(next) || leftMs() <= 0) throw next;
        last = next;
      }
    }
  };
  return (request, context) => {
    const again = (error: unknown): Encoded => {
      if (!errors.misrouted.is(error) && !errors.authRevisionOld.is(error)) throw error;
      return retry(error, request, context);
    };
    try {
      const answer = handle(request, context);
      return isPromise(answer) ? answer.catch(again) : answer;
    } catch (error) {
      return again(error);
    }
  };
}

/** Whether a group owns the key now, or will own it once the key migration in progress has moved it. */
const mayOwn = (routes: Routes, group: GroupHandle, key: Uint8Array): boolean =>
  routes.forKey(key) === group || (routes.view.table.moving && routes.view.next.partitionOf(key) === group.id);

/**
 * The distinct leases that a transaction may attach keys to. If `includes` is given, only puts of keys that it accepts
 * count.
 */
function leasesOf(request: TxnRequest, includes?: (key: Uint8Array) => boolean): readonly bigint[] {
  const found = new Set<bigint>();
  for (const put of putsOf(request)) {
    if (includes?.(put.key) === false) continue;
    for (const lease of leasesOfPut(put)) found.add(lease);
  }
  return found.size === 0 ? NO_LEASES : [...found];
}

// ---- idempotency keys ----

const KEY = /^[\x20-\x7e]{1,128}$/;
const NUMBERED = /^(.+)\.([1-9]\d{0,14})$/;

/** Parses the idempotency key in a request's metadata. Returns undefined if there is none. Throws badIdempotencyKey. */
export function writeIdOf({ metadata, user = '' }: Pick<CallContext, 'metadata' | 'user'>): WriteId | undefined {
  const key = metadata.get(IDEMPOTENCY_KEY);
  if (key === undefined) return undefined;
  if (!KEY.test(key)) throw errors.badIdempotencyKey();
  const settled = metadata.get(IDEMPOTENCY_SETTLED);
  // The `=` prefix separates plain keys from numbered ones, which could otherwise have the same name.
  if (settled === undefined) return { name: `=${key}`, number: 0, settled: 0, user, isolated: true };
  const [, name, number] = NUMBERED.exec(key) ?? [];
  if (name === undefined || !WHOLE_NUMBER.test(settled) || Number(settled) >= Number(number)) {
    throw errors.badIdempotencyKey();
  }
  return { name: `.${name}`, number: Number(number), settled: Number(settled), user, isolated: true };
}
