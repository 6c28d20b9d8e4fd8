// The worlds that simulate a single part of the system, by name.

import { type QuietFaults, QuietSchedule } from '../multiraft/schedule.js';
import { SimRandom } from '../runtime/random.js';
import { runCalls } from './calls.js';
import { runCore, runLeases } from './core.js';
import { runPlacement } from './placement.js';
import type { SmallWorld } from './pool.js';
import { runRules } from './rules.js';
import { type SeedSummary, summaryOf } from './summary.js';
import { runUsers } from './users.js';

export const SMALL_WORLDS: Readonly<Record<SmallWorld, (seed: number) => SeedSummary | Promise<SeedSummary>>> = {
  core: runCore,
  quiet: runQuiet,
  calls: runCalls,
  rules: runRules,
  placement: runPlacement,
  users: runUsers,
  leases: runLeases,
};

// The `quiet` world: one group becomes quiescent and wakes on random schedules. It tests only the node heartbeats that
// replace the group's own, without stores, services or clients.

const STEPS = 400;
/** A step is a few heartbeat intervals. */
const STEP_MS = 250;

const SHAPES: readonly QuietFaults[] = [
  { lost: 0, late: 0, doubled: 0 },
  { lost: 0.03, late: 0.05, doubled: 0.05 },
  { lost: 0.005, late: 0.15, doubled: 0.15 },
];

function runQuiet(seed: number): SeedSummary {
  const begin = performance.now();
  const random = new SimRandom(seed);
  const voters = random.float() < 0.7 ? 3 : 5;
  const learners = random.float() < 0.3 ? 1 : 0;
  const shape = SHAPES[random.below(SHAPES.length)] as QuietFaults;
  const schedule = new QuietSchedule(seed, voters, learners);
  let problem: string | undefined;
  try {
    schedule.run(STEPS, shape);
    schedule.settle();
    schedule.finish();
  } catch (error) {
    problem = (error as Error).message;
  }
  return summaryOf('quiet', 'unsafe', seed, begin, {
    problems: problem === undefined ? [] : [problem],
    simulatedMs: STEPS * STEP_MS,
    counts: { ok: schedule.readsAnswered, fail: 0, info: 0 },
    faults: {},
  });
}
