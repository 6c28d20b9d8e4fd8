// The leases that make a queue forget the IDs that producers have chosen. They are never renewed.

import { LeaseService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { sharingTimeout } from '../../base/serial.js';
import type { Connection } from '../../connection/connection.js';
import type { CallOptions } from '../../connection/options.js';
import { withHome } from '../../lease/lease.js';
import { Batcher } from '../shared/batcher.js';
import { perQueue, type Space } from '../shared/space.js';
import { IDS } from './stored.js';

/** How long a lease takes new IDs. It lasts as long again, which leaves time for the commit of the last one. */
export const SHARED_SECONDS_MAX = 60;
const SHARED_OF_KEPT = 1 / 20;
/** The keys of a lease are deleted in one step, which must stay short. */
const IDS_PER_LEASE_MAX = 1_000;

function createLeases(connection: Connection, home: Uint8Array, keptSeconds: number): Batcher<void, bigint> {
  const sharedSeconds = Math.max(1, Math.min(SHARED_SECONDS_MAX, Math.floor(keptSeconds * SHARED_OF_KEPT)));
  let latest: { readonly ID: bigint; ids: number } | undefined;
  const leaseFor = async (ids: number, remaining: () => CallOptions): Promise<bigint> => {
    if (latest !== undefined && latest.ids + ids <= IDS_PER_LEASE_MAX) {
      const { ID } = latest;
      latest.ids += ids;
      // Only the store knows whether the lease was revoked or lost in a restore, which would fail the caller's transaction.
      const { TTL } = await connection.unary(LeaseService.leaseTimeToLive, { ID }, 'read', remaining());
      if (TTL >= keptSeconds + sharedSeconds) return ID;
    }
    const request = { TTL: keptSeconds + 2 * sharedSeconds, reserve: SpaceReserve.FULL_RESERVE };
    // A repeated grant leaves only an empty lease, so it is retried like a read.
    const { ID } = await connection.unary(LeaseService.leaseGrant, request, 'read', withHome({ ...remaining(), home }));
    latest = { ID, ids };
    return ID;
  };
  return new Batcher(connection.environment, async (calls, options) => {
    const lease = await leaseFor(calls.length, sharingTimeout(connection.environment, options));
    return calls.map(() => lease);
  });
}

const leasesOf = perQueue<Batcher<void, bigint>>();

/** Resolves to a lease for one more ID, which lasts for at least `keepMs`. It is kept in the regions of the queue. */
export function leaseForId(space: Space, keepMs: number, options: CallOptions): Promise<bigint> {
  const client = space.connection.namespace?.root ?? space.connection;
  const seconds = Math.ceil(keepMs / 1_000);
  const leases = leasesOf(space, String(seconds), () => createLeases(client, space.key(IDS, ''), seconds));
  return leases.add(undefined, options);
}
