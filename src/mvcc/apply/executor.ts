// Executes committed commands against the state, in log order. Each command takes effect atomically, even if it has to
// read from disk first.

import { RoutingTable } from '../../../proto/gen/routing.js';
import {
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  TxnRequest,
} from '../../../proto/gen/rpc.js';
import { type TxnChange, TxnDecision, TxnName, TxnOutcome } from '../../../proto/gen/txn.js';
import { toName } from '../../bytes.js';
import { errors, InvariantViolation, RpcError } from '../../errors.js';
import { isEnabled, oldEntryRules } from '../../features.js';
import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Logger } from '../../runtime/ports.js';
import { finish } from '../eval/evaluate.js';
import { hasPut, type Span, spansOf } from '../eval/request-checks.js';
import { reserveOf, usesReserve } from '../eval/reserve.js';
import { ResponseReads } from '../eval/response-reads.js';
import type { Evaluation, Scan } from '../eval/scan.js';
import { WriteTxn } from '../eval/write-txn.js';
import { originIn } from '../format/alarm-origin.js';
import { decodeGrant, type Grant } from '../format/command.js';
import { isAdministrative, isFenced, isNumbered } from '../format/command-table.js';
import { isSingle } from '../format/key-range.js';
import { readKnown } from '../read/command-reads.js';
import { cachedBytes } from '../state/cache.js';
import type { Memory } from '../state/memory.js';
import { type ApplyResult, type Command, CommandKind, nextVersion, type Outcome } from '../state-machine-types.js';
import { once } from '../tables/idempotent-write.js';
import { checkStamp } from '../tables/routing-stamp.js';
import { nameIn } from '../tables/txn-table.js';
import { type CommitHost, Commits } from './commits.js';
import { corruptionStopsWrites, raisesFence } from './corrupt-alarm.js';
import { earlierLeaseRevisions, endLeases, type LeaseState, runLeaseCommand } from './lease-commands.js';
import { isMalformed, REJECTS_MALFORMED } from './malformed.js';
import { isRefusedByStandby, isStandbyCommand, runStandbyCommand } from './standby-commands.js';

type Response = ApplyResult['response'];

const NONE: Response = { kind: 'none' };

/**
 * Thrown by a command that must wait for a disk read. The command has had no effect yet, and is executed again after
 * the read. This is not an Error: in a large state most puts throw one, and capturing a stack trace would take as long
 * as the put.
 */
export class DiskReadNeeded {
  /**
   * Performs the read. Nothing may be applied until it resolves, so that it reads the state that the command will
   * change.
   */
  readonly read: () => Promise<void>;

  constructor(read: () => Promise<void>) {
    this.read = read;
  }
}

const marked = (txn: WriteTxn, response: Response & { kind: 'txn' | 'deleteRange' }): Response =>
  txn.reads?.hasDeferred ? { ...response, hasDeferredReads: true } : response;

export interface ExecutorHost extends CommitHost {
  readonly self: NodeId;
  /** True if commands carry revisions from the sequencer. Other groups may then have newer revisions. */
  readonly sequenced: boolean;
  readonly logger: Logger | undefined;
  /** Reads a range from disk, including all changes that are visible but not yet flushed. */
  read(scan: Scan): Promise<void>;
  /** Reports a compaction. Resolves when the compacted history has been removed from disk. */
  compacted(revision: number): Promise<void>;
  /** Somebody waits for that removal. */
  hurry(): void;
}

export class Executor {
  readonly #host: ExecutorHost;
  readonly #memory: Memory;
  readonly #leaseState: LeaseState;
  readonly #commits: Commits;
  /** Number of writes rejected because their revision was out of order. Stays 0 unless a leader has a bug. */
  revisionsRefused = 0;
  /** True if few commands are waiting behind the current one, so it can afford an asynchronous read. */
  hasShortQueue = false;
  /** Raft term of the entry being executed. */
  term = 0;
  /** Set after an asynchronous evaluation. Commits its result when the command is executed again. */
  #evaluated: (() => Response) | undefined;
  /** Log index of the last command whose keys were prefetched. */
  #prefetchedIndex = 0;

