// Evaluates read-only transactions against a snapshot at one revision.

import type { KeyValue } from '../../proto/gen/kv.js';
import {
  type Compare,
  CompareTarget,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../../proto/gen/rpc.js';
import { InvariantViolation } from '../errors.js';
import { evaluateTxn, finish, keepIfDeciding, type TxnSource } from '../mvcc/eval/evaluate.js';
import { isSingle } from '../mvcc/format/key-range.js';
import { visitAll } from '../mvcc/read/command-reads.js';
import { pulled } from '../mvcc/read/range-streams.js';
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

type Read = () => Promise<RangeResponse>;

/** Evaluates a read-only transaction. `read` serves its range operations from `snapshot`. Throws RpcError as Range does. */
export function evaluateReads(
  snapshot: ReadSnapshot,
  request: TxnRequest,
  read: (range: RangeRequest) => Promise<RangeResponse>,
): Promise<TxnResponse> {
  const evaluation = evaluateTxn(readsAt(snapshot, read), request);
  return finish(evaluation, evaluation.next(), (next) => next());
}

/** Reads the keys that decide a compare, without retaining the others. */
async function decidingKeys(snapshot: ReadSnapshot, compare: Compare): Promise<RangeResponse> {
  const { key, rangeEnd, target } = compare;
  const request = { ...RangeRequest.empty(), key, rangeEnd, keysOnly: target !== CompareTarget.VALUE };
  if (isSingle(rangeEnd)) return snapshot.range(request);
  const kvs: KeyValue[] = [];
  await visitAll(
    pulled((take) => snapshot.range(request, take)),
    (kv) => keepIfDeciding(compare, kv, kvs),
  );
  return { header: undefined, kvs, more: false, count: kvs.length };
}

const readsAt = (
  snapshot: ReadSnapshot,
  read: (range: RangeRequest) => Promise<RangeResponse>,
): TxnSource<Read, RangeResponse> => ({
  readRevision: snapshot.revision,
  *compared(compare) {
    return (yield () => decidingKeys(snapshot, compare)).kvs;
  },
  *range(request) {
    return yield () => read(request);
  },
  put: refuse,
  add: refuse,
  delete: refuse,
});

function refuse(): never {
  throw new InvariantViolation('a read-only transaction attempted a write');
}
