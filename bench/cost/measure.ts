// Runs workloads on a cluster of one build, and counts the work of its leader and of one follower.

import { KVService } from '../../proto/gen/rpc.js';
import { Connection } from '../load/connection.js';
import { Keys } from '../load/data.js';
import { withinSeconds } from '../measure/time-limit.js';
import type { Costs, WorkloadCost } from './counts.js';
import { ProbedCluster } from './probed-cluster.js';
import { type Site, WARM_UP, type Workload } from './workloads.js';

/** A workload takes seconds. It hangs if a request waits for a timer, because the members' clocks are stopped. */
const WORKLOAD_SECONDS_MAX = 180;

/** A physical compaction ends with a flush, so that each workload pays for its own writes. */
async function flush({ leader, inRounds }: Site): Promise<void> {
  let revision = 0;
  await inRounds(1, 1, async () => {
    revision = (await leader.unary(KVService.put, { key: Buffer.from('flush') })).header?.revision ?? 0;
  });
  await inRounds(1, 1, () => leader.unary(KVService.compact, { revision, physical: true }));
}

async function measureWorkload(cluster: ProbedCluster, site: Site, workload: Workload): Promise<WorkloadCost> {
  const work = await workload.prepare(site);
  await flush(site);
  await cluster.startCounting();
  await work();
  await cluster.idle();
  await flush(site);
  return { unit: workload.unit, operations: workload.operations, ...(await cluster.counts()) };
}

export async function measureCosts(kvd: string, workloads: Readonly<Record<string, Workload>>): Promise<Costs> {
  const cluster = await ProbedCluster.start(kvd);
  const leader = new Connection(cluster.members.leader.endpoint);
  const follower = new Connection(cluster.members.follower.endpoint);
  const { inRounds } = cluster;
  const run = (name: string, workload: Workload): Promise<WorkloadCost> => {
    const site = { leader, follower, inRounds, keys: new Keys(`/${name}/`) };
    return withinSeconds(WORKLOAD_SECONDS_MAX, measureWorkload(cluster, site, workload)).catch((error: Error) => {
      throw new Error(`${name} on ${kvd}: ${error.message}\n${cluster.logs()}`, { cause: error });
    });
  };
  try {
    await run('warm-up', WARM_UP);
    const costs = new Map<string, WorkloadCost>();
    for (const [name, workload] of Object.entries(workloads)) costs.set(name, await run(name, workload));
    return costs;
  } finally {
    leader.close();
    follower.close();
    await cluster.close();
  }
}