  constructor(host: ExecutorHost) {
    const { memory } = host;
    this.#host = host;
    this.#memory = memory;
    this.#commits = new Commits(host);
    this.#leaseState = {
      table: memory.leases,
      refuses: (id) => memory.registry.routing.refusesLease(id),
      batch: () => memory.batch,
      awaitSweeps: (id) => this.#awaitSweeps(id),
      deleteKeysOf: (ids, revision) => this.#commits.deleteKeysOf(ids, revision, this.#index),
    };
  }

  /**
   * Executes one command. If a disk read is needed, throws `DiskReadNeeded` before changing anything. `reads` is given if
   * the response is stored, so that every replica must compute it.
   */
  execute(command: Command, reads?: ResponseReads): Outcome {
    try {
      const { counters, txns, registry } = this.#memory;
      const { revision } = command;
      if (registry.standby.isReadOnly && isRefusedByStandby(command, this.#host)) throw errors.standbyReadOnly();
      if (revision > 0 && (revision <= counters.revision || txns.holds(command))) {
        return { error: undefined, response: this.#outOfOrder(command) };
      }
      // I11: this write has no revision because it was in flight when the sequencer took over. Its sender retries it.
      if (revision === 0 && this.#host.sequenced && isNumbered(command.kind) && !registry.routing.numbersItself) {
        throw errors.unnumbered();
      }
      // U6: a permission was revoked after the request was authorized. Its sender authorizes it again.
      if ((command.fence ?? 0) < registry.users.fence && isFenced(command.kind)) throw errors.authRevisionOld();
      if (isAdministrative(command.kind)) registry.checkCaller(command);
      if (command.kind === CommandKind.once) {
        return once(this.#memory, command, (inner, stored) => this.execute(inner, stored));
      }
      return { error: undefined, response: this.#run(command, reads) };
    } catch (error) {
      if (error instanceof RpcError) return { error, response: NONE };
      // Any other error of a well-formed command means that this replica's state cannot be trusted.
      if (error instanceof DiskReadNeeded || !isMalformed(command)) throw error;
      this.#host.logger?.error({ kind: command.kind, origin: command.origin.toString(16) }, REJECTS_MALFORMED);
      return { error: errors.malformedPeerCommand(), response: NONE };
    }
  }

  #run(command: Command, reads: ResponseReads | undefined): Response {
    const { payload, revision } = command;
    const { batch, registry, txns, idempotency, counters } = this.#memory;
    switch (command.kind) {
      case CommandKind.put:
        return this.#put(revision, payload);
      case CommandKind.deleteRange:
      case CommandKind.txn:
        return this.#write(revision, (txn) => {
          txn.reads = reads ?? (command.origin === this.#host.self ? new ResponseReads() : undefined);
          return command.kind === CommandKind.txn ? this.#txn(txn, payload) : this.#delete(txn, payload);
        });
      case CommandKind.expireIdempotencyRecords:
        idempotency.forget(Buffer.from(payload).readDoubleLE(0));
        return NONE;
      case CommandKind.compact:
        return this.#compact(CompactionRequest.decode(payload).revision);
      case CommandKind.leaseGrant:
      case CommandKind.leaseGrantExact:
      case CommandKind.leaseGrantOwned:
        return this.#grant(decodeGrant(command));
      case CommandKind.leaseRevoke:
      case CommandKind.leaseExpire:
      case CommandKind.leaseExpireLives:
      case CommandKind.leaseRegister:
      case CommandKind.leaseRevoking:
      case CommandKind.leaseForget:
      case CommandKind.leaseDrop:
      case CommandKind.leaseDeleteKeys:
      case CommandKind.leaseStub:
      case CommandKind.leaseCut:
      case CommandKind.leaseRevokeChecked:
      case CommandKind.leaseCloseStub:
      case CommandKind.leaseRaiseVersion:
      case CommandKind.leaseReopenStub:
      case CommandKind.leaseCheckpoint:
        return runLeaseCommand(this.#leaseState, command);
      case CommandKind.raiseFence:
        registry.users.raiseFence(command.fence ?? 0);
        return NONE;
      case CommandKind.raiseBound:
        counters.revisionBound = Math.max(counters.revisionBound, Buffer.from(payload).readDoubleLE(0));
        return NONE;
      case CommandKind.txnPrepare:
        if (!txns.prepare(batch, TxnName.decode(payload), this.#index)) throw errors.txnEnded();
        return NONE;
      case CommandKind.txnPrepareStaged:
      case CommandKind.txnStage:
        if (!txns.applyStage(batch, command, this.#index)) throw errors.txnEnded();
        return NONE;
      case CommandKind.txnDecide:
        return this.#decide(TxnDecision.decode(payload));
      case CommandKind.txnCommit:
        return this.#commitPrepared(command);
      case CommandKind.txnAbort:
        txns.end(batch, TxnName.decode(payload));
        return NONE;
      case CommandKind.txnForget:
        txns.forget(TxnName.decode(payload));
        return NONE;
      case CommandKind.alarm: {
        const request = AlarmRequest.decode(payload);
        if (raisesFence(registry, request)) registry.users.invalidateCommands();
        return { kind: 'alarm', alarms: registry.alarm(batch, request, originIn(payload)) };
      }
      case CommandKind.route:
        return this.#route(RoutingTable.decode(payload));
      case CommandKind.publishMember:
      case CommandKind.changeMember:
      case CommandKind.place:
      case CommandKind.changeUsers:
      case CommandKind.changeLimits:
      case CommandKind.recordTime:
      case CommandKind.raiseClusterVersion:
        this.#memory.changeRegistry(command);
        return NONE;
      default:
        if (isStandbyCommand(command.kind)) return this.#standby(command);
        throw new InvariantViolation(`the log contains a command of unknown kind ${command.kind}`);
    }
  }

  /** Log index of the command being executed. */
  get #index(): number {
    return this.#memory.appliedIndex + 1;
  }

  // Handles a command that violates B3 (log order is revision order) or E4 (only the transaction's outcome may change a
  // prepared partition). Leaders enforce both rules. If a leader fails to, crashing here would stop every replica
  // permanently, so all replicas reject the command instead.
  #outOfOrder({ kind, revision, payload }: Command): Response {
    if (kind === CommandKind.txnCommit) {
      const name = nameIn(TxnOutcome.decode(payload));
      // E9: ignore a duplicate commit.
      if (!this.#memory.txns.isPrepared(name)) return NONE;
      this.#memory.txns.end(this.#memory.batch, name);
    }
    this.revisionsRefused++;
    this.#host.logger?.error(
      { revision, applied: this.#memory.revision },
      'rejected a write whose revision is out of order: its leader has a bug; no data has changed, please report this',
    );
    throw errors.revisionOutOfOrder();
  }

  #put(stamped: number, payload: Uint8Array): Response {
    this.#checkAlarms('put');
    const memory = this.#memory;
    const request = memory.registry.routing.admitPut(PutRequest.decode(payload));
    const name = toName(request.key);
    const isPlain = request.lease === 0n && !request.ignoreValue && !request.ignoreLease && !request.prevKv;
    // A plain put replaces a version without reading its value.
    if (!isPlain && this.#shouldPrefetch && memory.versions.isUnread(name)) this.#suspendForRead([[name]]);
    if (!isPlain) {
      const txn = new WriteTxn(memory, stamped);
      const put = txn.put(request);
      this.#commits.commit(txn);
      return { kind: 'put', put };
    }
    const revision = stamped > 0 ? stamped : memory.revision + 1;
    const old = memory.versions.overwritten(name);
    const prev = old?.kv;
    const change = { type: 'put' as const, name, sub: 0, kv: nextVersion(prev, revision, request), old, prev };
    this.#commits.commit({ revision, changes: [change] });
    return { kind: 'put', put: { header: undefined, prevKv: undefined } };
  }

  /**
   * Whether to prefetch uncached keys with an iterator. LevelDB counts point reads that touch several tables, and
   * compacts those tables after a hundred. In a large state, a few puts per second would thus rewrite all current
   * versions again and again. Iterator reads are not counted and do not block the event loop, but they take longer.
   */
  get #shouldPrefetch(): boolean {
    return (
      this.hasShortQueue &&
      cachedBytes(this.#memory.counters) > limits.mvccCacheBytesMax &&
      this.#prefetchedIndex !== this.#index
    );
  }

  /** Prefetches the uncached single keys among `spans`, unless they are so many that an iterator for each is too slow. */
  #prefetchUncached(spans: readonly Pick<Span, 'key' | 'rangeEnd'>[]): void {
    const cold: string[] = [];
    for (const { key, rangeEnd } of spans) {
      if (!isSingle(rangeEnd)) continue;
      const name = toName(key);
      if (cold.includes(name) || !this.#memory.versions.isUnread(name)) continue;
      if (cold.push(name) === limits.prefetchScanKeysMin) return;
    }
    if (cold.length > 0) this.#suspendForRead(cold.map((name) => [name]));
  }

  /**
   * Suspends the command until the keys are cached. Each of `runs` lists keys that are close together and are read in
   * one scan.
   */
  #suspendForRead(runs: readonly (readonly string[])[]): never {
    throw new DiskReadNeeded(async () => {
      for (const names of runs) await this.#memory.versions.read(names);
      this.#prefetchedIndex = this.#index;
    });
  }

  *#delete(txn: WriteTxn, payload: Uint8Array): Evaluation<Response> {
    const request = this.#memory.registry.routing.admitDelete(DeleteRangeRequest.decode(payload));
    if (this.#shouldPrefetch) this.#prefetchUncached([request]);
    txn.shouldDefer = this.#commits.shouldDefer;
    return marked(txn, { kind: 'deleteRange', deleteRange: yield* txn.delete(request) });
  }

  *#txn(txn: WriteTxn, payload: Uint8Array): Evaluation<Response> {
    const request = this.#memory.registry.routing.admitTxn(TxnRequest.decode(payload));
    if (hasPut(request)) this.#checkAlarms(request);
    if (this.#shouldPrefetch) this.#prefetchUncached(spansOf(request));
    txn.shouldDefer = this.#commits.shouldDefer;
    return marked(txn, { kind: 'txn', txn: yield* txn.evaluate(request) });
  }

  /**
   * The member that has admitted a request has checked it against the reserve. The entry of a grant does not say whether it
   * may use the reserve, so that member alone decides about a grant.
   */
  #checkAlarms(write: TxnRequest | 'put' | 'grant'): void {
    const { registry } = this.#memory;
    if (registry.alarms.length === 0) return;
    const mayUseReserve = write === 'grant' || (write !== 'put' && usesReserve(reserveOf(write)));
    const isExempt = mayUseReserve && isEnabled(registry, oldEntryRules.reserveDuringAlarm);
    if (registry.hasAlarm(AlarmType.NOSPACE) && !isExempt) throw errors.noSpace();
    if (corruptionStopsWrites(registry)) throw errors.corrupt();
  }

  /** Runs an evaluation and commits its changes atomically. If it throws, nothing changes. */
  #write(revision: number, evaluate: (txn: WriteTxn) => Evaluation<Response>): Response {
    const evaluated = this.#evaluated;
    if (evaluated !== undefined) {
      this.#evaluated = undefined;
      return evaluated();
    }
    const txn = new WriteTxn(this.#memory, revision);
    const evaluation = evaluate(txn);
    let step = evaluation.next();
    while (step.done !== true) {
      if (!readKnown(this.#memory.versions, step.value)) {
        const unread = step;
        throw new DiskReadNeeded(() => this.#evaluate(txn, evaluation, unread));
      }
      step = evaluation.next();
    }
    this.#commits.commit(txn);
    return step.value;
  }

  /** Finishes an evaluation that needs disk reads. The command must then be executed again to commit the result. */
  async #evaluate(
    txn: WriteTxn,
    evaluation: Evaluation<Response>,
    step: IteratorResult<Scan, Response>,
  ): Promise<void> {
    try {
      const response = await finish(evaluation, step, this.#host.read);
      this.#evaluated = () => {
        this.#commits.commit(txn);
        return response;
      };
    } catch (error) {
      this.#evaluated = () => {
        throw error;
      };
    }
  }

  /**
   * Makes the command wait for the sweeps of mass deletions that still have to detach keys from the lease. Its outcome
   * must not depend on their progress, which differs between replicas.
   */
  #awaitSweeps(id: bigint): void {
    const { deletions, leases } = this.#memory;
    const last = deletions.all.findLast(({ isRange, leaseKeys, record }) =>
      isRange ? leases.hasKeyIn(id, record) : leaseKeys.has(id),
    );
    if (last !== undefined) throw new DiskReadNeeded(() => last.swept);
  }

  /** The sweep of a lease's keys takes all of its attachments for deleted ones, so no key may be attached meanwhile. */
  #awaitLeaseSweeps(changes: readonly TxnChange[]): void {
    const { all } = this.#memory.deletions;
    const last = all.findLast(({ leaseKeys }) => changes.some(({ lease }) => leaseKeys.has(lease)));
    if (last !== undefined) throw new DiskReadNeeded(() => last.swept);
  }

  /**
   * Applies a routing change. Rejects it if the table or the leader term differs from the one it was planned on
   * (`plannedOn`, H9). The table is stored without `plannedOn`, because it is passed on to partitions whose own tables
   * may be older.
   */
  #route(table: RoutingTable): Response {
    const { registry, batch } = this.#memory;
    checkStamp(table.plannedOn, registry.routing.table, this.term);
    registry.routing.change(batch, { ...table, plannedOn: undefined });
    return NONE;
  }

  // ---- cross-partition transactions ----

  #decide(decision: TxnDecision): Response {
    const { idempotency, txns, registry, batch } = this.#memory;
    // Reject a step of a key move that was planned on another routing table or in another term (H9). No commit decision
    // is then stored, so the transaction's participants abort.
    checkStamp(decision.plannedOn, registry.routing.table, this.term);
    if (decision.fenceBelow > 0 && registry.users.fence >= decision.fenceBelow) throw errors.authRevisionOld();
    idempotency.storeDecided(decision.answers, this.#index);
    txns.decide({ ...decision, answers: [] });
    if (decision.route !== undefined) registry.routing.change(batch, decision.route);
    return NONE;
  }

  #commitPrepared(command: Command): Response {
    const outcome = TxnOutcome.decode(command.payload);
    const { changes, leases, route, copied } = outcome;
    const name = nameIn(outcome);
    if (!this.#memory.txns.isPrepared(name)) return NONE;
    const firstRevision = command.revision - (changes[0]?.earlier ?? earlierLeaseRevisions(outcome));
    if (firstRevision <= this.#memory.revision) return this.#outOfOrder(command);
    this.#awaitLeaseSweeps(changes);
    this.#prefetchMovedOut(changes);
    if (leases.length > 0) endLeases(this.#leaseState, outcome, command.revision);
    else if (changes.every(({ rangeEnd }) => isSingle(rangeEnd))) this.#applyChanges(changes, command.revision);
    else this.#write(command.revision, (txn) => this.#applyWithRanges(txn, changes));
    this.#memory.idempotency.storeCopied(copied, this.#index);
    this.#memory.txns.end(this.#memory.batch, name);
    // Change the routing last: it notifies listeners, which read the rest of the state.
    if (route !== undefined) this.#memory.registry.routing.change(this.#memory.batch, route);
    return NONE;
  }

  *#applyWithRanges(txn: WriteTxn, changes: readonly TxnChange[]): Evaluation<Response> {
    txn.shouldDefer = this.#commits.shouldDefer;
    yield* txn.applyAll(changes);
    return NONE;
  }

  /**
   * Prefetches the keys that move to another partition. They are many and often uncached, so point reads would block
   * the event loop.
   */
  #prefetchMovedOut(changes: readonly TxnChange[]): void {
    if (this.#prefetchedIndex === this.#index) return;
    const { versions } = this.#memory;
    const moved = changes.filter(({ went }) => went).map(({ key }) => toName(key));
    const names = moved.filter((name) => versions.isUnread(name));
    if (names.length >= limits.prefetchScanKeysMin) this.#suspendForRead([names]);
  }

  /**
   * Applies the changes of cross-partition transactions that committed in one batch, in revision order. `last` is the
   * revision of the last transaction.
   */
  #applyChanges(changes: readonly TxnChange[], last: number): void {
    let txn: WriteTxn | undefined;
    for (const change of changes) {
      const revision = last - change.earlier;
      if (txn?.revision !== revision) {
        if (txn !== undefined) this.#commits.commit(txn);
        txn = new WriteTxn(this.#memory, revision);
      }
      txn.apply(change);
    }
    if (txn !== undefined) this.#commits.commit(txn);
  }

  // ---- commands other than key changes ----

  #compact(revision: number): Response {
    const { counters } = this.#memory;
    if (revision <= counters.compactRevision) throw errors.compacted();
    if (revision > counters.revision && !this.#host.sequenced) throw errors.futureRevision();
    counters.compactRevision = revision;
    const host = this.#host;
    const removed = host.compacted(revision);
    return {
      kind: 'compact',
      get physical(): Promise<void> {
        host.hurry();
        return removed;
      },
    };
  }

  #standby(command: Command): Response {
    const { sequenced, memory } = this.#host;
    // A batch counts the keys of leases, which a mass deletion from before a demotion may still be detaching.
    const last = memory.deletions.all.at(-1);
    if (last !== undefined && command.kind !== CommandKind.standbyRole) throw new DiskReadNeeded(() => last.swept);
    runStandbyCommand(
      { memory, sequenced, commit: (txn) => this.#commits.commit(txn), compact: (at) => this.#compact(at) },
      command,
    );
    return NONE;
  }

  #grant({ ID, TTL, owner }: Grant): Response {
    const { leases, batch } = this.#memory;
    this.#checkAlarms('grant');
    if (leases.get(ID) !== undefined) throw errors.leaseExists();
    if (this.#leaseState.refuses(ID)) throw errors.misrouted();
    if (leases.size >= limits.leasesMax) throw errors.tooManyRequests();
    this.#awaitSweeps(ID);
    // F6: the grant's log index distinguishes it from other grants of the same ID.
    leases.grant(batch, ID, TTL, this.#index, owner);
    return { kind: 'leaseGrant', id: ID, ttlSeconds: TTL };
  }
}
