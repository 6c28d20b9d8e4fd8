// What fills the store, for the checks of the quota and of compaction.

import { StoredRequest, StoredResponse } from '../../../proto/gen/usage.js';
import { EMPTY } from '../../../proto/wire.js';
import type { UsageReports } from '../../server/usage-reports.js';
import type { StoredUsage } from '../doctor/evidence.js';
import { largestPrefixes } from '../usage/summary.js';

/** A prefix stands out if it has this share of the store. */
const SHARE_MIN = 0.3;

/** Undefined if the scan takes longer than `waitMs`. It continues, so a later call has the result. */
export async function storedUsage(
  usage: Pick<UsageReports, 'stored'>,
  waitMs: number,
): Promise<StoredUsage | undefined> {
  const prefixes = await largestPrefixes(usage, { count: 1, waitMs });
  if (prefixes === undefined) return undefined;
  const response = await usage.stored({ ...StoredRequest.empty(), depth: 1, limit: 1, waitMs }, undefined);
  const size = StoredResponse.decode(StoredResponse.encode(response)).root?.size;
  return size && { total: { prefix: EMPTY, ...size }, largest: prefixes.find(({ share }) => share >= SHARE_MIN) };
}
