// Estimates the cost of a read for the admission queue.

import type { RangeRequest } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import { versionsRead } from '../mvcc/eval/range-response.js';
import { isSingle } from '../mvcc/format/key-range.js';
import type { ReadEstimate } from '../rpc/admission-queue.js';
import type { GroupHandle } from './group-handle.js';

/** What bounds the size of a response. */
interface DataSize {
  readonly storedBytes: number;
  readonly valueBytesMax: number;
}

/** A partition without a local replica has an unknown size, and counts as one value. */
export function dataSizeOf(groups: readonly GroupHandle[], valueBytesMax: number): DataSize {
  let storedBytes = 0;
  for (const { isHere, store } of groups) storedBytes += isHere ? store.sizeBytes : valueBytesMax;
  return { storedBytes, valueBytesMax };
}

/** The most bytes that a read of the range can return. */
function rangeBytesMax({ storedBytes, valueBytesMax }: DataSize, { rangeEnd, limit, countOnly }: RangeRequest): number {
  if (countOnly) return 0;
  const keys = isSingle(rangeEnd) ? 1 : limit;
  return keys > 0 ? Math.min(storedBytes, keys * valueBytesMax) : storedBytes;
}

interface Routes {
  forRange(key: Uint8Array, rangeEnd: Uint8Array, revision: number): readonly GroupHandle[];
}

/**
 * Estimates the ranges that one write reads for its response. Like a single key, each counts as at least one value, because
 * earlier writes may still change it. Beyond that, only its own keys count.
 */
export class WriteReadEstimate {
  readonly #routes: Routes;
  readonly #size: DataSize;
  /** The keys whose sizes may still be looked up. Apply would read them anyway. */
  #keysLeft: number = limits.applyReadKeysMax;

  constructor(routes: Routes, size: DataSize) {
    this.#routes = routes;
    this.#size = size;
  }

  bytesOf(range: RangeRequest): number {
    const most = rangeBytesMax(this.#size, range);
    const { valueBytesMax } = this.#size;
    if (most <= valueBytesMax) return most;
    let bytes = 0;
    for (const group of this.#routes.forRange(range.key, range.rangeEnd, range.revision))
      bytes += group.isHere ? this.#bytesIn(group, range) : valueBytesMax;
    return Math.min(most, Math.max(valueBytesMax, bytes));
  }

  #bytesIn({ store }: GroupHandle, range: RangeRequest): number {
    const { valueBytesMax } = this.#size;
    if (range.revision > 0) {
      // Only the disk has the sizes of old versions.
      const keys = store.countFromIndexAt(range.revision, range.key, range.rangeEnd) ?? Number.POSITIVE_INFINITY;
      return Math.min(store.sizeBytes, keys * valueBytesMax);
    }
    const keys = Math.min(store.countMax(range.key, range.rangeEnd), versionsRead(range));
    const most = Math.min(store.sizeInUseBytes, keys * valueBytesMax);
    if (most <= valueBytesMax || keys > this.#keysLeft) return most;
    this.#keysLeft -= keys;
    return store.rangeFast(range)?.kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0) ?? most;
  }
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
