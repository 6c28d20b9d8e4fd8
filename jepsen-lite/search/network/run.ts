// The search world "network": one partial fault lasts for the whole run, and the cluster must stay live meanwhile. A
// workload of the simulation checks safety.

import { limits } from '../../../src/limits.js';
import { allLinks, shapeLinks } from '../../nemesis/partial.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Plan } from '../../sim/plan.js';
import { type Load, runPlan } from '../../sim/run.js';
import { summarize } from '../../sim/summary.js';
import { USUAL_WORKLOADS } from '../../workloads/index.js';
import { resultOf } from '../faults/run.js';
import { Dice } from '../model/profile.js';
import type { SeedResult } from '../types.js';
import { LivenessChecks } from './liveness.js';
import { SCENARIOS, type Scenario, whenHealthy } from './scenarios.js';
import { Stage } from './stage.js';

const SETTLE_MS = 500;
const SPREAD_MS = 5_000;
const PREPARE_MS = 120_000;
/** Operations of each of the workload's workers. */
const OPERATIONS = 10;

function drawPlan(seed: number, dice: Dice, scenario: Scenario): Plan {
  const { lengthMs } = scenario;
  const partitions = dice.pick(scenario.partitions ?? [1, 1, 2, 3, 4]);
  return {
    seed,
    nodes: dice.pick([3, 3, 3, 3, 4, 5]),
    partitions,
    defaults: partitions === 1 && dice.chance(0.5),
    workloads: [dice.pick(USUAL_WORKLOADS).name],
    pauseMs: lengthMs / OPERATIONS,
    safetyMs: lengthMs,
    faults: [],
    snapshotCount: 10_000,
    catchUpEntries: 5_000,
  };
}

export async function runSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const dice = new Dice(seed);
  const scenario = SCENARIOS[seed % SCENARIOS.length] as Scenario;
  const plan = drawPlan(seed, dice, scenario);
  const latencyMs = dice.chance(0.5) ? 0 : dice.scale(1, 25);
  trace?.(JSON.stringify({ ...plan, latencyMs }));
  let liveness: SeedResult = { operations: 0, anomalies: [] };
  const prepare = async (cluster: SimCluster): Promise<Load> => {
    const stage = new Stage(cluster, dice, latencyMs);
    if (latencyMs > 0) shapeLinks(cluster, allLinks(cluster), { latencyMs });
    // With more members than replicas, the replicas are spread soon after the start.
    await stage.sleep(plan.nodes > 3 ? SPREAD_MS : SETTLE_MS);
    while (!cluster.isPlaced) await stage.sleep(SETTLE_MS);
    if (dice.chance(0.5)) await stage.moveLeaders();
    await stage.sleep(SETTLE_MS);
    const fault = await scenario.prepare(stage);
    const checks = new LivenessChecks(stage, { ...whenHealthy(stage), ...fault.allows });
    await checks.prepare();
    return {
      async run() {
        trace?.(`${stage.nowMs.toFixed(3).padStart(12)} fault: ${fault.what}`);
        const checked = checks.run();
        const end = fault.start();
        await stage.sleep(scenario.lengthMs);
        fault.check?.();
        stage.isOver = true;
        end?.();
        await checked;
      },
      async finish() {
        const anomalies = Array.from(stage.anomalies.values(), (text) => `${text} (${fault.what})`);
        liveness = { operations: stage.operations, anomalies };
      },
    };
  };
  const run = await runPlan(plan, {
    // Other simulations replace an unreachable member within seconds, which would end some of these faults.
    config: { replaceAfterMs: limits.replaceAfterMsDefault, corruptCheckMs: 0, ...scenario.config },
    checksAvailability: true,
    load: (cluster) => cluster.world.wait(prepare(cluster), PREPARE_MS),
    ...(trace && { onTrace: trace }),
  });
  const safety = resultOf([summarize(run)]);
  return {
    operations: safety.operations + liveness.operations,
    anomalies: [...liveness.anomalies, ...safety.anomalies],
  };
}
