// Builds transactions. If all comparisons hold, one list of operations runs atomically; otherwise the other list does.

import {
  Compare,
  type CompareInit,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequestInit,
  KVService,
  type PutRequestInit,
  type RangeRequestInit,
  RequestOp,
  type RequestOpInit,
  SpaceReserve,
  TxnRequest,
  type TxnRequestInit,
  type TxnResponse,
} from '../../../proto/gen/rpc.js';
import { INT64_MAX, INT64_MIN } from '../../../proto/integers.js';
import {
  check,
  checkMessage,
  checkOptions,
  type Fields,
  flag,
  id,
  type Kind,
  keyLease,
  oneOf,
  protective,
  record,
  refusal,
  refuseOptions,
  tokenHolder,
  trailingOptions,
  wholeNumber,
} from '../base/arguments.js';
import { type Bytes, prefixRange, toBytes } from '../base/bytes.js';
import { carriesChosenId, rejectingForChosenId } from '../base/chosen-ids.js';
import type { Connection } from '../connection/connection.js';
import { resolveGuards } from '../connection/guard.js';
import {
  type ReadOptions,
  readOptions,
  stalenessMetadata,
  type WriteOptions,
  writeOptions,
} from '../connection/options.js';
import { onlyReads } from '../connection/requests.js';
import { checkConditions } from './conditions.js';
import { ALL_KEYS, deletedPrefix, deletedRange } from './deleted-ranges.js';
import { hideUnknownLeasesOfTxn } from './keys-only.js';
import { type RangeSelection, rangeRequest, rangeSelection } from './range-options.js';

export type Operator = '=' | '!=' | '<' | '>';

const RESULTS: Record<Operator, CompareResult> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '<': CompareResult.LESS,
  '>': CompareResult.GREATER,
};

const operators = oneOf(...Object.keys(RESULTS));

function resultOf(operator: Operator): CompareResult {
  check('operator', operator, operators);
  return RESULTS[operator];
}

function checked<T>(name: string, value: T, kind: Kind): T {
  check(name, value, kind);
  return value;
}

/** Comparisons for `Txn.if`. A missing key has version 0 and revisions 0, and fails every comparison of its value. */
export const when = {
  value: (key: Bytes, operator: Operator, value: Bytes): CompareInit => ({
    key: toBytes(key),
    target: CompareTarget.VALUE,
    result: resultOf(operator),
    value: toBytes(value, 'value'),
  }),
  version: (key: Bytes, operator: Operator, version: number): CompareInit => ({
    key: toBytes(key),
    target: CompareTarget.VERSION,
    result: resultOf(operator),
    version: checked('version', version, wholeNumber),
  }),
  createRevision: (key: Bytes, operator: Operator, createRevision: number): CompareInit => ({
    key: toBytes(key),
    target: CompareTarget.CREATE,
    result: resultOf(operator),
    createRevision: checked('createRevision', createRevision, wholeNumber),
  }),
  modRevision: (key: Bytes, operator: Operator, modRevision: number): CompareInit => ({
    key: toBytes(key),
    target: CompareTarget.MOD,
    result: resultOf(operator),
    modRevision: checked('modRevision', modRevision, wholeNumber),
  }),
  lease: (key: Bytes, operator: Operator, lease: bigint): CompareInit => ({
    key: toBytes(key),
    target: CompareTarget.LEASE,
    result: resultOf(operator),
    lease: checked('lease', lease, id),
  }),
  /** True while `holder` holds its lock or leadership, that is, while `token` is the create revision of `key`. */
  held: (holder: { readonly key: Bytes; readonly token: number }): CompareInit =>
    when.createRevision(checked('holder', holder, tokenHolder).key, '=', holder.token),
  /** Extends a comparison to the range [key, end): it must hold for every key in it. */
  all: (compare: CompareInit, end: Bytes): CompareInit => {
    checkMessage('compare', compare, Compare);
    const rangeEnd = toBytes(end, 'end');
    if (rangeEnd.length === 0) throw refusal('end', end, { takes: 'the end of a range, such as prefixEnd(prefix)' });
    return { ...compare, rangeEnd };
  },
  exists: (key: Bytes): CompareInit => when.version(key, '>', 0),
  missing: (key: Bytes): CompareInit => when.version(key, '=', 0),
};

refuseOptions(when, Object.keys(when) as (keyof typeof when)[]);

