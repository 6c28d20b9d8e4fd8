// The leases that make a queue forget the IDs that producers have chosen. They are never renewed.

import { LeaseService } from '../../../../proto/gen/rpc.js';
import { nameOf } from '../../bytes.js';
import type { Connection } from '../../connection/connection.js';
import type { CallOptions } from '../../connection/options.js';
import { sharingTimeout } from '../../connection/serial.js';
import { withHome } from '../../lease/lease.js';
import { Batcher } from './batcher.js';
import type { Space } from './space.js';
import { IDS } from './stored.js';

const REMEMBERED_SECONDS = 24 * 60 * 60;
/** How long a lease takes new IDs. It lasts as long again, which leaves time for the commit of the last one. */
const SHARED_SECONDS = 60;
/** The keys of a lease are deleted in one step, which must stay short. */
const IDS_PER_LEASE_MAX = 1_000;
/** A client that uses more queues than this starts new leases. */
const QUEUES_MAX = 1_024;

function createLeases(connection: Connection, home: Uint8Array): Batcher<void, bigint> {
  let latest: { readonly ID: bigint; ids: number } | undefined;
  const leaseFor = async (ids: number, remaining: () => CallOptions): Promise<bigint> => {
    if (latest !== undefined && latest.ids + ids <= IDS_PER_LEASE_MAX) {
      const { ID } = latest;
      latest.ids += ids;
      // Only the store knows whether the lease was revoked or lost in a restore, which would fail the caller's transaction.
      const { TTL } = await connection.unary(LeaseService.leaseTimeToLive, { ID }, 'read', remaining());
      if (TTL >= REMEMBERED_SECONDS + SHARED_SECONDS) return ID;
    }
    const TTL = REMEMBERED_SECONDS + 2 * SHARED_SECONDS;
    // A repeated grant leaves only an empty lease, so it is retried like a read.
    const { ID } = await connection.unary(LeaseService.leaseGrant, { TTL }, 'read', withHome({ ...remaining(), home }));
    latest = { ID, ids };
    return ID;
  };
  return new Batcher(connection.environment, async (calls, options) => {
    const lease = await leaseFor(calls.length, sharingTimeout(connection.environment, options));
    return calls.map(() => lease);
  });
}

/** The leases of each queue. They outlast the queue's object, which a program may open again for every job. */
const leasesByClient = new WeakMap<Connection, Map<string, Batcher<void, bigint>>>();

/** Resolves to a lease for one more ID. It is kept in the regions of the queue. */
export function leaseForId(space: Space, options: CallOptions): Promise<bigint> {
  const client = space.connection.namespace?.root ?? space.connection;
  const home = space.key(IDS, '');
  const queues = leasesByClient.get(client) ?? new Map<string, Batcher<void, bigint>>();
  const leases = queues.get(nameOf(home)) ?? createLeases(client, home);
  if (queues.size > QUEUES_MAX) queues.clear();
  leasesByClient.set(client, queues.set(nameOf(home), leases));
  return leases.add(undefined, options);
}
