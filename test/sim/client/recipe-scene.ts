// A simulated cluster for the tests of queues, outboxes and sagas.

import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Client, Session } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';

const SCENE_MS_MAX = 300_000;
const TTL_SECONDS = 2;

export interface Scene {
  readonly cluster: SimCluster;
  readonly client: Client;
  readonly session: Session;
  /** A client and a session on another machine. Closing the client has the effect of a crash. */
  process(machine: string): Promise<{ readonly client: Client; readonly session: Session }>;
  sleep(ms: number): Promise<void>;
}

/** Runs `test` in simulated time. */
export async function inScene(test: (scene: Scene) => Promise<void>, nodes = 1, partitions = 1): Promise<void> {
  const cluster = new SimCluster(1, nodes, { partitions });
  await cluster.startAll();
  const process: Scene['process'] = async (machine) => {
    const client = cluster.client(machine);
    return { client, session: await client.lease.session(TTL_SECONDS) };
  };
  const run = async (): Promise<void> =>
    test({ cluster, ...(await process('main')), process, sleep: (ms) => sleep(cluster.world, ms) });
  try {
    await cluster.world.wait(run(), SCENE_MS_MAX);
  } finally {
    cluster.closeClients();
  }
  if (cluster.failures.length > 0) throw new Error(cluster.failures.join('\n'));
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
