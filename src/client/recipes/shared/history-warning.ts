// Warns of a cluster that never compacts. Workers and services write all the time, so its quota would stop them within hours.

import { ServerService } from '../../../../proto/gen/hexkeep.js';
import { KEEPS_ALL_HISTORY } from '../../../../proto/metadata.js';
import type { Connection } from '../../connection/connection.js';
import { grpcEnvironment } from '../../connection/grpc-environment.js';
import { rootOf } from '../../connection/namespace.js';

const MESSAGE =
  'the cluster never compacts its history, so it will refuse writes once that has filled its quota: start its members with --auto-compaction-retention=1h and --compact-before-quota';

const asked = new WeakSet<Connection>();

/**
 * Asks once for each client, in the background. etcd does not tell, so it causes no warning. Neither does a
 * simulated or embedded cluster, which ends with its test.
 */
export function warnOfUnboundedHistory(connection: Connection): void {
  const root = rootOf(connection);
  if (root.environment !== grpcEnvironment || asked.has(root)) return;
  asked.add(root);
  root.unary(ServerService.describe, {}, 'read').then(
    ({ capabilities }) => {
      if (capabilities.includes(KEEPS_ALL_HISTORY)) process.emitWarning(MESSAGE, { code: 'HEXKEEP_NO_COMPACTION' });
    },
    () => {},
  );
}
