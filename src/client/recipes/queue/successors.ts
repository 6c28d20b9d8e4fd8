// The handler of a job that is over 24 hours old may add its successor under the same ID, as a weekly job does. The job keeps
// its ID against all other clients. Without this exception, the successor would count as a duplicate, and the job would not recur.

import { wallMs } from '../../base/environment.js';
import type { CallOptions } from '../../connection/options.js';
import { perQueue, type Space } from '../shared/space.js';
import type { Claim } from './claim.js';
import { KEEP_MS_DEFAULT } from './ids.js';
import { DATA } from './stored.js';

/** As many as one worker can run. The oldest are dropped first, and have usually ended. */
const CLAIMS_MAX = 10_000;

/** The references are weak, because a claim has its job's value. */
const lookUp = perQueue<Map<string, WeakRef<Claim>>>();
const claimsOf = (space: Space): Map<string, WeakRef<Claim>> => lookUp(space, 'successors', () => new Map());

export function noteClaim(claim: Claim): void {
  const { naming } = claim.job;
  if (naming === undefined || wallMs(claim.space.environment) - naming.addedMs < KEEP_MS_DEFAULT) return;
  const claims = claimsOf(claim.space);
  claims.delete(naming.id);
  claims.set(naming.id, new WeakRef(claim));
  if (claims.size > CLAIMS_MAX) claims.delete(claims.keys().next().value as string);
}

/** The job that may pass `id` on to one that this client adds now. */
export async function jobPassingOn(space: Space, id: string, options: CallOptions): Promise<string | undefined> {
  const claim = claimsOf(space).get(id)?.deref();
  if (claim === undefined || claim.outcome !== undefined || !claim.session.alive) return undefined;
  // The caller's own transaction may have acknowledged the job.
  const data = await space.kv.get(space.key(DATA, claim.job.id), { ...options, keysOnly: true });
  return data && claim.job.id;
}
