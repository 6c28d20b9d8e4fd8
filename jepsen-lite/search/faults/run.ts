// The fault simulation as a search world. `jepsen-lite replay SEED --all-limits` runs the same plan, and shrinks it.

import { makePlan } from '../../sim/plan.js';
import { runPlan } from '../../sim/run.js';
import { operationsOf, summarize } from '../../sim/summary.js';
import type { SeedResult } from '../types.js';

export async function runSeed(seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const plan = makePlan(seed, { features: 'random', allLimits: true });
  trace?.(`plan: ${JSON.stringify(plan)}`);
  const summary = summarize(await runPlan(plan, trace && { onTrace: trace }));
  return {
    operations: operationsOf(summary),
    anomalies: summary.anomalies.map(
      ({ workload, checker, name, message }) => `${workload || checker}: ${name}: ${message}`,
    ),
  };
}
