// Estimates the cost of a read for the admission queue, without reading any value.

import type { RangeRequest } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import { versionsRead } from '../mvcc/eval/range-response.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { ReadEstimate } from '../rpc/admission-queue.js';
import type { GroupHandle } from './group-handle.js';

/** What bounds the size of a response. */
export interface DataSize {
  readonly storedBytes: number;
  readonly valueBytesMax: number;
}

/** A partition without a local replica has an unknown size, and counts as one value. */
export function dataSizeOf(groups: readonly GroupHandle[], valueBytesMax: number): DataSize {
  let storedBytes = 0;
  for (const { isHere, store } of groups) storedBytes += isHere ? store.sizeBytes : valueBytesMax;
  return { storedBytes, valueBytesMax };
}

interface Span {
  readonly rangeEnd?: Uint8Array | undefined;
  readonly limit?: number;
  readonly countOnly?: boolean;
}

/** The most bytes that a read of the span can return. */
export function rangeBytesMax(
  { storedBytes, valueBytesMax }: DataSize,
  { rangeEnd, limit = 0, countOnly }: Span,
): number {
  if (countOnly === true) return 0;
  const keys = rangeEnd === undefined || isSingle(rangeEnd) ? 1 : limit;
  return keys > 0 ? Math.min(storedBytes, keys * valueBytesMax) : storedBytes;
}

/** The most keys that one of a request's `rangeCount` ranges reads from local replicas. */
function keysScanned(groups: readonly GroupHandle[], range: RangeRequest, rangeCount: number): number {
  const { key, rangeEnd } = range;
  const keysMax = versionsRead(range);
  // Counting would not change the class of a request with small limits.
  const isFew = keysMax * groups.length * rangeCount < limits.longScanKeys;
  let keys = 0;
  for (const { isHere, store } of groups) {
    if (!isHere) continue;
    const count = isFew ? keysMax : store.countMax(key, rangeEnd);
    keys += Math.min(count, keysMax);
  }
  return keys;
}

/** The cost of reading `ranges` from `groups`. */
export function estimateRead(
  groups: readonly GroupHandle[],
  ranges: readonly RangeRequest[],
  size: DataSize,
  { isStreamed, isStalled }: Pick<ReadEstimate, 'isStreamed' | 'isStalled'>,
): ReadEstimate {
  const estimate = { keys: 0, bytes: 0, hasRange: false, isStreamed, isStalled };
  for (const range of ranges) {
    estimate.bytes += rangeBytesMax(size, range);
    if (isSingle(range.rangeEnd)) continue;
    estimate.hasRange = true;
    estimate.keys += keysScanned(groups, range, ranges.length);
  }
  return estimate;
}
