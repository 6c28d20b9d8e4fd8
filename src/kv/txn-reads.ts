// Limits how much a transaction reads, since it can name the same range many times. Applying it blocks the replica
// until all ranges are read, and with an idempotency key every replica stores the response. A logged entry must always
// be applied, so the check happens before the proposal.

import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeRequest, type TxnRequest } from '../../proto/gen/rpc.js';
import { toName } from '../bytes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { type Span, spansOf } from '../mvcc/eval/request-checks.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import type { MemoryHold } from '../rpc/memory-budget.js';
import type { ReadSnapshot } from '../txn/read-snapshots.js';

/**
 * Thresholds for skipping the slow measurement of what a write transaction reads. More than UNMEASURED_KEYS_MAX reads
 * are always measured. Otherwise measuring is skipped if the ranges cannot exceed the size limit even when each covers
 * all stored data, or if there are at most UNMEASURED_RANGES_MAX ranges and the request has no idempotency key.
 */
const UNMEASURED_RANGES_MAX = 8;
const UNMEASURED_KEYS_MAX = 400;
/** The fixed cost charged for each read, even an empty one. */
const READ_BYTES = 1_024;

/** Memory overhead of the objects for one key-value. */
const KV_BYTES = 300;

export const bytesOf = ({ kvs }: { readonly kvs: readonly KeyValue[] }): number =>
  kvs.reduce((sum, { key, value }) => sum + key.length + value.length, READ_BYTES);

/** All ranges that a transaction may read: those of its compares and of both branches. */
export const rangesOf = ({ compare, success, failure }: TxnRequest): RangeRequest[] => [
  ...compare.map(({ key, rangeEnd }) => ({ ...RangeRequest.empty(), key, rangeEnd })),
  ...[...success, ...failure].flatMap(({ requestRange, requestTxn }) =>
    requestTxn ? rangesOf(requestTxn) : (requestRange ?? []),
  ),
];

/** Total size of this member's partition replicas. */
const storedBytes = ({ groups }: Pick<Router, 'groups'>): number =>
  groups.reduce((sum, { isHere, store }) => sum + (isHere ? store.sizeBytes : 0), 0);

/**
 * Limits how much a write transaction reads: to the size of this member's data (capped at `txnReadBytesMax` if
 * `isKept`), but at least `txnResponseBytesMax`. Returns undefined if no measurement is needed; otherwise a promise
 * that rejects with readsTooMuch above the limit. `isKept`: the response will be stored as an idempotency record.
 */
export function checkReads(router: Router, request: TxnRequest, isKept: boolean): Promise<void> | undefined {
  const reads = spansOf(request).filter(({ isPut }) => !isPut);
  const ranges = reads.filter(({ rangeEnd }) => !isSingle(rangeEnd)).length;
  if (ranges === 0 && reads.length <= UNMEASURED_KEYS_MAX) return undefined;
  const stored = storedBytes(router);
  const bytesMax = Math.max(limits.txnResponseBytesMax, isKept ? Math.min(stored, limits.txnReadBytesMax) : stored);
  const isShort = ranges * stored <= bytesMax || (ranges <= UNMEASURED_RANGES_MAX && !isKept);
  return isShort && reads.length <= UNMEASURED_KEYS_MAX ? undefined : measure(router, reads, bytesMax);
}

async function measure({ routes }: Router, reads: readonly Span[], bytesMax: number): Promise<void> {
  const known = new Map<string, number>();
  let bytes = 0;
  for (const { key, rangeEnd, revision, isPlainDeletion } of reads) {
    const name = [toName(key), toName(rangeEnd), revision].join('\uffff');
    // A large range is deleted in slices and only once, however often it is named. Measuring would load all of it.
    let size = isPlainDeletion && !isSingle(rangeEnd) ? READ_BYTES : known.get(name);
    if (size === undefined) {
      const range = { ...RangeRequest.empty(), key, rangeEnd, revision };
      const found = await Promise.all(routes.forRange(key, rangeEnd, revision).map((group) => lengthIn(group, range)));
      size = found.reduce((sum, one) => sum + one, 0);
      known.set(name, size);
    }
    bytes += size;
    if (bytes > bytesMax) throw errors.readsTooMuch();
  }
}

/** Returns the size of a range in one partition. Read errors are ignored; the transaction itself reports them. */
async function lengthIn({ isHere, store, reader }: GroupHandle, range: RangeRequest): Promise<number> {
  try {
    if (!isHere) return bytesOf((await reader.range(range)).response);
    // Add up a long range while it is read, because it may not fit in memory.
    let bytes = 0;
    const take: TakeKeys = (kvs) => {
      bytes += bytesOf({ kvs }) - READ_BYTES;
      return undefined;
    };
    const rest = store.rangeFast(range) ?? (await store.range(range, take));
    return bytes + bytesOf(rest);
  } catch {
    return READ_BYTES;
  }
}

/**
 * Wraps the snapshot of a read-only transaction so that it throws readsTooMuch if the response grows too large.
 * `memory` is charged for the data and for its encoding.
 */
export function bounded(router: Router, snapshot: ReadSnapshot, memory?: MemoryHold): ReadSnapshot {
  let left = Math.max(limits.txnReadBytesMax, storedBytes(router));
  return {
    revision: snapshot.revision,
    async range(request) {
      const found = await snapshot.range(request);
      const bytes = bytesOf(found);
      left -= bytes;
      if (left < 0) throw errors.readsTooMuch();
      await memory?.grow(2 * bytes + KV_BYTES * found.kvs.length);
      return found;
    },
  };
}
