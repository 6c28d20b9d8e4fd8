// Carries a mergeable counter from one cluster to another. The destination stores the sum of the source's own tallies
// under the source's name, and its processes count that like any other tally.

import type { Kv } from '../../kv/kv.js';
import { op, when } from '../../kv/txn.js';
import { encodeTally, regionKeyOf, Tallies } from './tallies.js';

/**
 * Copies what the processes of `region` have counted. The copy is read before the source and replaced only if it is
 * unchanged, so a slow copier cannot overwrite a newer sum. It follows the source even if that has lost additions in a
 * failover, so that all regions agree afterwards.
 */
export async function copyTally(name: string, region: string, from: Kv, to: Kv, signal: AbortSignal): Promise<void> {
  const prefix = Buffer.from(`${name}/`);
  const key = regionKeyOf(prefix, region);
  const copy = await to.get(key, { signal });
  const value = encodeTally(new Tallies(prefix, (await from.prefix(prefix, { signal })).kvs).ownSum);
  if (copy !== undefined && Buffer.from(copy.value).toString() === value) return;
  const unchanged = when.modRevision(key, '=', copy?.modRevision ?? 0);
  await to.txn().if(unchanged).do(op.put(key, value)).commit({ signal });
}
