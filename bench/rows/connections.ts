// Opens a row's connections and closes them afterwards.

import { KVService } from '../../proto/gen/rpc.js';
import { Connection } from '../load/connection.js';
import { plan } from '../load/connection-plan.js';
import { BENCH_KEYS, type Keys, VALUE_BYTES } from '../load/data.js';
import { fill } from '../load/fill.js';
import type { RowContext } from './row.js';

/** Passes `work` one connection for each caller. Callers share a few connections to each member. */
export async function withConnections<T>(
  { endpoints, cluster, ca }: RowContext,
  callers: number,
  work: (connections: readonly [Connection, ...Connection[]]) => Promise<T>,
): Promise<T> {
  const connections = plan(endpoints, callers).flatMap(({ endpoint, inFlight }) =>
    new Array<Connection>(inFlight).fill(new Connection(endpoint, { metadata: cluster.metadata, ca })),
  );
  try {
    return await work(connections as [Connection, ...Connection[]]);
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** Writes `count` keys, and waits until every member has applied them, so that serializable reads find them. */
export async function fillCluster(context: RowContext, keys: Keys, count: number, valueBytes: number): Promise<void> {
  await withConnections(context, context.endpoints.length, async (connections) => {
    await fill(connections[0], keys, count, valueBytes);
    await Promise.all(connections.map((c) => c.unary(KVService.range, { key: keys.at(0) })));
  });
}

/** The data of most rows: `--keys` keys with values of 256 bytes. */
export const fillKeys = (context: RowContext): Promise<void> =>
  fillCluster(context, BENCH_KEYS, context.keys, VALUE_BYTES);
