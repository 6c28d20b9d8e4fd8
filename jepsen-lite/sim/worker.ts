// A process that runs one seed after another for its parent.

import { featuresOf } from './features.js';
import { makePlan, parsePlan } from './plan.js';
import type { SeedRequest, SeedResponse } from './pool.js';
import { runPlan } from './run.js';
import { SMALL_WORLDS } from './small-worlds.js';
import { type SeedSummary, summarize } from './summary.js';

// Every run produces many error responses, and capturing their stacks is most of their cost.
Error.stackTraceLimit = 4;

process.on('message', ({ seed, plan, world, savedPlan }: SeedRequest) => {
  const respond = (value: SeedResponse): void => {
    process.send?.(value);
  };
  const run = async (): Promise<SeedSummary> => {
    if (world !== 'cluster') return SMALL_WORLDS[world](seed);
    const made = savedPlan === undefined ? makePlan(seed, plan) : parsePlan(savedPlan);
    return { ...summarize(await runPlan(made)), features: featuresOf(made) };
  };
  const before = process.cpuUsage();
  const cpuMs = (): number => {
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000;
  };
  run().then(
    (summary) => respond({ summary: { ...summary, cpuMs: cpuMs() } }),
    (error: Error) => respond({ error: error.stack ?? String(error) }),
  );
});
process.on('disconnect', () => process.exit(0));
