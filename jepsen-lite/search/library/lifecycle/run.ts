// A lifecycle seed of the `library` world: a service is deployed and rolled back, has its cells deleted, or runs repeating timers.

import { SimRandom } from '../../../runtime/random.js';
import { SimCluster } from '../../../sim/cluster.js';
import type { SeedResult } from '../../types.js';
import { Scene } from '../scene.js';
import { withLanes } from '../services/few-lanes.js';
import { deletedCells } from './deletions.js';
import { rollingDeploys } from './deploys.js';
import { Stage } from './stage.js';
import { repeatingTimers } from './ticks.js';

export const SCENARIOS = { rollingDeploys, deletedCells, repeatingTimers };
export type Scenario = keyof typeof SCENARIOS;

/** Each process that joins or leaves moves lanes, which takes most of a seed's time. */
const LANES = 4;
/** Simulated time in one phase, after which a run counts as stuck. */
const STUCK_MS = 100_000;

export function runLifecycleSeed(
  seed: number,
  scenario: Scenario,
  trace?: (line: string) => void,
): Promise<SeedResult> {
  const random = new SimRandom(seed);
  const plan = {
    scenario,
    members: random.float() < 0.7 ? 1 : 3,
    partitions: random.float() < 0.75 ? 1 : 2,
    hasFaults: random.float() < 0.8,
  };
  trace?.(JSON.stringify(plan));
  return withLanes(LANES, async () => {
    const cluster = new SimCluster(seed, plan.members, { partitions: plan.partitions });
    // Closing the clients rejects the calls that killed processes have left, which is no part of the run.
    let isOver = false;
    const scene = new Scene(cluster, plan.hasFaults, trace && ((line) => isOver || trace(line)));
    try {
      await cluster.startAll();
      return await scene.drive(SCENARIOS[scenario](new Stage(scene)), STUCK_MS);
    } finally {
      isOver = true;
      cluster.closeClients();
    }
  });
}
