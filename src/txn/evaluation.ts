// Evaluates a batch of transactions in order against several partitions, as if they were one store. Each transaction
// sees the changes of the earlier ones and gets its own revision. All the partitions are prepared, so their state
// cannot change.

import { RangeRequest, type RequestOp, type TxnRequest, type TxnResponse } from '../../proto/gen/rpc.js';
import type { TxnAnswer, TxnChange } from '../../proto/gen/txn.js';
import { EMPTY } from '../../proto/wire.js';
import { fromName, toName } from '../bytes.js';
import { errors, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { ChangedKeys } from '../mvcc/eval/changed-keys.js';
import { finish } from '../mvcc/eval/evaluate.js';
import { CappedRanges } from '../mvcc/eval/range-collector.js';
import { spansOf } from '../mvcc/eval/request-checks.js';
import { ResponseReads } from '../mvcc/eval/response-reads.js';
import { type Changed, Overlay, type Scan, type Visit } from '../mvcc/eval/scan.js';
import { type BaseState, WriteTxn } from '../mvcc/eval/write-txn.js';
import { encodeTxn } from '../mvcc/format/long-responses.js';
import type { Current } from '../mvcc/format/state-records.js';
import { visitAll } from '../mvcc/read/command-reads.js';
import { merged as mergedScan } from '../mvcc/read/range-streams.js';
import type { MvccStore } from '../mvcc/state-machine.js';
import { CommandKind, type TakeKeys } from '../mvcc/state-machine-types.js';
import type { IdempotencyTableView } from '../mvcc/tables/idempotency-table.js';
import { groupsOf } from '../placement/routing/router.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { WaitingTxn } from './batch-types.js';
import { checkPlacedWrites } from './placed-values.js';
import { BatchChanges, bytesOfChanges, CHANGE_BYTES, changesOf, RangeBlocks, type TxnChanges } from './txn-changes.js';

export interface PartitionState {
  readonly id: number;
  readonly store: Pick<MvccStore, 'current' | 'acceptsLease' | 'rangeAt' | 'compactRevision' | 'revision'> & {
    readonly idempotency: Pick<IdempotencyTableView, 'find'>;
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
  readonly changes: TxnChanges;
  readonly txn: WriteTxn;
}

interface ChangedKey {
  readonly name: string;
  /** Whether the key existed before the first transaction. */
  readonly existed: boolean;
  readonly current: Current | null;
}

/** The revision to pass in order to read the latest state. */
export const NEWEST = Number.MAX_SAFE_INTEGER;

export class Evaluation {
  readonly #partitions: Partitions;
  /** The resulting state of each key that the added transactions have changed. */
  readonly #latest = new ChangedKeys<ChangedKey>();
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
        return latest === undefined ? partitions.forKey(fromName(name)).store.current(name) : latest.current;
      },
      withoutValue: (name) => {
        const current = this.#base.current(name);
        // The key is copied, because it may share its memory with the value.
        return (
          current && {
            kv: { ...current.kv, key: fromName(name), value: EMPTY },
            sub: current.sub,
            separateBytes: current.kv.value.length,
          }
        );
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
    // Keys are listed while they are few, because a transaction with ranges needs a batch of its own.
    return this.#run(request, revision, limits.massDeletionKeys).catch((error: unknown) => {
      if (!errors.txnTooLarge.is(error)) throw error;
      return this.#run(request, revision, Number.POSITIVE_INFINITY, true);
    });
  }

  /** Throws txnTooLarge if one deletion lists more than `listedKeysMax` keys. */
  async #run(request: TxnRequest, revision: number, listedKeysMax: number, withRanges = false): Promise<Evaluated> {
    const txn = new WriteTxn(this.#base, revision);
    const blocks = new RangeBlocks();
    if (withRanges) txn.shouldDefer = blocks.reserve;
    // The response is sent in one message and may be logged with the decision. Only beside a range deletion may reads be
    // left to the member that responds, and the response then needs space for the reads that are never deferred.
    const readBytesMax = limits.txnResponseBytesMax / (withRanges ? 2 : 1);
    txn.reads = new ResponseReads(new CappedRanges(readBytesMax, 4 * limits.txnResponseBytesMax));
    const evaluation = txn.evaluate(request);
    const response = await finish(evaluation, evaluation.next(), (scan) => this.#scan(scan, listedKeysMax));
    if (txn.reads.hasDeferred && txn.deferred.length === 0) throw errors.txnTooLarge();
    const changes = changesOf(txn, blocks, this.#partitions);
    if (bytesOfChanges(changes) > limits.txnChangesBytesMax) throw errors.txnTooLarge();
    return { response, changes, txn };
  }

  /** Makes the transaction's changes visible to the transactions evaluated after it. None may follow one with ranges. */
  add({ txn }: Evaluated): void {
    this.#revision = txn.revision;
    for (const { type, name, kv, sub, old } of txn.changes) {
      const existed = this.#latest.get(name)?.existed ?? old !== null;
      this.#latest.set(name, { name, existed, current: type === 'put' ? { kv, sub } : null });
    }
  }

  /** How many keys the added transactions have created in a range, less those that they have deleted. */
  #addedTo(range: RangeRequest): number {
    let added = 0;
    for (const { current, existed } of this.#latest.within(range)) added += Number(current !== null) - Number(existed);
    return added;
  }

  async #scan(scan: Scan, listedKeysMax: number): Promise<void> {
    const { key, end, revision } = scan;
    const request = { ...RangeRequest.empty(), key, rangeEnd: end };
    const states = this.#partitions.forRange(key, end, revision);
    if (scan.kind === 'visit') return this.#visit(states, request, revision, scan.wanted, scan.visit);
    if (scan.kind === 'count') {
      const counts = states.map(({ store }) => store.rangeAt({ ...request, countOnly: true }, revision || NEWEST));
      const added = revision > 0 ? 0 : this.#addedTo(request);
      return scan.counted((await Promise.all(counts)).reduce((sum, { count }) => sum + count, added));
    }
    // Refuse a deletion that cannot fit in the log entry before its keys are read into memory.
    const keys = states.reduce((sum, { store }) => sum + (store.count?.(request) ?? 0), 0);
    if (keys > listedKeysMax || keys * (CHANGE_BYTES + 1) > limits.txnChangesBytesMax) throw errors.txnTooLarge();
    let [listed, bytes] = [0, 0];
    // Each change retains the version that it replaces. The decision needs only its key.
    await this.#visit(states, { ...request, keysOnly: true }, 0, listedKeysMax + 1, (kv) => {
      bytes += kv.key.length + CHANGE_BYTES;
      if (++listed > listedKeysMax || bytes > limits.txnChangesBytesMax) throw errors.txnTooLarge();
      scan.consume(toName(kv.key), { kv, sub: 0 });
      return true;
    });
  }

  async #visit(
    states: readonly PartitionState[],
    range: RangeRequest,
    revision: number,
    wanted: number,
    visit: Visit,
  ): Promise<void> {
    const changes =
      revision > 0 ? [] : this.#latest.within(range).map(({ name, current }): Changed => [name, current?.kv]);
    // Each change can remove one of the first keys.
    const request = { ...range, limit: Number.isSafeInteger(wanted + changes.length) ? wanted + changes.length : 0 };
    const reads = states.map(
      ({ store }) =>
        (take: TakeKeys) =>
          store.rangeAt(request, revision || NEWEST, take),
    );
    const overlay = new Overlay(changes, visit);
    await visitAll(mergedScan(reads), overlay.visit);
    overlay.end();
  }
}

