// How many keys may share a lease, which depends on the server.

import { ServerService } from '../../../../proto/gen/hexkeep.js';
import { isTransient } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import { rootOf } from '../../connection/namespace.js';

/** The keys of a lease are deleted in one step, which must stay short. */
const HEXKEEP_KEYS_MAX = 1_000;
/** For each put by a user who is not root, etcd checks the permission for every key that the lease already has. */
const ETCD_KEYS_MAX = 64;

/** The limit of each client. It is etcd's until the server has identified itself. */
const limits = new WeakMap<Connection, number>();

/** Asks the server in the background. After an outage, the next call asks again. */
function identify(client: Connection): void {
  limits.set(client, ETCD_KEYS_MAX);
  client.unary(ServerService.describe, {}, 'read').then(
    () => limits.set(client, HEXKEEP_KEYS_MAX),
    (error: unknown) => {
      // etcd does not implement this RPC, and a proxy may refuse it.
      if (isTransient(error)) limits.delete(client);
    },
  );
}

export function fitsOneLease(connection: Connection, keys: number): boolean {
  const client = rootOf(connection);
  // The response should arrive before a lease is full. A client with few keys never asks.
  if (keys > ETCD_KEYS_MAX / 2 && !limits.has(client)) identify(client);
  return keys <= (limits.get(client) ?? ETCD_KEYS_MAX);
}
