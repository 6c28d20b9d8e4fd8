// Tells Hexkeep from etcd, for the few recipes that must be more careful there.

import { ServerService } from '../../../../proto/gen/hexkeep.js';
import { isTransient } from '../../base/timing.js';
import type { Connection } from '../../connection/connection.js';
import { rootOf } from '../../connection/namespace.js';

/** By the binding of each client, because its cluster may be replaced. It is false until the server has identified itself. */
const answers = new WeakMap<object, boolean>();

/** Returns false for etcd, and while the server is being asked in the background. After an outage, the next call asks again. */
export function isKnownAsHexkeep(connection: Connection): boolean {
  const client = rootOf(connection);
  const cluster = client.binding ?? client;
  const answer = answers.get(cluster);
  if (answer !== undefined) return answer;
  answers.set(cluster, false);
  client.unary(ServerService.describe, {}, 'read').then(
    () => answers.set(cluster, true),
    (error: unknown) => {
      // etcd does not implement this RPC, and a proxy may refuse it.
      if (isTransient(error)) answers.delete(cluster);
    },
  );
  return false;
}
