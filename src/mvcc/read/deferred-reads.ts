// Serves the reads that a write has deferred (eval/response-reads.ts), from its request, its response and history.
//
// An operation of a transaction at revision R sees a key as it is at R if an earlier operation has changed it, and otherwise as
// it was at R - 1. The exception is a put that a later operation deletes. Its version follows from the request and from R - 1.
// Nothing else is needed, so any member can do this, also for a retry.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  type DeleteRangeRequest,
  PutRequest,
  type PutResponse,
  type RangeRequest,
  RangeResponse,
  RequestOp,
  type ResponseOp,
  TxnRequest,
  type TxnResponse,
} from '../../../proto/gen/rpc.js';
import { encodeInteger } from '../../../proto/integers.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { firstIndex } from '../../collections.js';
import { invariant } from '../../errors.js';
import { ChangedKeys } from '../eval/changed-keys.js';
import { shapeRange } from '../eval/range-response.js';
import { isDeferredRange, lacksPreviousKeys, lacksPreviousValue, previousKeysOf } from '../eval/response-reads.js';
import type { Bounds } from '../eval/scan.js';
import { KvsTag } from '../format/encode-kv.js';
import { type Interval, intervalOf, isSingle, rangeOf, watchSpan } from '../format/key-range.js';
import { type LongDeletion, type LongRange, piecesOfRange } from '../format/long-responses.js';
import { nextVersion, type TakeKeys } from '../state-machine-types.js';
import { LimitedKeys, type RangeSource } from './range-streams.js';

/** Reads a range from `source`, and encodes its key-values, if at all, as fields with `tag`. */
export type ReadRange = (request: RangeRequest, source: RangeSource, tag: number) => Promise<LongRange>;

interface Written extends Interval {
  /** Undefined for a deletion. */
  readonly put?: PutRequest;
  /** The number of writes before it. */
  readonly position: number;
  /** For a put: the position of the deletion that removes it again. */
  deletedAt?: number;
}

/** Keys that are read at one revision, or the key of a put that no revision shows. */
interface Part extends Interval {
  readonly revision: number;
  readonly deletedPut?: Written | undefined;
}

interface Deferred {
  readonly request: RangeRequest;
  /** The old revision that the request names; 0 if it reads the transaction's own state. */
  readonly past: number;
  /** The number of writes before it. */
  readonly position: number;
  readonly tag: number;
  complete(found: LongRange): void;
}

/** A deletion as a transaction with that one operation. */
export const txnOfDeletion = (requestDeleteRange: DeleteRangeRequest): TxnRequest => ({
  ...TxnRequest.empty(),
  success: [{ ...RequestOp.empty(), requestDeleteRange }],
});

/** Whether the request can have deferred reads: all can, except the first read of a single key. */
export function mayDeferReads(request: TxnRequest): boolean {
  const weigh = ({ success, failure }: TxnRequest): number => Math.max(weighOps(success), weighOps(failure));
  const weighOps = (ops: readonly RequestOp[]): number => {
    let weight = 0;
    for (const { requestRange, requestDeleteRange, requestPut, requestTxn } of ops) {
      const read = requestRange ?? (requestDeleteRange?.prevKv ? requestDeleteRange : undefined);
      if (read !== undefined) weight += isSingle(read.rangeEnd) ? 1 : 2;
      else if (requestPut?.prevKv) weight++;
      else if (requestTxn !== undefined) weight += weigh(requestTxn);
    }
    return weight;
  };
  return weigh(request) > 1;
}

const NO_KEYS: Interval = { start: '', end: '' };

function intervalIn({ key, rangeEnd }: Bounds): Interval {
  const span = watchSpan(key, rangeEnd);
  return span === undefined ? NO_KEYS : intervalOf(span);
}

function putOfAdd({ requestAdd }: RequestOp, { responseAdd }: ResponseOp): PutRequest {
  invariant(
    requestAdd !== undefined && responseAdd !== undefined,
    'the response of a transaction does not match its request',
  );
  return { ...PutRequest.empty(), key: requestAdd.key, value: encodeInteger(responseAdd.sum), ignoreLease: true };
}

export class DeferredReads {
  readonly #revision: number;
  /** The operations that changed keys. `serve` sorts them by their first keys. */
  readonly #writes: Written[] = [];
  /** For each of the sorted writes, the highest end among it and those before it. */
  readonly #highestEnds: string[] = [];
  readonly #puts = new ChangedKeys<Written>();
  readonly #reads: Deferred[] = [];

  /** `revision` is that of the response's header. */
  constructor(request: TxnRequest, response: TxnResponse, revision: number) {
    this.#revision = revision;
    this.#find(request, response);
  }

  get isEmpty(): boolean {
    return this.#reads.length === 0;
  }

  #find({ success, failure }: TxnRequest, { succeeded, responses }: TxnResponse): void {
    for (const [i, op] of (succeeded ? success : failure).entries()) {
      const response = responses[i];
      invariant(response !== undefined, 'the response of a transaction lacks an operation');
      const { responseRange, responseDeleteRange, responseTxn } = response;
      if (op.requestRange && responseRange) this.#findInRange(op.requestRange, responseRange);
      else if (op.requestDeleteRange && responseDeleteRange)
        this.#findInDeletion(op.requestDeleteRange, responseDeleteRange);
      else if (op.requestTxn && responseTxn) this.#find(op.requestTxn, responseTxn);
      else {
        const put = op.requestPut ?? putOfAdd(op, response);
        if (response.responsePut !== undefined) this.#findInPut(put.key, response.responsePut);
        const written = { ...intervalOf({ key: toName(put.key), end: undefined }), put, position: this.#writes.length };
        this.#writes.push(written);
        this.#puts.set(written.start, written);
      }
    }
  }

