// The leases that make a queue forget the IDs that producers have chosen.

import type { Connection } from '../../connection/connection.js';
import { rootOf } from '../../connection/namespace.js';
import type { CallOptions } from '../../connection/options.js';
import { Batcher, RULES_UNPACED, type Send } from '../shared/batcher.js';
import { LeasePool } from '../shared/lease-pool.js';
import { perQueue, type Space } from '../shared/space.js';
import { IDS } from './stored.js';

/** How long a lease takes new IDs. It lasts as long again, which leaves time for the commit of the last one. */
export const SHARED_SECONDS_MAX = 60;
const SHARED_OF_KEPT = 1 / 20;

function createLeases(connection: Connection, home: Uint8Array, keptSeconds: number): Batcher<void, bigint> {
  const sharedSeconds = Math.max(1, Math.min(SHARED_SECONDS_MAX, Math.floor(keptSeconds * SHARED_OF_KEPT)));
  const pool = new LeasePool(connection, home, { seconds: keptSeconds + sharedSeconds, sharedSeconds });
  const send: Send<void, bigint> = async (calls, options) => {
    // A lease that is gone would fail the caller's transaction.
    const lease = await pool.checkedLease(calls.length, options);
    return calls.map(() => lease);
  };
  return new Batcher(connection.environment, send, RULES_UNPACED);
}

const leasesOf = perQueue<Batcher<void, bigint>>();

/** Resolves to a lease for one more ID, which lasts for at least `keepMs`. It is kept in the regions of the queue. */
export function leaseForId(space: Space, keepMs: number, options: CallOptions): Promise<bigint> {
  const client = rootOf(space.connection);
  const seconds = Math.ceil(keepMs / 1_000);
  const leases = leasesOf(space, String(seconds), () => createLeases(client, space.key(IDS, ''), seconds));
  return leases.add(undefined, options);
}
