// What commands do to the state, at their places in the log. They take effect all at once or not at all, whatever they have to
// read before.

import type { KeyValue } from '../../../proto/gen/kv.js';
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
import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/types.js';
import type { Logger } from '../../runtime/ports.js';
import { evaluateTxn, finish } from '../eval/evaluate.js';
import { hasPut, type Span, spansOf } from '../eval/request-checks.js';
import { type Evaluation, type Scan, WriteTxn } from '../eval/write-txn.js';
import { decodeGrant, type Grant, isNumbered } from '../format/command.js';
import { isSingle } from '../format/key-range.js';
import { cachedBytes } from '../state/cache.js';
import type { Memory } from '../state/memory.js';
import { once } from '../tables/idempotency-table.js';
import { checkStamp } from '../tables/routing-stamp.js';
import { nameIn } from '../tables/txn-table.js';
import {
  type ApplyResult,
  type Command,
  CommandKind,
  type MvccEvent,
  nextVersion,
  type RevisionEvents,
  SUB_BY_KEY,
} from '../types.js';
import { isAdministrative, isFenced } from './authorization.js';
import { corruptionStopsWrites } from './corrupt-alarm.js';
import { endLeases, type LeaseState, runLeaseCommand } from './lease-commands.js';

type Response = ApplyResult['response'];

export interface Outcome {
  readonly error: RpcError | undefined;
  readonly response: Response;
  /** Of an answer that was given before: at that time. Default: the store's. */
  readonly revision?: number;
}

const NONE: Response = { kind: 'none' };
/** Fewer keys are read as they are needed. */
const READ_TOGETHER_MIN = 8;

/** Of the single keys among them, each once. */
const namesOf = (spans: readonly Pick<Span, 'key' | 'rangeEnd'>[]): string[] => [
  ...new Set(spans.filter(({ rangeEnd }) => isSingle(rangeEnd)).map(({ key }) => toName(key))),
];

/**
 * Thrown by a command that has to wait for the disk. Nothing of it has taken effect: it is executed anew when what it must
 * read is here. It is no Error: in a large state most puts throw one, and noting the stack would take as long as the put.
 */
export class Unread {
  /** Nothing may be applied meanwhile, so that what is read is the state that the changes will be made to. */
  readonly read: () => Promise<void>;

  constructor(read: () => Promise<void>) {
    this.read = read;
  }
}

export interface ExecutorHost {
  readonly self: NodeId;
  readonly memory: Memory;
  /** Revisions come with the commands, and others may be newer. */
  readonly sequenced: boolean;
  readonly logger: Logger | undefined;
  /** What the disk holds, with everything that is visible. */
  read(scan: Scan): Promise<KeyValue[]>;
  /** Told of a change in the turn in which it becomes visible. */
  readonly listeners: readonly ((events: RevisionEvents) => void)[];
  /** The same for keys that come from another partition or go to one. */
  readonly moveListeners: readonly ((events: RevisionEvents) => void)[];
  /** Resolves when history has gone from the disk. */
  compacted(revision: number): Promise<void>;
}

export class Executor {
  readonly #host: ExecutorHost;
  readonly #memory: Memory;
  readonly #leaseState: LeaseState;
  /** Writes whose revision was not above the one before: 0 unless a leader is broken. */
  revisionsRefused = 0;
  /** Few commands wait behind the one that is executed. */
  hasTime = false;
  /** Raft term of the entry that is executed. */
  term = 0;
  /** Makes the changes of the command that is executed anew. */
  #evaluated: (() => Response) | undefined;
  /** Log index of the command that has read its keys before. */
  #readFor = 0;

