// Regression tests for failures that the simulator found. Each is stored as a fault plan, or as a seed of a
// single-component simulation, with a description.

import { basename } from 'node:path';
import { describe, expect, it } from 'vitest';
import { MUTANTS } from './mutants/list/index.js';
import { keptSchedules } from './mutants/saved-schedules.js';
import { parsePlan } from './sim/plan.js';
import { runPlan } from './sim/run.js';
import { SMALL_WORLDS } from './sim/small-worlds.js';
import { type SeedSummary, summarize } from './sim/summary.js';

const kept = keptSchedules();

describe('saved schedules that once failed', () => {
  it('each have a description and name the mutant that reintroduces the bug', () => {
    expect(kept.length).toBeGreaterThan(0);
    const mutants = MUTANTS.map((m) => m.name);
    for (const { path, was, mutant } of kept) {
      expect(was.length).toBeGreaterThan(40);
      expect(mutants).toContain(mutant);
      expect(basename(path)).toBe(`${mutant}.json`);
    }
  });

  it.each(kept)('$mutant: $was', async ({ plan, world, seed }) => {
    const run = async (): Promise<SeedSummary> =>
      world === undefined ? summarize(await runPlan(parsePlan(plan))) : SMALL_WORLDS[world](seed as number);
    expect((await run()).anomalies).toEqual([]);
  });
});
