// The largest prefixes of all keys, for findings that name a cause.

import { type StoredPrefix, StoredRequest, StoredResponse, StoredSize } from '../../../proto/gen/usage.js';
import { limits } from '../../limits.js';
import type { UsageReports } from '../../server/usage-reports.js';

export interface LargePrefix extends StoredSize {
  readonly prefix: Uint8Array;
  readonly isKey: boolean;
  /** Its fraction of all stored bytes. */
  readonly share: number;
}

/** A child stands for its parent if it has this fraction of the parent's bytes. */
const DOMINANT = 0.8;

const bytesOf = (entry: StoredPrefix | undefined): number => entry?.size?.totalBytes ?? 0;

function narrowed(entry: StoredPrefix): StoredPrefix {
  const [largest] = entry.children;
  return largest !== undefined && bytesOf(largest) >= DOMINANT * bytesOf(entry) ? narrowed(largest) : entry;
}

/**
 * The largest top-level prefixes, each narrowed to the deepest prefix that still has most of its bytes. Undefined if the
 * scan takes longer than `waitMs`; it then continues, so that a later call finds its result.
 */
export async function largestPrefixes(
  usage: Pick<UsageReports, 'stored'>,
  { count, waitMs }: { readonly count: number; readonly waitMs: number },
): Promise<LargePrefix[] | undefined> {
  const request = { ...StoredRequest.empty(), depth: limits.usageDepthMax, limit: count, waitMs };
  // This request keeps the scan from being cancelled. The one below reports a failure.
  usage.stored({ ...request, waitMs: 0 }, undefined).catch(() => {});
  const { root, groups } = StoredResponse.decode(StoredResponse.encode(await usage.stored(request, undefined)));
  if (root === undefined) return undefined;
  return (groups.length > 0 ? groups : root.children.map(narrowed)).map((entry) => ({
    ...(entry.size ?? StoredSize.empty()),
    prefix: entry.prefix,
    isKey: entry.isKey,
    share: bytesOf(entry) / Math.max(1, bytesOf(root)),
  }));
}