export interface PutOpOptions {
  readonly lease?: bigint;
  readonly keepLease?: boolean;
  readonly keepValue?: boolean;
  readonly prevKv?: boolean;
}

export const keepLease: Kind = protective(flag, 'the key loses its lease and never expires');

const putOptions: Fields<PutOpOptions> = {
  lease: keyLease,
  keepLease,
  keepValue: flag,
  prevKv: flag,
};

export interface DeleteOpOptions {
  readonly prevKv?: boolean;
}

/** Inclusive bounds for the result of an add. */
export interface SumBounds {
  readonly min?: number | bigint;
  readonly max?: number | bigint;
}

const integer: Kind = {
  takes: 'a whole number, or a bigint of 64 bits with a sign',
  accepts: (value) =>
    typeof value === 'bigint' ? value >= INT64_MIN && value <= INT64_MAX : Number.isSafeInteger(value),
};

export const sumBounds: Fields<SumBounds> = {
  min: protective(integer, 'the sum has no lower bound'),
  max: protective(integer, 'the sum has no upper bound'),
};

function rangeOp(range: RangeRequestInit, options: RangeSelection): RequestOpInit {
  checkOptions(options, rangeSelection);
  // Options that are not set are left out, so that the operation is easy to read and to compare.
  const fields = Object.entries(rangeRequest(range, options)).filter(([, value]) => value !== undefined);
  return { requestRange: Object.fromEntries(fields) };
}

function deleteOp(range: DeleteRangeRequestInit, options: DeleteOpOptions): RequestOpInit {
  checkOptions(options, { prevKv: flag });
  return { requestDeleteRange: options.prevKv === undefined ? range : { ...range, prevKv: options.prevKv } };
}

function getOp(key: Bytes, ...rest: unknown[]): RequestOpInit {
  const range = { key: toBytes(key) };
  return rest.length === 0 ? { requestRange: range } : rangeOp(range, trailingOptions(rest, rangeSelection));
}

/**
 * Operations for `Txn.do` and `Txn.else`. They take the options of the `Kv` methods of the same names, except `ttlSeconds` and
 * those that concern the whole request, which belong to `Txn.commit`.
 */
export const op = {
  // The second signature lets `keys.map(op.get)` compile.
  get: getOp as { (key: Bytes, options?: RangeSelection): RequestOpInit; (key: Bytes): RequestOpInit },
  range: (key: Bytes, rangeEnd: Bytes, options: RangeSelection = {}): RequestOpInit =>
    rangeOp({ key: toBytes(key), rangeEnd: toBytes(rangeEnd, 'rangeEnd') }, options),
  prefix: (prefix: Bytes, options: RangeSelection = {}): RequestOpInit => rangeOp(prefixRange(prefix), options),
  put: (key: Bytes, value: Bytes, options: PutOpOptions = {}): RequestOpInit => {
    checkOptions(options, putOptions);
    const { lease, keepLease, keepValue, prevKv } = options;
    const put: PutRequestInit = { key: toBytes(key), value: undefined, lease, prevKv };
    if (keepValue === true) put.ignoreValue = true;
    // The caller may reuse its buffer before the commit.
    else put.value = typeof value === 'string' ? toBytes(value, 'value') : Buffer.from(toBytes(value, 'value'));
    if (keepLease === true) put.ignoreLease = true;
    return { requestPut: put };
  },
  /** Adds to the integer in `key`; the response has `responseAdd.sum`. If the add fails, the whole transaction does. */
  add: (key: Bytes, delta: number | bigint, options: SumBounds = {}): RequestOpInit => {
    check('delta', delta, integer);
    checkOptions(options, sumBounds);
    const [sumMin, sumMax] = [options.min, options.max].map((bound) => (bound === undefined ? bound : BigInt(bound)));
    return { requestAdd: { key: toBytes(key), delta: BigInt(delta), sumMin, sumMax } };
  },
  /** Deletes one key, or the range [key, rangeEnd). For one key, the options may take the place of `rangeEnd`. */
  delete: (key: Bytes, rangeEnd?: Bytes | DeleteOpOptions, options?: DeleteOpOptions): RequestOpInit => {
    const isOptions = options === undefined && record.accepts(rangeEnd);
    const isOneKey = isOptions || rangeEnd === undefined;
    const range = isOneKey
      ? { key: toBytes(key), rangeEnd: undefined }
      : deletedRange(key, rangeEnd as Bytes, 'rangeEnd');
    const given = isOptions ? (rangeEnd as DeleteOpOptions) : options;
    return deleteOp(range, given === undefined ? {} : given);
  },
  /** Throws TypeError for an empty prefix. */
  deletePrefix: (prefix: Bytes, options: DeleteOpOptions = {}): RequestOpInit =>
    deleteOp(deletedPrefix(prefix), options),
  /** Deletes every key of the transaction's namespace, or else of the cluster. */
  deleteAll: (options: DeleteOpOptions = {}): RequestOpInit => deleteOp({ ...ALL_KEYS }, options),
  /** Nests a transaction. Throws TypeError if it has the property `compare` without a comparison. */
  txn: (request: TxnRequestInit): RequestOpInit => {
    checkMessage('request', request, TxnRequest);
    checkConditions('request', request);
    return { requestTxn: request };
  },
};

