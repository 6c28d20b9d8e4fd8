// The fault simulations as a search world. Of 13 seeds, one runs the small worlds, one restores a cluster under its
// applications, and three inject lasting faults into clusters with default settings.
// For the others, `jepsen-lite replay SEED --all-limits` runs the same plan, and shrinks it; the last two of
// the 13 also need `--profile operations`. That command does not check availability.

import { simulateRestores } from '../../restores/simulated.js';
import { makePlan } from '../../sim/plan.js';
import { runPlan } from '../../sim/run.js';
import { SMALL_WORLDS } from '../../sim/small-worlds.js';
import { operationsOf, type SeedSummary, summarize } from '../../sim/summary.js';
import type { SeedResult } from '../types.js';
import { disturbDefaultClusters } from './default-cluster.js';

const RESTORES = 2;

export const resultOf = (summaries: readonly SeedSummary[]): SeedResult => ({
  operations: summaries.reduce((sum, one) => sum + operationsOf(one), 0),
  anomalies: summaries
    .flatMap(({ anomalies }) => anomalies)
    .map(({ workload, checker, name, message }) => `${workload || checker}: ${name}: ${message}`),
});

export async function runSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  // The cycle is a prime, because plans derive some of their settings from remainders of the seed.
  const turn = seed % 13;
  if (turn === 0) {
    trace?.(`the same as: jepsen-lite restores --first ${seed} --restores ${RESTORES}`);
    const { anomalies } = await simulateRestores(seed, RESTORES);
    return { operations: 0, anomalies: anomalies.map(({ name, message }) => `restores: ${name}: ${message}`) };
  }
  if (turn % 4 === 1) return disturbDefaultClusters(seed, trace);
  if (turn === 6) {
    trace?.(`the same as: jepsen-lite sim --world NAME --first ${seed} --seeds 1, for each small world`);
    const summaries: SeedSummary[] = [];
    for (const run of Object.values(SMALL_WORLDS)) summaries.push(await run(seed));
    return resultOf(summaries);
  }
  const plan = makePlan(seed, { features: 'random', allLimits: true, ...(turn > 10 && { profile: 'operations' }) });
  trace?.(`plan: ${JSON.stringify(plan)}`);
  return resultOf([summarize(await runPlan(plan, { checksAvailability: true, ...(trace && { onTrace: trace }) }))]);
}
