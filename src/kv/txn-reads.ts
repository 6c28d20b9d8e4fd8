// Refuses a write whose response would not fit in the memory budget. Its reads are served after it has taken effect, when
// it is too late to refuse it.

import { RangeRequest, type RequestOp, type TxnRequest } from '../../proto/gen/rpc.js';
import { toName } from '../bytes.js';
import { errors, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { fetchesAll, inKeyOrder, isInKeyOrder } from '../mvcc/eval/range-response.js';
import { previousKeysOf } from '../mvcc/eval/response-reads.js';
import { isSingle } from '../mvcc/format/key-range.js';
import { pulled } from '../mvcc/read/range-streams.js';
import type { Router } from '../placement/routing/router-types.js';
import type { CallContext } from '../rpc/handlers.js';
import { bytesOf } from './range-encoder.js';

/** The encoding of a typical key-value, besides its key and value. */
const KV_OVERHEAD_BYTES = 24;
/** The memory that sorting takes for a key-value, besides a second copy of it. */
const SORT_OVERHEAD_BYTES = 64;

export interface ResponseLimit {
  readonly bytesMax: number;
  /** The largest key-value that a request can have written. */
  readonly kvBytesMax: number;
  refusal(): RpcError;
}

/** The size of the largest response that any choice of branches gives. */
function largest({ success, failure }: TxnRequest, sizeOf: (range: RangeRequest) => number): number {
  const ofOp = ({ requestRange, requestDeleteRange, requestTxn }: RequestOp): number => {
    if (requestRange !== undefined) return requestRange.countOnly ? 0 : sizeOf(requestRange);
    if (requestDeleteRange?.prevKv) return sizeOf(previousKeysOf(requestDeleteRange));
    return requestTxn === undefined ? 0 : largest(requestTxn, sizeOf);
  };
  const ofBranch = (ops: readonly RequestOp[]): number => ops.reduce((sum, op) => sum + ofOp(op), 0);
  return Math.max(ofBranch(success), ofBranch(failure));
}

/** The memory for a range, given the number and the total size of the versions that are held for it. */
const memoryOf = (range: RangeRequest, keys: number, bytes: number): number =>
  isInKeyOrder(range)
    ? bytes + keys * KV_OVERHEAD_BYTES
    : 2 * (bytes + keys * KV_OVERHEAD_BYTES) + keys * SORT_OVERHEAD_BYTES;

/** An upper bound for the keys that a range returns. It needs no read. */
function keysIn({ store }: GroupHandle, { key, rangeEnd, revision, limit }: RangeRequest): number {
  if (isSingle(rangeEnd)) return 1;
  const stored =
    revision > 0
      ? store.sizeBytes / KV_OVERHEAD_BYTES
      : (store.rangeFast({ ...RangeRequest.empty(), key, rangeEnd, countOnly: true })?.count ?? store.keyCount);
  return limit > 0 ? Math.min(limit, stored) : stored;
}

function boundIn(group: GroupHandle, range: RangeRequest, kvBytesMax: number): number {
  const keys = keysIn(group, range);
  const stored = range.revision > 0 ? group.store.sizeBytes : group.store.sizeInUseBytes;
  return memoryOf(range, keys, Math.min(stored, keys * kvBytesMax));
}

/** A distinct range of a transaction, and what is known of its size. */
interface Read {
  readonly range: RangeRequest;
  readonly groups: readonly GroupHandle[];
  readonly keysMax: number;
  least: number;
  most: number;
}

/** Reads a range until it is known to exceed `bytesMax`. Errors are ignored; the transaction itself reports them. */
async function sizeIn({ store }: GroupHandle, range: RangeRequest, bytesMax: number): Promise<number> {
  const request = isInKeyOrder(range) ? range : inKeyOrder(range);
  // Which keys a sort will keep is unknown, so those are assumed to have the average size.
  const keptMax = range.limit > 0 && fetchesAll(range) ? range.limit : Number.POSITIVE_INFINITY;
  let [keys, bytes, size] = [0, 0, 0];
  try {
    for await (const kvs of pulled((take) => store.range(request, take, true))) {
      keys += kvs.length;
      bytes += bytesOf({ kvs });
      size = memoryOf(range, keys, bytes) * Math.min(1, keptMax / keys);
      if (size > bytesMax) break;
    }
    return size;
  } catch {
    return 0;
  }
}

/**
 * Returns undefined if the response cannot exceed the limit. Otherwise measures its reads, and rejects if it does. Only
 * local replicas are considered.
 */
export function checkResponseSize(
  { routes }: Pick<Router, 'routes'>,
  request: TxnRequest,
  { bytesMax, kvBytesMax, refusal }: ResponseLimit,
  context: Pick<CallContext, 'onCancel'>,
): Promise<void> | undefined {
  const groupsOf = ({ key, rangeEnd, revision }: RangeRequest): GroupHandle[] =>
    routes.forRange(key, rangeEnd, revision).filter(({ isHere }) => isHere);
  const boundOf = (range: RangeRequest): number =>
    groupsOf(range).reduce((sum, group) => sum + boundIn(group, range, kvBytesMax), 0);
  if (largest(request, boundOf) <= bytesMax) return undefined;

  const nameOf = (range: RangeRequest): string => toName(RangeRequest.encode(range));
  const reads = new Map<string, Read>();
  largest(request, (range) => {
    const groups = groupsOf(range);
    const keysMax = groups.reduce((sum, group) => sum + keysIn(group, range), 0);
    reads.set(nameOf(range), { range, groups, keysMax, least: 0, most: boundOf(range) });
    return 0;
  });
  const total = (bound: 'least' | 'most'): number =>
    largest(request, (range) => (reads.get(nameOf(range)) as Read)[bound]);
  let isCancelled = false;
  context.onCancel(() => {
    isCancelled = true;
  });
  const measure = async (): Promise<void> => {
    let uncheckedBytes = Number.POSITIVE_INFINITY;
    // The bounds of short ranges are the loosest, so measuring them first often saves the long scans.
    for (const read of [...reads.values()].sort((a, b) => a.keysMax - b.keysMax)) {
      // A total walks the whole request, so it is computed again only after a comparable amount has been read.
      if (read.keysMax > limits.rangeBatchKeys && uncheckedBytes >= KV_OVERHEAD_BYTES * reads.size) {
        if (total('most') <= bytesMax || total('least') > bytesMax) break;
        uncheckedBytes = 0;
      }
      for (const group of read.groups) read.least += await sizeIn(group, read.range, bytesMax);
      read.most = read.least;
      uncheckedBytes += read.least;
      if (isCancelled) throw errors.contextCanceled();
    }
    if (total('least') > bytesMax) throw refusal();
  };
  return measure();
}
