// Counts the ranges and transactions of a member's requests, by the rules of etcd's store. There, every lookup is a
// range, also that of a compare or of a previous value, and every use of the store with several operations is a
// transaction.

import type { DeleteRangeRequest, PutRequest, TxnRequest, TxnResponse } from '../../proto/gen/rpc.js';
import type { Router } from '../placement/routing/router-types.js';

/** What a transaction has done, before its operations ran and with them. */
interface Tally {
  checks: number;
  reads: number;
  writes: number;
}

/** Such a put first checks that its key exists. */
const needsKey = ({ ignoreValue, ignoreLease }: PutRequest): boolean => ignoreValue || ignoreLease;
const readsPrevious = (request: PutRequest): boolean => request.prevKv || needsKey(request);

export class OperationCounts {
  ranges = 0;
  txns = 0;

  put(request: PutRequest): void {
    if (readsPrevious(request)) this.#count(1, 1);
  }

  deleteRange({ prevKv }: DeleteRangeRequest): void {
    if (prevKv) this.#count(1, 1);
  }

  txn(request: TxnRequest, response: TxnResponse, isReadOnly: boolean): void {
    const tally: Tally = { checks: 0, reads: 0, writes: 0 };
    addTxn(tally, request, response);
    if (isReadOnly) return this.#count(tally.checks + tally.reads, 0);
    // etcd checks a writing transaction in one use of its store, and runs it in another.
    this.#count(tally.checks, 0);
    this.#count(tally.reads, tally.writes);
  }

  #count(ranges: number, writes: number): void {
    this.ranges += ranges;
    if (ranges + writes > 1) this.txns++;
  }
}

function addTxn(tally: Tally, request: TxnRequest, { succeeded, responses }: TxnResponse): void {
  tally.checks += request.compare.length;
  for (const [i, op] of (succeeded ? request.success : request.failure).entries()) {
    const { requestPut: put, requestDeleteRange: deletion, requestTxn } = op;
    const nested = responses[i]?.responseTxn;
    if (requestTxn !== undefined && nested !== undefined) addTxn(tally, requestTxn, nested);
    else if (op.requestRange !== undefined) tally.reads++;
    else tally.writes++;
    if (put !== undefined && needsKey(put)) tally.checks++;
    if ((put !== undefined && readsPrevious(put)) || deletion?.prevKv === true) tally.reads++;
  }
}

const byRouter = new WeakMap<Router, OperationCounts>();

/** The counts of the node that has this router. */
export const operationCountsOf = (router: Router): OperationCounts =>
  byRouter.getOrInsertComputed(router, () => new OperationCounts());
