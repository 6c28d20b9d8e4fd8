// The backlog seeds of the `library` world: space runs out while recipes have work waiting. Workers that start only then
// must finish all of it, also under faults, and the reserve that lets them must be bounded.

import type { Client, Keys } from '../../../../src/client/index.js';
import { SimRandom } from '../../../runtime/random.js';
import { enableAuthentication } from '../../../sim/authentication.js';
import { SimCluster } from '../../../sim/cluster.js';
import type { SeedResult } from '../../types.js';
import { injectFault } from '../faults.js';
import { Scene } from '../scene.js';
import { exhaust, expectBoundedReserve, QUOTAS, type Quota, STORE_BYTES } from './quotas.js';
import { cell, outbox, queue, saga } from './recipes.js';

export const RECIPES = { queue, outbox, saga, cell };

export interface BacklogPlan {
  readonly quota: Quota;
  readonly recipes: readonly (keyof typeof RECIPES)[];
  readonly members: number;
  readonly partitions: number;
  readonly hasFaults: boolean;
}

/** Simulated time in one phase, after which a run counts as stuck. */
const STUCK_MS = 90_000;
const WORKER_MACHINES = ['a', 'b'];

function planOf(seed: number): BacklogPlan {
  const random = new SimRandom(seed);
  const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  const names = Object.keys(RECIPES) as (keyof typeof RECIPES)[];
  return {
    quota: pick([...QUOTAS, 'store']),
    recipes: [...new Set([pick(names), pick(names)])],
    members: pick([1, 1, 3, 4]),
    partitions: pick([1, 1, 3]),
    hasFaults: random.float() < 0.5,
  };
}

async function run(scene: Scene, { quota, recipes }: BacklogPlan): Promise<void> {
  const keysOf = (client: Client): Keys => (scene.namespace === '' ? client : client.namespace(scene.namespace));
  const keys = keysOf(scene.observer);
  const backlogs = recipes.map((name) => ({
    ...RECIPES[name](scene),
    items: Array.from({ length: scene.pick([1, 5, 15]) }, () => scene.nextId()),
  }));
  for (const { add, items } of backlogs) for (const item of items) await add(keys, item);
  scene.enter('filling the quota');
  await exhaust(scene, quota);

  const startWorkers = (machine: string): Client => {
    // The faults include a change of the password.
    const client = scene.cluster.client(machine, scene.hasUsers ? { credentials: () => scene.credentials } : {});
    for (const { serve } of backlogs) serve(keysOf(client));
    return client;
  };
  const workers = new Map(WORKER_MACHINES.map((machine) => [machine, startWorkers(machine)]));
  for (let faults = scene.hasFaults ? 3 : 0; faults > 0; faults--) {
    scene.enter('the faults');
    await scene.sleep(scene.random.float() * 30);
    await injectFault(scene, WORKER_MACHINES);
    const machine = scene.pick(WORKER_MACHINES);
    workers.get(machine)?.close();
    workers.set(machine, startWorkers(machine));
  }
  for (const [i, { drain, items }] of backlogs.entries()) {
    scene.enter(`draining the ${recipes[i]} at the quota of ${quota}`);
    await drain(keys, items);
  }
  for (const client of workers.values()) client.close();
  // The keys of the workers' sessions expire, and would make room meanwhile.
  await scene.sleep(15_000);
  await expectBoundedReserve(scene, quota);
}

export async function runBacklogSeed(
  seed: number,
  trace?: (line: string) => void,
  plan = planOf(seed),
): Promise<SeedResult> {
  trace?.(JSON.stringify(plan));
  const { members, partitions, quota } = plan;
  const cluster = new SimCluster(seed, members, { partitions, ...(quota === 'store' && { quotaBytes: STORE_BYTES }) });
  const scene = new Scene(cluster, plan.hasFaults, trace);
  try {
    await cluster.startAll();
    if (scene.chance(0.25)) await enableAuthentication(cluster);
    return await scene.drive(run(scene, plan), STUCK_MS);
  } finally {
    cluster.closeClients();
  }
}