  #findInRange(request: RangeRequest, response: LongRange): void {
    if (!isDeferredRange(response)) return;
    const { header } = response;
    const past = request.revision > 0 && request.revision < (header?.revision ?? 0) ? request.revision : 0;
    const complete = (found: LongRange): void => void Object.assign(response, found, { header });
    this.#reads.push({ request, past, position: this.#writes.length, tag: KvsTag.range, complete });
  }

  #findInPut(key: Uint8Array, response: PutResponse): void {
    if (!lacksPreviousValue(response)) return;
    const complete = (found: LongRange): void => {
      response.prevKv = RangeResponse.decode(Buffer.concat(piecesOfRange(found))).kvs[0];
    };
    const request = previousKeysOf({ key, rangeEnd: EMPTY });
    this.#reads.push({ request, past: 0, position: this.#writes.length, tag: KvsTag.range, complete });
  }

  #findInDeletion(request: DeleteRangeRequest, response: LongDeletion): void {
    const position = this.#writes.length;
    if (lacksPreviousKeys(request, response)) {
      const complete = ({ kvs, encoded }: LongRange): void =>
        void Object.assign(response, { prevKvs: kvs }, encoded && { encoded });
      this.#reads.push({ request: previousKeysOf(request), past: 0, position, tag: KvsTag.deletion, complete });
    }
    if (response.deleted === 0) return;
    this.#writes.push({ ...intervalIn(request), position });
    for (const put of this.#puts.within(request)) put.deletedAt ??= position;
  }

  /** Completes the response in place, once. `history` must serve each request at the revision that it names. */
  async serve(history: RangeSource, read: ReadRange): Promise<void> {
    let highest = '';
    for (const { end } of this.#writes.sort((a, b) => (a.start < b.start ? -1 : 1))) {
      if (end > highest) highest = end;
      this.#highestEnds.push(highest);
    }
    for (const deferred of this.#reads) {
      const source: RangeSource = (request, take) =>
        deferred.past > 0 ? history(request, take) : this.#readParts(history, request, deferred.position, take);
      deferred.complete(await read(deferred.request, source, deferred.tag));
    }
  }

  /** The writes that overlap a range, by their first keys. A transaction may have thousands of reads and of writes. */
  #writesIn({ start, end }: Interval): Written[] {
    const writes = this.#writes;
    const from = firstIndex(0, writes.length, (at) => (this.#highestEnds[at] as string) > start);
    const to = firstIndex(from, writes.length, (at) => (writes[at] as Written).start >= end);
    return writes.slice(from, to).filter((write) => write.end > start);
  }

  async #readParts(history: RangeSource, request: RangeRequest, position: number, take: TakeKeys): Promise<LongRange> {
    const keys = new LimitedKeys(request, take);
    for (const { start, end, revision, deletedPut } of this.#partsOf(intervalIn(request), position)) {
      const bounds = rangeOf({ key: start, end: end === `${start}\0` ? undefined : end });
      const countOnly = request.countOnly || keys.more;
      const part = { ...request, ...bounds, revision, limit: keys.partLimit, countOnly };
      const { kvs, count } =
        deletedPut === undefined
          ? await history(part, keys.take)
          : shapeRange(part, [await this.#versionOf(deletedPut, history)], 1);
      await keys.take(kvs);
      keys.count += count;
    }
    return keys.response;
  }

  async #versionOf({ start, end, put, position }: Written, history: RangeSource): Promise<KeyValue> {
    const { key, value, lease, ignoreValue, ignoreLease } = put as PutRequest;
    let before: KeyValue | undefined;
    const take = (kvs: readonly KeyValue[]): undefined => {
      before ??= kvs[0];
    };
    if (!this.#writesIn({ start, end }).some((write) => write.position < position))
      take((await history({ ...previousKeysOf({ key, rangeEnd: EMPTY }), revision: this.#revision - 1 }, take)).kvs);
    return nextVersion(before, this.#revision, {
      key,
      value: ignoreValue ? (before?.value ?? value) : value,
      lease: ignoreLease ? (before?.lease ?? lease) : lease,
    });
  }

  /**
   * Divides a range by the revision at which its keys are read. Keys that the transaction has deleted are left out instead
   * of being read at its revision, because a mass deletion may not be stored completely yet.
   */
  *#partsOf(range: Interval, position: number): Generator<Part> {
    if (range.start >= range.end) return;
    const writes = this.#writesIn(range);
    const isChangedLater = writes.some((write) => write.position >= position);
    const revision = isChangedLater ? this.#revision - 1 : this.#revision;
    const earlier = writes.filter((write) => write.position < position && (write.deletedAt ?? position) >= position);
    if (!isChangedLater && earlier.every(({ put }) => put !== undefined)) return yield { ...range, revision };
    let from = range.start;
    for (const write of earlier) {
      const { start, end, put, deletedAt } = write;
      if (from < start) yield { start: from, end: start, revision };
      if (put !== undefined)
        yield { start, end, revision: this.#revision, deletedPut: deletedAt === undefined ? undefined : write };
      if (from < end) from = end;
    }
    if (from < range.end) yield { start: from, end: range.end, revision };
  }
}
