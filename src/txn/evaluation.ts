// Evaluates transactions, one after another, on the states of several partitions, as if they were one: each sees what those
// before it did, and has a revision of its own. All of the partitions are prepared: none changes. The coordinator reads the
// replicas of its node where they are at hand, else what the participants' leaders tell.

import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeRequest, type RangeResponse, type RequestOp, type TxnRequest, TxnResponse } from '../../proto/gen/rpc.js';
import {
  type TxnAnswer,
  TxnChange,
  TxnFrozen,
  type TxnFrozenInit,
  type TxnName,
  TxnRead,
} from '../../proto/gen/txn.js';
import { fromName, toName } from '../bytes.js';
import { errors, invariant, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { ReplicaView } from '../multiraft/remote/replica-view.js';
import { PeerMethod } from '../multiraft/types.js';
import { evaluateTxn, finish } from '../mvcc/eval/evaluate.js';
import { leasesOfPut, putsOf, spansOf } from '../mvcc/eval/request-checks.js';
import { type BaseState, type Scan, WriteTxn } from '../mvcc/eval/write-txn.js';
import type { Current } from '../mvcc/format/state-records.js';
import type { MvccStore } from '../mvcc/state-machine.js';
import { type AnswersOfGroup, AnswerTable } from '../mvcc/tables/idempotency-table.js';
import { nameIn } from '../mvcc/tables/txn-table.js';
import { CommandKind } from '../mvcc/types.js';
import { groupsOf } from '../placement/routing/router.js';
import type { Routes } from '../placement/types.js';
import type { TxnGroup } from './participant.js';
import type { WaitingTxn } from './waiting-txns.js';

export interface PartitionState {
  readonly id: number;
  readonly store: Pick<MvccStore, 'current' | 'acceptsLease' | 'rangeAt' | 'compactRevision' | 'revision'> & {
    readonly answers: Pick<AnswersOfGroup, 'find'>;
  };
}

/** Which states hold which keys; see Routes. */
export interface Partitions {
  forKey(key: Uint8Array): PartitionState;
  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly PartitionState[];
}

export interface Evaluated {
  readonly response: TxnResponse;
  /** By partition, in the order in which they were made. */
  readonly changes: ReadonlyMap<number, readonly TxnChange[]>;
  readonly txn: WriteTxn;
}

/** Reads what is newest. */
export const NEWEST = Number.MAX_SAFE_INTEGER;

export class Evaluation {
  readonly #partitions: Partitions;
  /** What took effect so far, the oldest first, and what that left of each key. */
  readonly #txns: WriteTxn[] = [];
  readonly #latest = new Map<string, Current | null>();
  readonly #base: BaseState;
  #revision: number;

  /** `revision`: what reads see before the first change. */
  constructor(partitions: Partitions, participants: readonly PartitionState[], revision: number) {
    this.#partitions = partitions;
    this.#revision = revision;
    const evaluation = this;
    this.#base = {
      get revision() {
        return evaluation.revision;
      },
      compactRevision: Math.max(...participants.map(({ store }) => store.compactRevision)),
      current: (name) => {
        const latest = this.#latest.get(name);
        return latest === undefined ? partitions.forKey(fromName(name)).store.current(name) : latest;
      },
      acceptsLease: (id, name) => partitions.forKey(fromName(name)).store.acceptsLease(id),
    };
  }

  /** That of the newest change which the next transaction sees. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * What a transaction would do, with `revision` for its changes. Throws RpcError as the state machine of one partition
   * would.
   */
  async run(request: TxnRequest, revision: number): Promise<Evaluated> {
    const txn = new WriteTxn(this.#base, revision);
    const evaluation = evaluateTxn(txn, request);
    const response = await finish(evaluation, evaluation.next(), (scan) => this.#scan(scan));
    return { response, changes: this.#changesOf(txn), txn };
  }

  /** It takes effect: the next transaction sees its changes. */
  add({ txn }: Evaluated): void {
    this.#txns.push(txn);
    this.#revision = txn.revision;
    for (const { type, name, kv, sub } of txn.changes) this.#latest.set(name, type === 'put' ? { kv, sub } : null);
  }

  async #scan({ key, end, revision }: Scan): Promise<KeyValue[]> {
    const request = { ...RangeRequest.empty(), key, rangeEnd: end };
    const states = this.#partitions.forRange(key, end, revision);
    const answers = await Promise.all(states.map(({ store }) => store.rangeAt(request, revision || NEWEST)));
    const before = answers.flatMap(({ kvs }) => kvs).sort((a, b) => Buffer.compare(a.key, b.key));
    if (revision > 0) return before;
    return this.#txns.reduce((kvs, txn) => txn.overlay(kvs, key, end), before);
  }

  #changesOf(txn: WriteTxn): Map<number, TxnChange[]> {
    const changes = new Map<number, TxnChange[]>();
    for (const { type, kv, sub } of txn.changes) {
      const { id } = this.#partitions.forKey(kv.key);
      const change = {
        ...TxnChange.empty(),
        key: kv.key,
        value: kv.value,
        lease: kv.lease,
        deleted: type === 'delete',
        sub,
      };
      const list = changes.get(id);
      if (list === undefined) changes.set(id, [change]);
      else list.push(change);
    }
    return changes;
  }
}

export interface Together {
  /** What those that were evaluated are told once it is certain. */
  readonly outcomes: readonly { readonly txn: WaitingTxn; readonly outcome: TxnAnswer | RpcError }[];
  /** Those whose changes, or answers, were too much for one decision: they are the next. */
  readonly rest: readonly WaitingTxn[];
  /** By partition, in the order of their revisions. Empty: nothing changes. */
  readonly changes: ReadonlyMap<number, readonly TxnChange[]>;
  /** Of the last change; without one, what was read. */
  readonly revision: number;
}

/** I4: what one of the partitions has answered before keys moved. Throws idempotencyKeyReused. */
function answered({ once }: WaitingTxn, states: readonly PartitionState[]): TxnAnswer | undefined {
  if (once === undefined) return undefined;
  for (const { store } of states) {
    const known = store.answers.find(once.id, CommandKind.txn, once.request);
    if (known !== undefined) return { response: known.response, revision: known.revision };
  }
  return undefined;
}

/**
 * Keys are about to move, and not every partition knows yet: an attempt that went to the partition which the keys have been in
 * may still be carried out there.
 */
function mayBeInOne({ view }: Routes, request: TxnRequest): boolean {
  if (!view.table.moving || view.table.step > 0) return false;
  const found = new Set([...spansOf(request)].map(({ key, rangeEnd }) => view.slots.partitionOfRange(key, rangeEnd)));
  return found.size === 1 && !found.has(undefined);
}

/** `states`: of all participants. `first`: the revision of the first change. `fence`: the system group's. */
export async function evaluateTogether(
  txns: readonly WaitingTxn[],
  evaluation: Evaluation,
  states: readonly PartitionState[],
  routes: Routes,
  first: number,
  fence = 0,
): Promise<Together> {
  const outcomes: { txn: WaitingTxn; outcome: TxnAnswer | RpcError }[] = [];
  const effects: Evaluated[] = [];
  const bytes = { changes: 0, answers: 0 };
  for (const [at, txn] of txns.entries()) {
    try {
      if ((txn.fence ?? 0) < fence) throw errors.authRevisionOld();
      // H7: whoever sent it went by older rules. No partition has newer ones than the system group's leader.
      const groups = groupsOf(routes, txn.request, true);
      if (!groups.every(({ id }) => txn.groups.includes(id))) throw errors.misrouted();
      // I4: repeated, it would go to that partition, which has to know the answer.
      if (txn.once !== undefined && (groups.length === 1 || mayBeInOne(routes, txn.request))) throw errors.misrouted();
      const known = answered(txn, states);
      if (known !== undefined) {
        outcomes.push({ txn, outcome: known });
        continue;
      }
      const evaluated = await evaluation.run(txn.request, first + effects.length);
      const response = TxnResponse.encode(evaluated.response);
      const size = bytesOf(evaluated.changes);
      if (size > limits.txnChangesBytesMax || response.length > limits.txnAnswerBytesMax) throw errors.txnTooLarge();
      bytes.changes += size;
      bytes.answers += response.length;
      if (bytes.changes > limits.txnChangesBytesMax || bytes.answers > limits.txnAnswerBytesMax) {
        return { outcomes, rest: txns.slice(at), changes: merged(effects), revision: evaluation.revision };
      }
      if (evaluated.changes.size > 0) {
        evaluation.add(evaluated);
        effects.push(evaluated);
      }
      outcomes.push({ txn, outcome: { response, revision: evaluation.revision } });
    } catch (error) {
      if (!(error instanceof RpcError) || errors.replicaGone.is(error)) throw error;
      // H9: under another table the sender attached the lease to other partitions, so it may well exist.
      const { routingRank = 0 } = txn;
      const isStale = errors.leaseNotFound.is(error) && routingRank > 0 && routingRank !== routes.view.rank;
      outcomes.push({ txn, outcome: isStale ? errors.misrouted() : error });
    }
  }
  return { outcomes, rest: [], changes: merged(effects), revision: evaluation.revision };
}

function bytesOf(changes: Evaluated['changes']): number {
  let bytes = 0;
  for (const list of changes.values()) for (const { key, value } of list) bytes += key.length + value.length + 24;
  return bytes;
}

function merged(effects: readonly Evaluated[]): Map<number, TxnChange[]> {
  const all = new Map<number, TxnChange[]>();
  for (const [at, { changes }] of effects.entries()) {
    const earlier = effects.length - 1 - at;
    for (const [group, list] of changes) {
      const told = all.get(group) ?? [];
      for (const change of list) told.push({ ...change, earlier });
      all.set(group, told);
    }
  }
  return all;
}

/** The highest revision that a range inside `request` names; 0: none does. */
export function revisionNamed(request: TxnRequest): number {
  const ofOp = (op: RequestOp): number =>
    op.requestTxn === undefined ? (op.requestRange?.revision ?? 0) : revisionNamed(op.requestTxn);
  return Math.max(0, ...request.success.map(ofOp), ...request.failure.map(ofOp));
}

interface Frozen {
  readonly states: readonly PartitionState[];
  /** Where keys lie among them. */
  readonly partitions: Partitions;
  /** Everything in the partitions is at or below it. */
  readonly revision: number;
}

export interface FrozenGroup {
  readonly group: TxnGroup;
  /** This node's replica, if that has applied the entry by which the partition is prepared. */
  readonly replica: ReplicaView | undefined;
}

type Asked = Pick<WaitingTxn, 'request' | 'once'>;

/** Resolves when every state can be read. Rejects with RpcError. */
export async function freezeStates(
  name: TxnName,
  txns: readonly Asked[],
  groups: readonly FrozenGroup[],
  all: Partitions,
): Promise<Frozen> {
  const states = await Promise.all(
    groups.map(async ({ group, replica }): Promise<PartitionState> => {
      if (replica !== undefined) return { id: group.id, store: localState(replica) };
      const state = new FarState(name, group);
      await state.load(txns, all);
      return { id: group.id, store: state };
    }),
  );
  const byId = new Map(states.map((state) => [state.id, state]));
  const stateOf = ({ id }: { readonly id: number }): PartitionState => {
    const state = byId.get(id);
    invariant(state !== undefined, `partition ${id} is read, which is not prepared`);
    return state;
  };
  return {
    states,
    partitions: {
      forKey: (key) => stateOf(all.forKey(key)),
      forRange: (key, rangeEnd, revision) => all.forRange(key, rangeEnd, revision).map(stateOf),
    },
    revision: Math.max(...states.map(({ store }) => store.revision)),
  };
}

/** Every access throws replicaGone once the replica is gone. */
const localState = (replica: ReplicaView): PartitionState['store'] => ({
  revision: replica.store.revision,
  compactRevision: replica.store.compactRevision,
  answers: { find: (id, kind, request) => replica.store.answers.find(id, kind, request) },
  current: (name) => replica.store.current(name),
  acceptsLease: (id) => replica.store.acceptsLease(id),
  rangeAt: (range, revision) => replica.read((store) => store.rangeAt(range, revision)),
});

/** What is read at once is fetched before; ranges are fetched when the evaluation comes to them. */
class FarState {
  readonly #name: TxnName;
  readonly #group: TxnGroup;
  readonly #current = new Map<string, Current | null>();
  readonly answers = new AnswerTable();
  #leases: ReadonlySet<bigint> = new Set();
  revision = 0;
  compactRevision = -1;

  constructor(name: TxnName, group: TxnGroup) {
    this.#name = name;
    this.#group = group;
  }

  async load(txns: readonly Asked[], partitions: Partitions): Promise<void> {
    const isMine = (key: Uint8Array): boolean => partitions.forKey(key).id === this.#group.id;
    const names = new Set<string>();
    const leases = new Set<bigint>();
    for (const { request } of txns) {
      for (const { key, rangeEnd } of spansOf(request)) {
        if (rangeEnd.length === 0 && isMine(key)) names.add(toName(key));
      }
      for (const put of putsOf(request)) if (isMine(put.key)) for (const lease of leasesOfPut(put)) leases.add(lease);
    }
    const writes = txns.flatMap(({ once }) => once?.id ?? []);
    const answer = await this.#ask({ keys: [...names].map(fromName), leases: [...leases], writes });
    this.answers.keepCopied(answer.answers, 0);
    for (const name of names) this.#current.set(name, null);
    this.#remember(answer.kvs);
    this.#leases = new Set(answer.leases);
    this.revision = answer.revision;
    this.compactRevision = answer.compactRevision;
  }

  async #ask(what: Partial<TxnRead>): Promise<TxnFrozen> {
    const body = TxnRead.encode({ name: this.#name, ...what });
    return TxnFrozen.decode(await this.#group.callLeader(PeerMethod.txnRead, body, limits.txnPrepareTimeoutMs));
  }

  #remember(kvs: readonly KeyValue[]): void {
    for (const kv of kvs) this.#current.set(toName(kv.key), { kv, sub: 0 });
  }

  current(name: string): Current | null {
    const current = this.#current.get(name);
    invariant(current !== undefined, 'a transaction reads a key that was not fetched');
    return current;
  }

  acceptsLease(id: bigint): boolean {
    return this.#leases.has(id);
  }

  async rangeAt(range: RangeRequest, revision: number): Promise<RangeResponse> {
    const isNewest = revision === NEWEST;
    const { kvs } = await this.#ask({ range, at: isNewest ? 0 : revision });
    // What is found may be deleted next.
    if (isNewest) this.#remember(kvs);
    return { header: undefined, kvs, more: false, count: kvs.length };
  }
}

/** At a participant's leader, which has applied everything that leaderships before it decided. */
export async function readFrozen({ store }: TxnGroup, body: Uint8Array): Promise<TxnFrozenInit> {
  const read = TxnRead.decode(body);
  const isPrepared = (): boolean => store.txns.isPrepared(nameIn(read));
  if (!isPrepared()) throw errors.txnOver();
  const { revision, compactRevision } = store;
  const { range, at, keys, leases } = read;
  if (range === undefined) {
    const kvs = keys.map((key) => store.current(toName(key))?.kv).filter((kv) => kv !== undefined);
    // A put may keep the lease that its key has.
    const named = new Set([...leases, ...kvs.map(({ lease }) => lease)]);
    const answers = read.writes.flatMap((id) => store.answers.known(id) ?? []);
    return { kvs, leases: [...named].filter((id) => store.acceptsLease(id)), revision, compactRevision, answers };
  }
  const { kvs } = await store.rangeAt(range, at === 0 ? NEWEST : at);
  // Its outcome may have come while this read.
  if (!isPrepared()) throw errors.txnOver();
  if (kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0) > limits.txnAnswerBytesMax) {
    throw errors.txnTooLarge();
  }
  return { kvs, revision, compactRevision };
}
