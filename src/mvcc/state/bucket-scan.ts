// Reads the names of a bucket's keys, and finds the bounds at which a large bucket is split.

import { fromName, sharedBy, toName } from '../../bytes.js';
import { limits } from '../../limits.js';

export interface BucketScan {
  /** The keys before each bound, counted from the previous one. */
  readonly bounds: readonly { readonly start: string; count: number }[];
  /** The keys after the last bound. Undefined if the scan has ended at that bound. */
  readonly rest: number | undefined;
  /** The names of the counted keys. Undefined if they are too large for the cache. */
  readonly names: readonly string[] | undefined;
}

/** The shortest name after `before` that is not after `name`. It is a copy, because a slice would keep `name` in memory. */
export const boundBetween = (before: string, name: string): string =>
  toName(fromName(name.slice(0, sharedBy(before, name) + 1)));

/** Sets a bound after every `partKeys` names. */
export async function scanBucket(scan: AsyncIterable<readonly string[]>, partKeys: number): Promise<BucketScan> {
  const bounds: { start: string; count: number }[] = [];
  let names: string[] | undefined = [];
  let [last, count, bytes] = ['', 0, 0];
  for await (const batch of scan) {
    for (const name of batch) {
      if (count === partKeys) {
        bounds.push({ start: boundBetween(last, name), count });
        if (bounds.length >= limits.bucketSplitsPerScan) return { bounds, rest: undefined, names };
        count = 0;
      }
      last = name;
      count++;
      bytes += name.length;
      if (bytes > limits.keyIndexBytesMax / 2) names = undefined;
      names?.push(name);
    }
  }
  return { bounds, rest: count, names };
}
