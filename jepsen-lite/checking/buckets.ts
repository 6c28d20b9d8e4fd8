// Compares the buckets of the key index with the stored keys.

import { NO_END } from '../../src/mvcc/format/key-range.js';
import type { Bucket } from '../../src/mvcc/state/key-buckets.js';
import type { StoreReport } from './report.js';

/** `names` is sorted. Returns the names in each bucket. */
export function checkBuckets(
  what: string,
  buckets: readonly Bucket[],
  names: readonly string[],
  report: StoreReport,
): string[][] {
  let next = 0;
  return buckets.map(({ start, end, count }, at) => {
    const first = next;
    while (next < names.length && (names[next] as string) < end) next++;
    report.expect(`the end of the ${what} at "${start}"`, end, buckets[at + 1]?.start ?? NO_END);
    report.expect(`the count of the ${what} at "${start}"`, count, next - first);
    return names.slice(first, next);
  });
}
