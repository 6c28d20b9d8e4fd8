// Keeps keys and values out of the decision, which every member logs (rules E10 and E11 of docs/design/rules.md).
//
// A partition's prepare entry stages its *candidates*: the puts and single-key deletions in all branches of the batch's
// transactions. Usually its changes are among them, and the decision only selects those. Otherwise, as after an add or for
// a page of a key move, the partition stages its *final* contents in another round of consensus.

import type { RequestOp } from '../../proto/gen/rpc.js';
import { type TxnChange, TxnContents, type TxnDecisionInit, type TxnPartInit } from '../../proto/gen/txn.js';
import { EMPTY } from '../../proto/wire.js';
import { invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { Decided, WaitingTxn } from './batch-types.js';
import { CHANGE_BYTES } from './txn-changes.js';

type Candidate = Pick<TxnChange, 'key' | 'value' | 'lease' | 'deleted'>;
type Groups = readonly { readonly id: number }[];

interface Divided {
  /** It has a part for every partition, because one without changes must be unlocked too. */
  readonly decision: TxnDecisionInit;
  /** The encoded TxnContents that partitions must stage before the decision is logged. */
  readonly finalContents: ReadonlyMap<number, Uint8Array>;
}

/** How the changes of one batch reach its partitions. */
export class Staging {
  /** By partition, in the order of execution. */
  readonly #candidates = new Map<number, Candidate[]>();
  #bytes = 0;

  /** Call before the partitions are prepared. */
  addCandidates(txns: readonly WaitingTxn[], routes: Routes): void {
    const add = (candidate: Candidate, groups: readonly number[]): void => {
      const { key, value } = candidate;
      const { id } = routes.forKey(key);
      // The evaluation rejects a misrouted transaction (H7), and a put of a placed key (L3).
      if (!groups.includes(id) || (!candidate.deleted && routes.view.confinedTo(key) !== undefined)) return;
      this.#bytes += key.length + value.length + CHANGE_BYTES;
      if (this.#bytes <= limits.txnCandidateBytesMax)
        this.#candidates.getOrInsertComputed(id, () => []).push(candidate);
    };
    const addAll = (ops: readonly RequestOp[], groups: readonly number[]): void => {
      for (const { requestPut: put, requestDeleteRange: deletion, requestTxn: nested } of ops) {
        if (put !== undefined) add({ key: put.key, value: put.value, lease: put.lease, deleted: false }, groups);
        else if (nested !== undefined) addAll([...nested.success, ...nested.failure], groups);
        else if (deletion?.rangeEnd.length === 0)
          add({ key: deletion.key, value: EMPTY, lease: 0n, deleted: true }, groups);
      }
    };
    for (const { request, groups } of txns) {
      addAll(request.success, groups);
      addAll(request.failure, groups);
    }
  }

  /** Encoded TxnContents. Empty if the partition has no candidates. */
  candidatesOf(group: number): Uint8Array {
    const changes = this.#candidates.get(group);
    return changes === undefined ? EMPTY : TxnContents.encode({ changes });
  }

  divide({ parts, copied = [], records: own, ...decided }: Decided, groups: Groups): Divided {
    const finalContents = new Map<number, Uint8Array>();
    const partOf = ({ id: group }: Groups[number]): TxnPartInit => {
      const changes = parts.get(group) ?? [];
      const records = [...copied, ...(own?.get(group) ?? [])];
      if (changes.length + records.length === 0) return { group };
      const candidates = records.length === 0 ? select(changes, this.#candidates.get(group) ?? []) : undefined;
      if (candidates !== undefined) return { group, selection: { candidates } };
      finalContents.set(group, TxnContents.encode({ changes, records }));
      return { group, selection: { isFinal: true } };
    };
    for (const group of own?.keys() ?? [])
      invariant(
        groups.some(({ id }) => id === group),
        `partition ${group} is to store an idempotency record, but is not prepared`,
      );
    return { decision: { ...decided, parts: groups.map(partOf) }, finalContents };
  }
}

const isSame = (a: Uint8Array, b: Uint8Array): boolean =>
  a === b || (a.length === b.length && Buffer.compare(a, b) === 0);

const matches = (change: TxnChange, { key, value, lease, deleted }: Candidate): boolean =>
  change.deleted === deleted && change.lease === lease && isSame(change.key, key) && isSame(change.value, value);

/** E11: returns TxnSelection.candidates, or undefined unless every change equals a candidate, in the same order. */
function select(changes: readonly TxnChange[], candidates: readonly Candidate[]): number[] | undefined {
  const numbers: number[] = [];
  let next = 0;
  for (const change of changes) {
    if (change.went || change.came !== undefined || change.rangeEnd.length > 0) return undefined;
    const first = next;
    while (next < candidates.length && !matches(change, candidates[next] as Candidate)) next++;
    if (next === candidates.length) return undefined;
    numbers.push(next++ - first, change.sub, change.earlier);
  }
  return numbers;
}
