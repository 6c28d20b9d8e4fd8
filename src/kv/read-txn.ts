// Evaluates read-only transactions against a snapshot at one revision.

import {
  CompareTarget,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../../proto/gen/rpc.js';
import { errors, InvariantViolation } from '../errors.js';
import { evaluateTxn, finish, type TxnSource } from '../mvcc/eval/evaluate.js';
import type { ReadSnapshot } from '../txn/read-snapshots.js';

/** Whether no branch contains a put, an add or a delete. */
export function isReadOnly(request: TxnRequest): boolean {
  const reads = (op: RequestOp): boolean =>
    op.requestRange !== undefined || (op.requestTxn !== undefined && isReadOnly(op.requestTxn));
  return request.success.every(reads) && request.failure.every(reads);
}

/**
 * Whether the transaction has operations and all of them are serializable ranges. A transaction with only compares is
 * linearizable.
 */
export function isSerializable(request: TxnRequest): boolean {
  const ops = [...request.success, ...request.failure];
  return ops.length > 0 && ops.every((op) => op.requestRange?.serializable === true);
}

/** How often a read is attempted if compactions keep invalidating its snapshot. */
const ATTEMPTS_MAX = 3;

/** Runs `read` on a snapshot. Retries with a new snapshot if the revision is compacted during the read. */
export async function readAt<T>(
  snapshot: () => ReadSnapshot | Promise<ReadSnapshot>,
  read: (now: ReadSnapshot) => Promise<T>,
): Promise<{ response: T; revision: number }> {
  for (let attempt = 1; ; attempt++) {
    const now = await snapshot();
    try {
      return { response: await read(now), revision: now.revision };
    } catch (error) {
      if (!errors.compacted.is(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Evaluates a read-only transaction. Throws RpcError as Range does. */
export function evaluateReads(snapshot: ReadSnapshot, request: TxnRequest): Promise<TxnResponse> {
  const evaluation = evaluateTxn(readsAt(snapshot.revision), request);
  return finish(evaluation, evaluation.next(), (range) => snapshot.range(range));
}

const readsAt = (readRevision: number): TxnSource<RangeRequest, RangeResponse> => ({
  readRevision,
  *compared({ key, rangeEnd, target }) {
    const keysOnly = target !== CompareTarget.VALUE;
    return (yield { ...RangeRequest.empty(), key, rangeEnd, keysOnly }).kvs;
  },
  *range(request) {
    return yield request;
  },
  put: refuse,
  add: refuse,
  delete: refuse,
});

function refuse(): never {
  throw new InvariantViolation('a read-only transaction attempted a write');
}