export interface BatchResult {
  /** The response or error of each evaluated transaction, to be sent once the batch's outcome is certain. */
  readonly outcomes: readonly { readonly txn: WaitingTxn; readonly outcome: TxnAnswer | RpcError }[];
  /** Transactions left for the next batch, because this one reached a size limit or has a range deletion. */
  readonly rest: readonly WaitingTxn[];
  /** The changes by partition, in revision order. Empty if the batch changes nothing. */
  readonly changes: ReadonlyMap<number, readonly TxnChange[]>;
  /** The revision of the last change, or the read revision if nothing changes. */
  readonly revision: number;
}

/**
 * I4, G4: the response that a participant has stored for this idempotency key, if any. Throws idempotencyKeyReused and
 * responseNotKept.
 */
function storedResponse({ once }: WaitingTxn, states: readonly PartitionState[]): TxnAnswer | undefined {
  if (once === undefined) return undefined;
  for (const { store } of states) {
    const known = store.idempotency.find(once.id, CommandKind.txn, once.request);
    if (known === undefined) continue;
    // Rare branch: a retry reads its response from a participant
    return { response: known.response, revision: known.revision };
  }
  // The partition's record has expired before that of the system group, or a recovery has lost it.
  if (once.hasCommitted === true) throw errors.responseNotKept();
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
  const changes = new BatchChanges();
  const bytes = { changes: 0, answers: 0, replaced: 0 };
  const endAt = (at: number): BatchResult => ({
    outcomes,
    rest: txns.slice(at),
    changes: changes.finish(),
    revision: evaluation.revision,
  });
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
      const evaluated = await evaluation.run(txn.request, first + changes.revisions);
      checkPlacedWrites(evaluated.changes, routes.view, groups.length);
      const response = encodeTxn(evaluated.response);
      if (response.length > limits.txnResponseBytesMax) throw errors.txnTooLarge();
      // A partition evaluates a range on its own state, which must not change earlier in the same log entry.
      const hasRanges = evaluated.txn.deferred.length > 0;
      if (hasRanges && changes.revisions > 0) return endAt(at);
      bytes.changes += bytesOfChanges(evaluated.changes);
      bytes.answers += response.length;
      if (bytes.changes > limits.txnChangesBytesMax || bytes.answers > limits.txnResponseBytesMax) return endAt(at);
      if (evaluated.changes.size > 0) {
        evaluation.add(evaluated);
        changes.add(evaluated.changes);
      }
      outcomes.push({ txn, outcome: { response, revision: evaluation.revision } });
      // The changes may share memory with the versions that they replace.
      bytes.replaced += evaluated.txn.replacedBytes;
      if (hasRanges || bytes.replaced > limits.massDeletionBytes) return endAt(at + 1);
    } catch (error) {
      if (!(error instanceof RpcError) || errors.replicaGone.is(error)) throw error;
      // H9: a sender with a different routing table attached the lease to other partitions, so the lease may well
      // exist.
      const { routingRank = 0 } = txn;
      const isStale = errors.leaseNotFound.is(error) && routingRank > 0 && routingRank !== routes.view.rank;
      outcomes.push({ txn, outcome: isStale ? errors.misrouted() : error });
    }
  }
  return endAt(txns.length);
}

/** The highest revision that a range inside `request` names; 0: none does. */
export function highestRequestedRevision(request: TxnRequest): number {
  const ofOp = (op: RequestOp): number =>
    op.requestTxn === undefined ? (op.requestRange?.revision ?? 0) : highestRequestedRevision(op.requestTxn);
  return Math.max(0, ...request.success.map(ofOp), ...request.failure.map(ofOp));
}
