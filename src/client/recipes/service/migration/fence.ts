// Keeps the workers of 0.5.0 and 0.6.0 away from a group whose keys are in lanes, where they would find every cell empty. [compat:data]
//
// The fence is a key that those workers take for the group's oldest worker. It has a service without a name in common with any
// other, so `serve` of 0.6.0 rejects with the fence's name and that of its service. A worker that does not check this, because it has
// 0.5.0 or only renews its session, never coordinates, since the oldest worker does. The workers of this release assign nothing to it.

import { hash } from 'node:crypto';
import { LeaseService, type RequestOpInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { errors } from '../../../../errors.js';
import { storedKey } from '../../../connection/namespace.js';
import { op } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';

/** Workers ignore a key without a lease. This one lasts a century, and is never renewed. */
const TTL_SECONDS = 100 * 365 * 86_400;

const FENCE = JSON.stringify({
  name: '(none: upgrade this program)',
  service: ['keys that a release after 0.6.0 has stored'],
  protocol: 2,
  phase: 'draining',
});

/** Resolves to the put of the fence. The ID of its lease depends only on the group, so no attempt leaves a lease behind. */
export async function fenceOp({ connection, layout }: GroupAccess, signal: AbortSignal): Promise<RequestOpInit> {
  const lease = (hash('sha256', storedKey(connection, layout.fence), 'buffer').readBigUInt64BE() >> 1n) | 1n;
  const request = { ID: lease, TTL: TTL_SECONDS, reserve: SpaceReserve.FULL_RESERVE };
  await connection.unary(LeaseService.leaseGrant, request, 'read', { signal }).catch((error: unknown) => {
    if (!errors.leaseExists.is(error)) throw error;
  });
  return op.put(layout.fence, FENCE, { lease });
}
