// Evaluates transactions, in etcd's order of steps.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  type AddRequest,
  type AddResponse,
  type Compare,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';

/**
 * The state on which a transaction is evaluated. An asynchronous read yields an `Ask` and resumes with the `Found`
 * result. All other reads run without yielding, so a typical command allocates no promise.
 */
export interface TxnSource<Ask, Found> {
  /** The revision that a read sees at this point of the transaction. */
  readonly readRevision: number;
  /** Reads the keys that a compare applies to, or only enough of them to decide it. */
  compared(c: Compare): Generator<Ask, readonly KeyValue[], Found>;
  range(r: RangeRequest): Generator<Ask, RangeResponse, Found>;
  put(r: PutRequest): PutResponse;
  add(r: AddRequest): AddResponse;
  delete(r: DeleteRangeRequest): Generator<Ask, DeleteRangeResponse, Found>;
}

/** Runs an evaluation from `step` to its end. */
export async function finish<Ask, Found, T>(
  evaluation: Generator<Ask, T, Found>,
  step: IteratorResult<Ask, T>,
  read: (ask: Ask) => Promise<Found>,
): Promise<T> {
  let next = step;
  while (next.done !== true) next = evaluation.next(await read(next.value));
  return next.value;
}

/** Whether each transaction, nested ones included, takes its success branch. In depth-first order. */
type Path = boolean[];

export function* evaluateTxn<Ask, Found>(
  source: TxnSource<Ask, Found>,
  r: TxnRequest,
): Generator<Ask, TxnResponse, Found> {
  // All compares, including nested ones, see the state before any operation runs.
  const path: Path = [];
  yield* chooseBranches(source, r, path);
  return yield* run(source, r, path);
}

function* chooseBranches<Ask, Found>(
  source: TxnSource<Ask, Found>,
  r: TxnRequest,
  path: Path,
): Generator<Ask, void, Found> {
  let holds = true;
  for (const compare of r.compare) {
    holds = compareHolds(compare, yield* source.compared(compare));
    if (!holds) break;
  }
  path.push(holds);
  for (const op of holds ? r.success : r.failure) {
    if (op.requestTxn !== undefined) yield* chooseBranches(source, op.requestTxn, path);
  }
}

function* run<Ask, Found>(
  source: TxnSource<Ask, Found>,
  r: TxnRequest,
  path: Path,
): Generator<Ask, TxnResponse, Found> {
  const succeeded = path.shift() as boolean;
  const responses: ResponseOp[] = [];
  for (const op of succeeded ? r.success : r.failure) responses.push(yield* runOp(source, op, path));
  return { header: undefined, succeeded, responses };
}

const NO_RESPONSE: ResponseOp = {
  responseRange: undefined,
  responsePut: undefined,
  responseDeleteRange: undefined,
  responseTxn: undefined,
  responseAdd: undefined,
};

const revisionOnly = (revision: number): ResponseHeader => ({ clusterId: 0n, memberId: 0n, revision, raftTerm: 0 });

function* runOp<Ask, Found>(
  source: TxnSource<Ask, Found>,
  op: RequestOp,
  path: Path,
): Generator<Ask, ResponseOp, Found> {
  if (op.requestRange !== undefined) {
    const responseRange = yield* source.range(op.requestRange);
    responseRange.header = revisionOnly(source.readRevision);
    return { ...NO_RESPONSE, responseRange };
  }
  if (op.requestPut !== undefined) {
    const responsePut = source.put(op.requestPut);
    responsePut.header = revisionOnly(source.readRevision);
    return { ...NO_RESPONSE, responsePut };
  }
  if (op.requestDeleteRange !== undefined) {
    const responseDeleteRange = yield* source.delete(op.requestDeleteRange);
    responseDeleteRange.header = revisionOnly(source.readRevision);
    return { ...NO_RESPONSE, responseDeleteRange };
  }
  if (op.requestTxn !== undefined) {
    const responseTxn = yield* run(source, op.requestTxn, path);
    // As in etcd, a nested transaction's header has revision 0. Only its operations report revisions.
    responseTxn.header = revisionOnly(0);
    return { ...NO_RESPONSE, responseTxn };
  }
  if (op.requestAdd !== undefined) {
    const responseAdd = source.add(op.requestAdd);
    responseAdd.header = revisionOnly(source.readRevision);
    return { ...NO_RESPONSE, responseAdd };
  }
  throw errors.keyNotFound();
}

/** If no key exists, a VALUE compare always fails (even NOT_EQUAL), and other targets compare as 0. */
const compareHolds = (c: Compare, kvs: readonly KeyValue[]): boolean =>
  kvs.length > 0 ? kvs.every((kv) => compareOne(c, kv)) : c.target !== CompareTarget.VALUE && compareOne(c, undefined);

/**
 * Reduces the range of a compare to the keys that decide it: the first one, and the first one that fails. Returns whether
 * later keys still matter.
 */
export function keepIfDeciding(c: Compare, kv: KeyValue, kept: KeyValue[]): boolean {
  const holds = compareOne(c, kv);
  if (!holds || kept.length === 0) kept.push(kv);
  return holds;
}

/** Whether one key satisfies `c`. `kv` is undefined for a missing key, which is not allowed for a VALUE compare. */
function compareOne(c: Compare, kv: KeyValue | undefined): boolean {
  // As in etcd, a compare with an unknown operator is always true.
  if (c.result < CompareResult.EQUAL || c.result > CompareResult.NOT_EQUAL) return true;
  switch (order(c, kv)) {
    case 0:
      return c.result === CompareResult.EQUAL;
    case 1:
      return c.result === CompareResult.GREATER || c.result === CompareResult.NOT_EQUAL;
    default:
      return c.result === CompareResult.LESS || c.result === CompareResult.NOT_EQUAL;
  }
}

function order(c: Compare, kv: KeyValue | undefined): number {
  switch (c.target) {
    case CompareTarget.VALUE:
      return kv === undefined ? 1 : Buffer.compare(kv.value, c.value ?? Buffer.alloc(0));
    case CompareTarget.CREATE:
      return Math.sign((kv?.createRevision ?? 0) - (c.createRevision ?? 0));
    case CompareTarget.MOD:
      return Math.sign((kv?.modRevision ?? 0) - (c.modRevision ?? 0));
    case CompareTarget.VERSION:
      return Math.sign((kv?.version ?? 0) - (c.version ?? 0));
    case CompareTarget.LEASE: {
      const a = kv?.lease ?? 0n;
      const b = c.lease ?? 0n;
      return a === b ? 0 : a > b ? 1 : -1;
    }
    default:
      return 0;
  }
}
