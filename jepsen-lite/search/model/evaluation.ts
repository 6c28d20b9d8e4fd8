// The model of a valid KV request: its response and its changes, given the state before it. It shares no logic with src/.

import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import {
  type AddRequest,
  type Compare,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequest,
  PutRequest,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../../src/bytes.js';
import { type Change, contains, type History, type Span, spanOf } from './history.js';
import type { Refusal } from './target.js';

type Field = 'key' | 'value' | 'version' | 'createRevision' | 'modRevision' | 'lease';

export const COMPARED_FIELDS = {
  [CompareTarget.VERSION]: 'version',
  [CompareTarget.CREATE]: 'createRevision',
  [CompareTarget.MOD]: 'modRevision',
  [CompareTarget.VALUE]: 'value',
  [CompareTarget.LEASE]: 'lease',
} as const;

const SORTED_FIELDS: Record<SortTarget, Field> = {
  [SortTarget.KEY]: 'key',
  [SortTarget.VERSION]: 'version',
  [SortTarget.CREATE]: 'createRevision',
  [SortTarget.MOD]: 'modRevision',
  [SortTarget.VALUE]: 'value',
};

const ACCEPTED_ORDERS: Record<CompareResult, readonly number[]> = {
  [CompareResult.EQUAL]: [0],
  [CompareResult.GREATER]: [1],
  [CompareResult.LESS]: [-1],
  [CompareResult.NOT_EQUAL]: [-1, 1],
};

const MISSING = KeyValue.empty();

const order = (a: KeyValue[Field], b: KeyValue[Field]): number =>
  typeof a === 'object'
    ? Buffer.compare(a, b as Uint8Array)
    : Math.sign(Number(BigInt(a) - BigInt(b as number | bigint)));

const isWithin = (value: number, min: number, max: number): boolean => value >= min && (max === 0 || value <= max);

const isInt64 = (value: bigint): boolean => BigInt.asIntN(64, value) === value;

function rangeResponse(r: RangeRequest, all: readonly KeyValue[]): object {
  if (r.countOnly) return { kvs: [], more: false, count: all.length };
  const limit = r.limit > 0 ? r.limit : all.length;
  const hasFilter = r.minModRevision || r.maxModRevision || r.minCreateRevision || r.maxCreateRevision;
  // Without a sort order or a filter, etcd fetches one key more than the limit and sorts only those.
  const fetched = r.sortOrder === SortOrder.NONE && !hasFilter ? all.slice(0, limit + 1) : all;
  const passed = fetched.filter(
    (kv) =>
      isWithin(kv.modRevision, r.minModRevision, r.maxModRevision) &&
      isWithin(kv.createRevision, r.minCreateRevision, r.maxCreateRevision),
  );
  const [field, sign] = [SORTED_FIELDS[r.sortTarget], r.sortOrder === SortOrder.DESCEND ? -1 : 1];
  if (field !== 'key' || sign < 0) passed.sort((a, b) => sign * order(a[field], b[field]));
  const kvs = passed.slice(0, limit).map((kv) => (r.keysOnly ? { ...kv, value: EMPTY } : kv));
  return { kvs, more: passed.length > limit, count: all.length };
}

export class Evaluation {
  /** The expected fields of the ResponseOp. */
  readonly response: object;
  /** In order, at revision `base + 1`. */
  readonly changes: Change[] = [];
  /** If there are any, the request must fail. */
  readonly refusals: Refusal[] = [];
  /** The leases that must exist for the request to succeed. */
  readonly leases = new Set<bigint>();
  /** The oldest revision that the request names, which must not be compacted. */
  oldestRead = Number.POSITIVE_INFINITY;
  /** The last change of each key. */
  readonly #latest = new Map<string, Change>();
  readonly #history: History;
  readonly #base: number;
  readonly #hasHeaders: boolean;

  /** With `hasHeaders`, the response includes the revision of each operation, which assumes consecutive revisions. */
  constructor(history: History, base: number, op: RequestOp, hasHeaders = false) {
    this.#history = history;
    this.#base = base;
    this.#hasHeaders = hasHeaders;
    this.response = this.#run(op);
  }

  get #revision(): number {
    return this.#base + Math.sign(this.changes.length);
  }

  #run(op: RequestOp): object {
    if (op.requestRange) return { responseRange: this.#withHeader(this.#range(op.requestRange)) };
    if (op.requestPut) return { responsePut: this.#withHeader(this.#put(op.requestPut)) };
    if (op.requestDeleteRange) return { responseDeleteRange: this.#withHeader(this.#delete(op.requestDeleteRange)) };
    if (op.requestAdd) return { responseAdd: this.#withHeader(this.#add(op.requestAdd)) };
    const { compare, success, failure } = op.requestTxn as TxnRequest;
    const succeeded = compare.every((one) => this.#holds(one));
    return { responseTxn: { succeeded, responses: (succeeded ? success : failure).map((one) => this.#run(one)) } };
  }

  #withHeader(response: { header?: object }): object {
    if (this.#hasHeaders) response.header = { revision: this.#revision };
    return response;
  }

  /** Even a nested compare sees the state before the request. */
  #holds(compare: Compare): boolean {
    const field = COMPARED_FIELDS[compare.target];
    const holds = (kv: KeyValue): boolean =>
      ACCEPTED_ORDERS[compare.result].includes(order(kv[field], compare[field] ?? MISSING[field]));
    const kvs = this.#history.range(spanOf(compare), this.#base);
    return kvs.length > 0 ? kvs.every(holds) : field !== 'value' && holds(MISSING);
  }

  /** The keys of a span after the operations so far. */
  #current(span: Span): KeyValue[] {
    const before = this.#history.range(span, this.#base);
    const changes = [...this.#latest.values()].filter(({ name }) => contains(span, name));
    if (changes.length === 0) return before;
    const puts = changes.filter(({ type }) => type === EventType.PUT).map(({ kv }) => kv);
    return [...before.filter(({ key }) => !this.#latest.has(toName(key))), ...puts].sort((a, b) => order(a.key, b.key));
  }

  #get(name: string): KeyValue | undefined {
    const change = this.#latest.get(name);
    if (change === undefined) return this.#history.get(name, this.#base);
    return change.type === EventType.PUT ? change.kv : undefined;
  }

  #change(change: Change): void {
    this.changes.push(change);
    this.#latest.set(change.name, change);
  }

  #range(r: RangeRequest): object {
    if (r.revision > this.#revision) this.refusals.push('futureRevision');
    if (r.revision > 0) this.oldestRead = Math.min(this.oldestRead, r.revision);
    const isPast = r.revision > 0 && r.revision <= this.#base;
    return rangeResponse(r, isPast ? this.#history.range(spanOf(r), r.revision) : this.#current(spanOf(r)));
  }

  #put(r: PutRequest): object {
    const name = toName(r.key);
    const prevKv = this.#get(name);
    if (prevKv === undefined && (r.ignoreValue || r.ignoreLease)) this.refusals.push('keyNotFound');
    const old = prevKv ?? MISSING;
    const kv = {
      key: r.key,
      createRevision: old.createRevision || this.#base + 1,
      modRevision: this.#base + 1,
      version: old.version + 1,
      value: r.ignoreValue ? old.value : r.value,
      lease: r.ignoreLease ? old.lease : r.lease,
    };
    if (kv.lease !== 0n) this.leases.add(kv.lease);
    this.#change({ name, type: EventType.PUT, kv, prevKv });
    return { prevKv: r.prevKv ? prevKv : undefined };
  }

  #delete(r: DeleteRangeRequest): object {
    const kvs = this.#current(spanOf(r));
    for (const kv of kvs)
      this.#change({ ...deletionOf(kv, this.#base + 1), prevKv: this.#history.get(toName(kv.key), this.#base) });
    return { deleted: kvs.length, prevKvs: r.prevKv ? kvs : [] };
  }

  #add({ key, delta, sumMin, sumMax }: AddRequest): object {
    const old = this.#get(toName(key));
    const text = old === undefined ? '0' : toName(old.value);
    const integer = /^-?\d+$/.test(text) ? BigInt(text) : 0n;
    const sum = integer + delta;
    if (String(integer) !== text || !isInt64(integer)) this.refusals.push('notAnInteger');
    else if (!isInt64(sum) || sum < (sumMin ?? sum) || sum > (sumMax ?? sum)) this.refusals.push('sumOutOfBounds');
    this.#put({ ...PutRequest.empty(), key, value: Buffer.from(String(sum)), lease: old?.lease ?? 0n });
    return { sum };
  }
}

export const deletionOf = (prevKv: KeyValue, modRevision: number): Change => ({
  name: toName(prevKv.key),
  type: EventType.DELETE,
  kv: { key: prevKv.key, createRevision: 0, modRevision, version: 0, value: EMPTY, lease: 0n },
  prevKv,
});