refuseOptions(op, ['txn']);

export class Txn {
  readonly #connection: Connection;
  #compare: CompareInit[] = [];
  #success: RequestOpInit[] = [];
  #failure: RequestOpInit[] = [];
  #reserve: SpaceReserve = SpaceReserve.NO_RESERVE;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Adds comparisons, all of which must hold. Throws TypeError if there are none. */
  if(...compare: CompareInit[]): this {
    if (compare.length === 0)
      throw new TypeError(
        'if() has no comparison: give at least one, or skip the call if the operations should always run',
      );
    for (const [i, one] of compare.entries()) checkMessage(`comparison ${i + 1}`, one, Compare);
    this.#compare.push(...compare);
    return this;
  }

  /** Adds operations that run if all comparisons hold. It is not named `then`, which `await` would call. */
  do(...ops: RequestOpInit[]): this {
    checkOperations(ops);
    this.#success.push(...ops);
    return this;
  }

  else(...ops: RequestOpInit[]): this {
    checkOperations(ops);
    this.#failure.push(...ops);
    return this;
  }

  /** Lets the transaction exceed a quota, because it belongs to work that frees space. @internal */
  static setReserve(txn: Txn, reserve: SpaceReserve): Txn {
    txn.#reserve = reserve;
    return txn;
  }

  /** The transaction as a request, which `op.txn` can nest in another transaction. */
  get request(): TxnRequestInit {
    const request: TxnRequestInit = { success: [...this.#success], failure: [...this.#failure] };
    if (this.#compare.length > 0) request.compare = [...this.#compare];
    return this.#reserve === SpaceReserve.NO_RESERVE ? request : { ...request, reserve: this.#reserve };
  }

  /**
   * Sends the transaction. A read-only one may use `maxStalenessMs`, and needs no idempotency key because it is always
   * safe to retry. One that writes is always linearizable, and is retried only if the server can deduplicate it.
   */
  async commit(options: ReadOptions & WriteOptions = {}): Promise<TxnResponse> {
    checkOptions(options, { ...readOptions, ...writeOptions });
    const { request } = this;
    const kind = onlyReads(request) ? 'read' : 'once';
    const metadata = stalenessMetadata(options);
    const committing = this.#connection.unary(KVService.txn, resolveGuards(request), kind, { ...options, metadata });
    const hasChosenId = kind === 'once' && (options.idempotencyKey !== undefined || containsChosenId(request));
    const response = await (hasChosenId ? rejectingForChosenId(committing) : committing);
    hideUnknownLeasesOfTxn(request, response);
    return response;
  }
}

const NOT_COMMITTED =
  'a transaction is awaited or returned as a promise, but only commit() sends it: call commit(), or return it in an object';

// `await` reads this property at once and calls it later, so only the getter has the caller's stack.
Object.defineProperty(Txn.prototype, 'then', {
  get(): PromiseLike<never>['then'] {
    const error = new TypeError(NOT_COMMITTED);
    return (onFulfilled, onRejected) => Promise.reject(error).then(onFulfilled, onRejected);
  },
});

function containsChosenId({ success = [], failure = [] }: TxnRequestInit): boolean {
  const hasOne = (one: RequestOpInit): boolean =>
    carriesChosenId(one) || (one.requestTxn !== undefined && containsChosenId(one.requestTxn));
  return success.some(hasOne) || failure.some(hasOne);
}

function checkOperations(ops: readonly RequestOpInit[]): void {
  for (const [i, one] of ops.entries()) checkMessage(`operation ${i + 1}`, one, RequestOp);
}
