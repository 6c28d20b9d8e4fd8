// The model's rules that depend only on a request.

import { RequestOp, type TxnRequest } from '../../../proto/gen/rpc.js';
import { toName } from '../../../src/bytes.js';
import { contains, EVERYTHING, type Span, spanOf } from './history.js';
import type { KvMethod, Refusal, Request } from './target.js';

/** The default of `--max-txn-ops`. */
export const TXN_OPS_MAX = 128;

export const operation = (fields: Partial<RequestOp>): RequestOp => Object.assign(RequestOp.empty(), fields);

export function operationOf({ method, request }: Request<KvMethod>): RequestOp {
  if (method === 'range') return operation({ requestRange: request });
  if (method === 'put') return operation({ requestPut: request });
  return operation(method === 'txn' ? { requestTxn: request } : { requestDeleteRange: request });
}

/** Whether a request may be served from a stale state. */
export function isSerializable({ method, request }: Request): boolean {
  if (method !== 'txn') return method === 'range' && request.serializable;
  const ops = [...request.success, ...request.failure];
  return ops.length > 0 && ops.every((op) => op.requestRange?.serializable);
}

export interface Write {
  readonly span: Span;
  readonly isPut: boolean;
}

/** The writes of all branches. */
export function writesOf({ requestPut, requestAdd, requestDeleteRange, requestTxn }: RequestOp): Write[] {
  if (requestTxn) return [...requestTxn.success, ...requestTxn.failure].flatMap(writesOf);
  if (requestDeleteRange) return [{ span: spanOf(requestDeleteRange), isPut: false }];
  const put = requestPut ?? requestAdd;
  if (put === undefined) return [];
  const name = toName(put.key);
  return [{ span: [name, `${name}\0`], isPut: true }];
}

/** Whether etcd rejects a write of an operation and one of a later operation. `areNested` if both are transactions. */
function conflict(first: Write, second: Write, areNested: boolean): boolean {
  if (first.isPut && !second.isPut && areNested) return false;
  const [put, other] = first.isPut ? [first, second] : [second, first];
  return put.isPut && contains(other.span, put.span[0]) && other.span[1] !== spanOf(EVERYTHING)[1];
}

/** Drops each operation that conflicts with an earlier one. */
export function withoutConflicts(ops: readonly RequestOp[]): RequestOp[] {
  const earlier: { readonly write: Write; readonly isNested: boolean }[] = [];
  return ops.filter((op) => {
    const [writes, isNested] = [writesOf(op), op.requestTxn !== undefined];
    if (writes.some((write) => earlier.some((other) => conflict(other.write, write, isNested && other.isNested))))
      return false;
    earlier.push(...writes.map((write) => ({ write, isNested })));
    return true;
  });
}

/** Every reason for which the operation is invalid. The server may report any of them. */
export function violations(op: RequestOp, opsMax = TXN_OPS_MAX, found: Refusal[] = []): Refusal[] {
  const { requestRange: range, requestPut: put, requestAdd: add } = op;
  if (op.requestTxn) return txnViolations(op.requestTxn, opsMax, found);
  const request = range ?? put ?? add ?? op.requestDeleteRange;
  if (request === undefined) found.push('keyNotFound');
  if (request?.key.length === 0) found.push('emptyKey');
  if (range && (range.sortOrder > 2 || range.sortTarget > 4)) found.push('invalidSortOption');
  if (put?.ignoreValue && put.value.length > 0) found.push('valueProvided');
  if (put?.ignoreLease && put.lease !== 0n) found.push('leaseProvided');
  if (add?.sumMin !== undefined && add.sumMax !== undefined && add.sumMin > add.sumMax) found.push('emptyBounds');
  return found;
}

function txnViolations({ compare, success, failure }: TxnRequest, opsMax: number, found: Refusal[]): Refusal[] {
  const left = opsMax - Math.max(compare.length, success.length, failure.length);
  if (left < 0) found.push('tooManyOps');
  if (compare.some(({ key }) => key.length === 0)) found.push('emptyKey');
  for (const ops of [success, failure]) {
    if (ops.length > 1 && withoutConflicts(ops).length < ops.length) found.push('duplicateKey');
    for (const op of ops) violations(op, left, found);
  }
  return found;
}
