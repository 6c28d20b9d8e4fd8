// Evaluates a batch of transactions in order against several partitions, as if they were one store. Each transaction
// sees the changes of the earlier ones and gets its own revision. All the partitions are prepared, so their state
// cannot change. The coordinator reads from local replicas where it can, and otherwise from the participants' leaders.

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
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { ReplicaView } from '../multiraft/remote/replica-view.js';
import { evaluateTxn, finish } from '../mvcc/eval/evaluate.js';
import { leasesOfPut, putsOf, spansOf } from '../mvcc/eval/request-checks.js';
import { type BaseState, type Scan, WriteTxn } from '../mvcc/eval/write-txn.js';
import type { Current } from '../mvcc/format/state-records.js';
import type { MvccStore } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { IdempotencyTable, type IdempotencyTableView } from '../mvcc/tables/idempotency-table.js';
import { nameIn } from '../mvcc/tables/txn-table.js';
import { groupsOf } from '../placement/routing/router.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { WaitingTxn } from './batch-types.js';
import { checkPlacedWrites } from './placed-values.js';

export interface PartitionState {
  readonly id: number;
  readonly store: Pick<MvccStore, 'current' | 'acceptsLease' | 'rangeAt' | 'compactRevision' | 'revision'> & {
    readonly answers: Pick<IdempotencyTableView, 'find'>;
    /** The number of keys in a range, if it is known without a read. */
    count?(range: RangeRequest): number | undefined;
  };
}

/** Maps keys and ranges to partition states; see Routes. */
export interface Partitions {
  forKey(key: Uint8Array): PartitionState;
  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly PartitionState[];
}

export interface Evaluated {
  readonly response: TxnResponse;
  /** The changes by partition, in execution order. */
  readonly changes: ReadonlyMap<number, readonly TxnChange[]>;
  readonly txn: WriteTxn;
}

/** What a change counts toward `txnChangesBytesMax`, without its key and value. */
const CHANGE_BYTES = 24;

/** The revision to pass in order to read the latest state. */
export const NEWEST = Number.MAX_SAFE_INTEGER;

export class Evaluation {
  readonly #partitions: Partitions;
  /** The transactions added so far, oldest first. `#latest` has the resulting state of each key that they changed. */
  readonly #txns: WriteTxn[] = [];
  readonly #latest = new Map<string, Current | null>();
  readonly #base: BaseState;
  #revision: number;

  /** `revision` is the revision that reads see before the first change. */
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