  constructor(host: ExecutorHost) {
    const { memory } = host;
    this.#host = host;
    this.#memory = memory;
    this.#leaseState = {
      table: memory.leases,
      batch: () => memory.batch,
      deleteKeysOf: (ids, revision) => this.#deleteKeysOf(ids, revision),
    };
  }

  /** Throws Unread before anything has changed. */
  execute(command: Command): Outcome {
    try {
      const { counters, txns, registry } = this.#memory;
      const { revision } = command;
      if (revision > 0 && (revision <= counters.revision || txns.holds(command))) {
        return { error: undefined, response: this.#outOfOrder(command) };
      }
      // I11: it was on its way when the sequencer took over. Who has sent it sends it again.
      if (revision === 0 && this.#host.sequenced && isNumbered(command.kind) && !registry.routing.numbersItself) {
        throw errors.unnumbered();
      }
      // U6: a permission was taken away after the request was authorized. Its sender checks it again.
      if ((command.fence ?? 0) < registry.users.fence && isFenced(command.kind)) throw errors.authRevisionOld();
      if (isAdministrative(command.kind)) registry.checkCaller(command);
      if (command.kind === CommandKind.once) {
        // Every replica keeps the answer, as if it had been asked itself.
        return once(this.#memory, command, (inner) => this.execute({ ...inner, origin: this.#host.self }));
      }
      return { error: undefined, response: this.#run(command) };
    } catch (error) {
      // Only refusals are outcomes: anything else means that this replica can not be trusted.
      if (error instanceof RpcError) return { error, response: NONE };
      throw error;
    }
  }

  #run(command: Command): Response {
    const { payload, revision } = command;
    const { batch, registry, txns, answers, counters } = this.#memory;
    switch (command.kind) {
      case CommandKind.put:
        return this.#put(revision, payload);
      case CommandKind.deleteRange:
        return this.#write(revision, (txn) => this.#delete(txn, payload));
      case CommandKind.txn:
        return this.#write(revision, (txn) => {
          txn.isHeard = command.origin === this.#host.self;
          return this.#txn(txn, payload);
        });
      case CommandKind.forgetAnswers:
        answers.forget(Buffer.from(payload).readDoubleLE(0));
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
      case CommandKind.leaseStub:
      case CommandKind.leaseCut:
      case CommandKind.leaseRevokeChecked:
      case CommandKind.leaseCloseStub:
      case CommandKind.leaseRaiseVersion:
      case CommandKind.leaseReopenStub:
        return runLeaseCommand(this.#leaseState, command);
      case CommandKind.raiseFence:
        registry.users.raiseFence(batch, command.fence ?? 0);
        return NONE;
      case CommandKind.raiseBound:
        counters.revisionBound = Math.max(counters.revisionBound, Buffer.from(payload).readDoubleLE(0));
        return NONE;
      case CommandKind.txnPrepare:
        if (!txns.prepare(batch, TxnName.decode(payload), this.#index)) throw errors.txnOver();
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
      case CommandKind.alarm:
        return { kind: 'alarm', alarms: registry.alarm(batch, AlarmRequest.decode(payload)) };
      case CommandKind.route:
        return this.#route(RoutingTable.decode(payload));
      case CommandKind.publishMember:
      case CommandKind.changeMember:
      case CommandKind.place:
      case CommandKind.changeUsers:
      case CommandKind.changeLimits:
        registry.run(batch, command);
        return NONE;
      default:
        throw new InvariantViolation(`the log holds a command of unknown kind ${command.kind}`);
    }
  }

  /** Log index of the command that is executed. */
  get #index(): number {
    return this.#memory.appliedIndex + 1;
  }

  // B3: log order is revision order. E4: nothing but the outcome changes what is prepared. Leaders take care of both; were one
  // to fail, stopping here would stop every replica for ever, so the command is refused on all of them alike.
  #outOfOrder({ kind, revision, payload }: Command): Response {
    if (kind === CommandKind.txnCommit) {
      const name = nameIn(TxnOutcome.decode(payload));
      // E9: a repeated one.
      if (!this.#memory.txns.isPrepared(name)) return NONE;
      this.#memory.txns.end(this.#memory.batch, name);
    }
    this.revisionsRefused++;
    this.#host.logger?.error(
      { revision, applied: this.#memory.revision },
      'a write was refused: its revision is out of order',
    );
    throw errors.revisionOutOfOrder();
  }

  #put(stamped: number, payload: Uint8Array): Response {
    this.#refuseWithoutSpace();
    const memory = this.#memory;
    const request = memory.registry.routing.admitPut(PutRequest.decode(payload));
    const name = toName(request.key);
    if (this.#readsAside) this.#readCold([name]);
    if (request.lease !== 0n || request.ignoreValue || request.ignoreLease) {
      const txn = new WriteTxn(memory, stamped);
      const put = txn.put(request);
      this.#commit(txn);
      return { kind: 'put', put };
    }
    const revision = stamped > 0 ? stamped : memory.revision + 1;
    const old = memory.current(name);
    const prev = old?.kv;
    const change = { type: 'put' as const, name, sub: 0, kv: nextVersion(prev, revision, request), old, prev };
    this.#commit({ revision, changes: [change] });
    return { kind: 'put', put: { header: undefined, prevKv: request.prevKv ? prev : undefined } };
  }

  /**
   * LevelDB counts single reads that look into several tables, and merges those after a hundred: of a large state, all current
   * versions again and again, for a few puts a second. An iterator is not counted, and waits beside the event loop; it takes longer.
   */
  get #readsAside(): boolean {
    return (
      this.hasTime && cachedBytes(this.#memory.counters) > limits.mvccCacheBytesMax && this.#readFor !== this.#index
    );
  }

  #readCold(names: readonly string[]): void {
    const cold = this.#memory.versions.unread(names);
    if (cold.length > 0 && cold.length < READ_TOGETHER_MIN) this.#readFirst(cold.map((name) => [name]));
  }

  /** `runs`: each of keys that lie close together. */
  #readFirst(runs: readonly (readonly string[])[]): never {
    throw new Unread(async () => {
      for (const names of runs) await this.#memory.versions.read(names);
      this.#readFor = this.#index;
    });
  }

  *#delete(txn: WriteTxn, payload: Uint8Array): Evaluation<Response> {
    const request = this.#memory.registry.routing.admitDelete(DeleteRangeRequest.decode(payload));
    if (this.#readsAside) this.#readCold(namesOf([request]));
    return { kind: 'deleteRange', deleteRange: yield* txn.delete(request) };
  }

  *#txn(txn: WriteTxn, payload: Uint8Array): Evaluation<Response> {
    const request = this.#memory.registry.routing.admitTxn(TxnRequest.decode(payload));
    if (hasPut(request)) this.#refuseWithoutSpace();
    if (this.#readsAside) this.#readCold(namesOf(spansOf(request)));
    return { kind: 'txn', txn: yield* evaluateTxn(txn, request) };
  }

  #refuseWithoutSpace(): void {
    const { registry } = this.#memory;
    if (registry.alarms.length === 0) return;
    if (registry.hasAlarm(AlarmType.NOSPACE)) throw errors.noSpace();
    if (corruptionStopsWrites(registry.alarms, registry.members.incarnation)) throw errors.corrupt();
  }

  /** Runs an evaluation; its changes take effect together, or, if it throws, not at all. */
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
      const { key, end, revision: at } = step.value;
      const known = at > 0 ? undefined : this.#memory.versions.known(key, end);
      if (known === undefined) {
        const unread = step;
        throw new Unread(() => this.#evaluate(txn, evaluation, unread));
      }
      step = evaluation.next(known);
    }
    this.#commit(txn);
    return step.value;
  }

  /** Reads what a command has to wait for; it is to be executed anew then. */
  async #evaluate(
    txn: WriteTxn,
    evaluation: Evaluation<Response>,
    step: IteratorResult<Scan, Response>,
  ): Promise<void> {
    try {
      const response = await finish(evaluation, step, this.#host.read);
      this.#evaluated = () => {
        this.#commit(txn);
        return response;
      };
    } catch (error) {
      this.#evaluated = () => {
        throw error;
      };
    }
  }

  #commit(txn: Pick<WriteTxn, 'revision' | 'changes'>): void {
    const { changes } = txn;
    if (changes.length === 0) return;
    const { counters, versions, batch, leases } = this.#memory;
    counters.revision = txn.revision;
    const events: MvccEvent[] = [];
    for (const change of changes) {
      versions.record(change, batch, counters, leases);
      if (change.moved !== true) events.push({ type: change.type, sub: change.sub, kv: change.kv, prev: change.prev });
    }
    if (events.length < changes.length) {
      const moved = { revision: counters.revision, events: changes.filter((change) => change.moved === true) };
      for (const listener of this.#host.moveListeners) listener(moved);
    }
    if (events.length === 0) return;
    const changed = { revision: counters.revision, events };
    for (const listener of this.#host.listeners) listener(changed);
  }

  /** H9. The stamp is not stored: the table goes on to partitions, whose own tables may be older. */
  #route(table: RoutingTable): Response {
    const { registry, batch } = this.#memory;
    checkStamp(table.plannedOn, registry.routing.table, this.term);
    registry.routing.change(batch, { ...table, plannedOn: undefined });
    return NONE;
  }

  // ---- transactions over partitions ----

  #decide(decision: TxnDecision): Response {
    const { answers, txns, registry, batch } = this.#memory;
    // H9: a rejected page leaves no decision, so its participants abort.
    checkStamp(decision.plannedOn, registry.routing.table, this.term);
    if (decision.fenceBelow > 0 && registry.users.fence >= decision.fenceBelow) throw errors.authRevisionOld();
    answers.keepDecided(decision.answers, this.#index);
    txns.decide({ ...decision, answers: [] });
    if (decision.route !== undefined) registry.routing.change(batch, decision.route);
    return NONE;
  }

  #commitPrepared(command: Command): Response {
    const outcome = TxnOutcome.decode(command.payload);
    const { changes, leases, route, copied } = outcome;
    const name = nameIn(outcome);
    if (!this.#memory.txns.isPrepared(name)) return NONE;
    const firstRevision = command.revision - (changes[0]?.earlier ?? 0);
    if (firstRevision <= this.#memory.revision) return this.#outOfOrder(command);
    this.#readLeaving(changes);
    if (leases.length > 0) endLeases(this.#leaseState, leases, command.revision);
    else this.#applyChanges(changes, command.revision);
    this.#memory.answers.keepCopied(copied, this.#index);
    this.#memory.txns.end(this.#memory.batch, name);
    // Last: it tells others, who look at the rest.
    if (route !== undefined) this.#memory.registry.routing.change(this.#memory.batch, route);
    return NONE;
  }

  /** Keys that go to another partition are many, and may not have been read for long: one by one they would hold up the event loop. */
  #readLeaving(changes: readonly TxnChange[]): void {
    if (this.#readFor === this.#index) return;
    const { versions } = this.#memory;
    const names = versions.unread(changes.filter(({ went }) => went).map(({ key }) => toName(key)));
    if (names.length >= READ_TOGETHER_MIN) this.#readFirst([names]);
  }

  /** Of transactions that were decided together, in the order of their revisions. `last`: that of the last one. */
  #applyChanges(changes: readonly TxnChange[], last: number): void {
    let txn: WriteTxn | undefined;
    for (const change of changes) {
      const revision = last - change.earlier;
      if (txn?.revision !== revision) {
        if (txn !== undefined) this.#commit(txn);
        txn = new WriteTxn(this.#memory, revision);
      }
      txn.apply(change);
    }
    if (txn !== undefined) this.#commit(txn);
  }

  // ---- commands other than key changes ----

  #compact(revision: number): Response {
    const { counters } = this.#memory;
    if (revision <= counters.compactRevision) throw errors.compacted();
    if (revision > counters.revision && !this.#host.sequenced) throw errors.futureRevision();
    counters.compactRevision = revision;
    return { kind: 'compact', physical: this.#host.compacted(revision) };
  }

  #grant({ ID, TTL, owner }: Grant): Response {
    const { leases, batch } = this.#memory;
    this.#refuseWithoutSpace();
    if (leases.get(ID) !== undefined) throw errors.leaseExists();
    if (leases.size >= limits.leasesMax) throw errors.tooManyRequests();
    // F6: the log index of the grant tells this life of the ID from others.
    leases.grant(batch, ID, TTL, this.#index, owner);
    return { kind: 'leaseGrant', id: ID, ttlSeconds: TTL };
  }

  /** In one revision, keys in byte order: the same on every member, and over all partitions. */
  #deleteKeysOf(ids: readonly bigint[], revision: number): void {
    const txn = new WriteTxn(this.#memory, revision, SUB_BY_KEY);
    const names = ids.flatMap((id) => this.#memory.leases.keys(id).map(toName));
    for (const name of names.sort()) txn.deleteKey(name);
    this.#commit(txn);
  }
}
