// A lasting fault on a new cluster with default settings. Without a workload before it, it costs little.

import { ClusterAvailability } from '../../checking/availability/cluster-availability.js';
import { SimRandom } from '../../runtime/random.js';
import { enableAuthentication } from '../../sim/authentication.js';
import { SimCluster } from '../../sim/cluster.js';
import { surviveLastingFault } from '../../sim/lasting-fault.js';
import { Trace } from '../../sim/trace.js';
import type { SeedResult } from '../types.js';

const CLUSTERS = 4;

export async function disturbDefaultClusters(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const random = new SimRandom(seed);
  for (let i = 0; i < CLUSTERS; i++) {
    const tracing = trace && new Trace(trace);
    const config = { partitions: 0, grows: true };
    const cluster = new SimCluster(random.below(2 ** 31), 3, config, tracing?.clusterEvents);
    tracing?.attach(cluster);
    await cluster.startAll();
    if (random.float() < 0.5) await enableAuthentication(cluster);
    await surviveLastingFault(new ClusterAvailability(cluster), trace, 1).finally(() => cluster.closeClients());
    if (cluster.failures.length > 0) return { operations: 0, anomalies: cluster.failures };
  }
  return { operations: 0, anomalies: [] };
}