  /** The revision of the latest change that the next transaction sees. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Evaluates a transaction without applying it, giving its changes `revision`. Throws the same RpcErrors as a single
   * partition's state machine.
   */
  async run(request: TxnRequest, revision: number): Promise<Evaluated> {
    const txn = new WriteTxn(this.#base, revision);
    const evaluation = evaluateTxn(txn, request);
    const response = await finish(evaluation, evaluation.next(), (scan) => this.#scan(scan));
    return { response, changes: this.#changesOf(txn), txn };
  }

  /** Makes the transaction's changes visible to the transactions evaluated after it. */
  add({ txn }: Evaluated): void {
    this.#txns.push(txn);
    this.#revision = txn.revision;
    for (const { type, name, kv, sub } of txn.changes) this.#latest.set(name, type === 'put' ? { kv, sub } : null);
  }

  async #scan({ key, end, revision, consume }: Scan): Promise<KeyValue[]> {
    const request = { ...RangeRequest.empty(), key, rangeEnd: end };
    const states = this.#partitions.forRange(key, end, revision);
    // Refuse a deletion that cannot fit in the log entry before its keys are read into memory.
    if (consume !== undefined) {
      const keys = states.reduce((sum, { store }) => sum + (store.count?.(request) ?? 0), 0);
      if (keys * (CHANGE_BYTES + 1) > limits.txnChangesBytesMax) throw errors.txnTooLarge();
    }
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

export interface BatchResult {
  /** The response or error of each evaluated transaction, to be sent once the batch's outcome is certain. */
  readonly outcomes: readonly { readonly txn: WaitingTxn; readonly outcome: TxnAnswer | RpcError }[];
  /** Transactions left for the next batch, because this batch reached the size limit for changes or responses. */
  readonly rest: readonly WaitingTxn[];
  /** The changes by partition, in revision order. Empty if the batch changes nothing. */
  readonly changes: ReadonlyMap<number, readonly TxnChange[]>;
  /** The revision of the last change, or the read revision if nothing changes. */
  readonly revision: number;
}

/**
 * I4: the response that a participant stored for this idempotency key before the keys moved, if any. Throws
 * idempotencyKeyReused.
 */
function storedResponse({ once }: WaitingTxn, states: readonly PartitionState[]): TxnAnswer | undefined {
  if (once === undefined) return undefined;
  for (const { store } of states) {
    const known = store.answers.find(once.id, CommandKind.txn, once.request);
    if (known !== undefined) return { response: known.response, revision: known.revision };
  }
  return undefined;
}

/**
 * Whether an earlier attempt may still run in a single partition. That is possible if a key move is about to start, not
 * all partitions know of it yet, and the old routing puts all the request's keys in one partition.
 */
function mayRunInOnePartition({ view }: Routes, request: TxnRequest): boolean {
  if (!view.table.moving || view.table.step > 0) return false;
  const found = new Set([...spansOf(request)].map(({ key, rangeEnd }) => view.slots.partitionOfRange(key, rangeEnd)));
  return found.size === 1 && !found.has(undefined);
}

/**
 * Evaluates `txns` in order. `states` covers all participants, and `first` is the revision for the first change.
 * Transactions that were authorized before the auth revision `fence` are rejected (U6).
 */
export async function evaluateBatch(
  txns: readonly WaitingTxn[],
  evaluation: Evaluation,
  states: readonly PartitionState[],
  routes: Routes,
  first: number,
  fence = 0,
): Promise<BatchResult> {
  const outcomes: { txn: WaitingTxn; outcome: TxnAnswer | RpcError }[] = [];
  const effects: Evaluated[] = [];
  const bytes = { changes: 0, answers: 0 };
  for (const [at, txn] of txns.entries()) {
    try {
      if ((txn.fence ?? 0) < fence) throw errors.authRevisionOld();
      // H7: if the request touches other partitions than listed, the sender used an older routing table. The
      // coordinator's is never older than a partition's.
      const groups = groupsOf(routes, txn.request, true);
      if (!groups.every(({ id }) => txn.groups.includes(id))) throw errors.misrouted();
      // I4: a retry would go to a single partition, which must therefore hold the idempotency record. Send the request
      // there.
      if (txn.once !== undefined && (groups.length === 1 || mayRunInOnePartition(routes, txn.request)))
        throw errors.misrouted();
      const known = storedResponse(txn, states);
      if (known !== undefined) {
        outcomes.push({ txn, outcome: known });
        continue;
      }
      const evaluated = await evaluation.run(txn.request, first + effects.length);
      checkPlacedWrites(evaluated.changes, routes.view, groups.length);
      const response = TxnResponse.encode(evaluated.response);
      const size = bytesOf(evaluated.changes);
      if (size > limits.txnChangesBytesMax || response.length > limits.txnResponseBytesMax) throw errors.txnTooLarge();
      bytes.changes += size;
      bytes.answers += response.length;
      if (bytes.changes > limits.txnChangesBytesMax || bytes.answers > limits.txnResponseBytesMax) {
        return { outcomes, rest: txns.slice(at), changes: merged(effects), revision: evaluation.revision };
      }
      if (evaluated.changes.size > 0) {
        evaluation.add(evaluated);
        effects.push(evaluated);
      }
      outcomes.push({ txn, outcome: { response, revision: evaluation.revision } });
    } catch (error) {
      if (!(error instanceof RpcError) || errors.replicaGone.is(error)) throw error;
      // H9: a sender with a different routing table attached the lease to other partitions, so the lease may well
      // exist.
      const { routingRank = 0 } = txn;
      const isStale = errors.leaseNotFound.is(error) && routingRank > 0 && routingRank !== routes.view.rank;
      outcomes.push({ txn, outcome: isStale ? errors.misrouted() : error });
    }
  }
  return { outcomes, rest: [], changes: merged(effects), revision: evaluation.revision };
}

function bytesOf(changes: Evaluated['changes']): number {
  let bytes = 0;
  for (const list of changes.values())
    for (const { key, value } of list) bytes += key.length + value.length + CHANGE_BYTES;
  return bytes;
}

function merged(effects: readonly Evaluated[]): Map<number, TxnChange[]> {
  const all = new Map<number, TxnChange[]>();
  for (const [at, { changes }] of effects.entries()) {
    const earlier = effects.length - 1 - at;
    for (const [group, list] of changes) {
      const combined = all.get(group) ?? [];
      for (const change of list) combined.push({ ...change, earlier });
      all.set(group, combined);
    }
  }
  return all;
}

/** The highest revision that a range inside `request` names; 0: none does. */
export function highestRequestedRevision(request: TxnRequest): number {
  const ofOp = (op: RequestOp): number =>
    op.requestTxn === undefined ? (op.requestRange?.revision ?? 0) : highestRequestedRevision(op.requestTxn);
  return Math.max(0, ...request.success.map(ofOp), ...request.failure.map(ofOp));
}

interface Frozen {
  readonly states: readonly PartitionState[];
  /** Maps keys to `states`. */
  readonly partitions: Partitions;
  /** The highest revision of any of the partitions. */
  readonly revision: number;
}

export interface FrozenGroup {
  readonly group: GroupHandle;
  /** The local replica, if it has applied the partition's prepare entry. */
  readonly replica: ReplicaView | undefined;
}

type BatchRequest = Pick<WaitingTxn, 'request' | 'once'>;

/** Makes the state of each prepared partition readable, locally or through its leader. Rejects with RpcError. */
export async function freezeStates(
  name: TxnName,
  txns: readonly BatchRequest[],
  groups: readonly FrozenGroup[],
  all: Partitions,
): Promise<Frozen> {
  const states = await Promise.all(
    groups.map(async ({ group, replica }): Promise<PartitionState> => {
      if (replica !== undefined) return { id: group.id, store: localState(replica) };
      const state = new RemoteState(name, group);
      await state.load(txns, all);
      return { id: group.id, store: state };
    }),
  );
  const byId = new Map(states.map((state) => [state.id, state]));
  const stateOf = ({ id }: { readonly id: number }): PartitionState => {
    const state = byId.get(id);
    invariant(state !== undefined, `a transaction reads partition ${id}, which is not prepared`);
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

/** A partition's state in a local replica. Every method throws replicaGone once the replica is removed. */
const localState = (replica: ReplicaView): PartitionState['store'] => ({
  revision: replica.store.revision,
  compactRevision: replica.store.compactRevision,
  answers: { find: (id, kind, request) => replica.store.answers.find(id, kind, request) },
  current: (name) => replica.store.current(name),
  acceptsLease: (id) => replica.store.acceptsLease(id),
  count: (range) => replica.store.rangeFast({ ...range, countOnly: true })?.count,
  rangeAt: (range, revision) => replica.read((store) => store.rangeAt(range, revision)),
});

/**
 * A partition's state, read from its leader. `load` prefetches everything that is accessed synchronously; ranges are
 * fetched on demand.
 */
class RemoteState {
  readonly #name: TxnName;
  readonly #group: GroupHandle;
  readonly #current = new Map<string, Current | null>();
  readonly answers = new IdempotencyTable();
  #leases: ReadonlySet<bigint> = new Set();
  revision = 0;
  compactRevision = -1;

  constructor(name: TxnName, group: GroupHandle) {
    this.#name = name;
    this.#group = group;
  }

  async load(txns: readonly BatchRequest[], partitions: Partitions): Promise<void> {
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
    const fetched = await this.#fetch({ keys: [...names].map(fromName), leases: [...leases], writes });
    this.answers.storeCopied(fetched.answers, 0);
    for (const name of names) this.#current.set(name, null);
    this.#remember(fetched.kvs);
    this.#leases = new Set(fetched.leases);
    this.revision = fetched.revision;
    this.compactRevision = fetched.compactRevision;
  }

  async #fetch(what: Partial<TxnRead>): Promise<TxnFrozen> {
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
    const { kvs } = await this.#fetch({ range, at: isNewest ? 0 : revision });
    // Cache the keys, because the transaction may delete them next.
    if (isNewest) this.#remember(kvs);
    return { header: undefined, kvs, more: false, count: kvs.length };
  }
}

/**
 * Serves a coordinator's read of a prepared partition. Runs on the partition's leader, which has applied all entries of
 * earlier terms.
 */
export async function readFrozen({ store }: GroupHandle, body: Uint8Array): Promise<TxnFrozenInit> {
  const read = TxnRead.decode(body);
  const isPrepared = (): boolean => store.txns.isPrepared(nameIn(read));
  if (!isPrepared()) throw errors.txnEnded();
  const { revision, compactRevision } = store;
  const { range, at, keys, leases } = read;
  if (range === undefined) {
    const kvs = keys.map((key) => store.current(toName(key))?.kv).filter((kv) => kv !== undefined);
    // Include the keys' current leases, because a put may keep them (`ignoreLease`).
    const named = new Set([...leases, ...kvs.map(({ lease }) => lease)]);
    const answers = read.writes.flatMap((id) => store.answers.known(id) ?? []);
    return { kvs, leases: [...named].filter((id) => store.acceptsLease(id)), revision, compactRevision, answers };
  }
  const count = at === 0 ? (store.rangeFast({ ...range, countOnly: true })?.count ?? 0) : 0;
  if (count * CHANGE_BYTES > limits.txnResponseBytesMax) throw errors.txnTooLarge();
  const { kvs } = await store.rangeAt(range, at === 0 ? NEWEST : at);
  // The transaction may have committed or aborted during the read.
  if (!isPrepared()) throw errors.txnEnded();
  if (kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0) > limits.txnResponseBytesMax) {
    throw errors.txnTooLarge();
  }
  return { kvs, revision, compactRevision };
}
