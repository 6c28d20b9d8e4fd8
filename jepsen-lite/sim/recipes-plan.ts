// The `recipes` profile: the usual faults and those of automatic membership, with the workloads of the client recipes.

import { generateFaults } from '../nemesis/generate.js';
import { shuffled } from '../nemesis/partitions.js';
import { type Fault, type FaultKind, MANUAL_FAULTS } from '../nemesis/types.js';
import { SimRandom } from '../runtime/random.js';
import { RECIPE_WORKLOADS } from '../workloads/index.js';
import { tightPlacement } from './plan-limits.js';
import type { Plan, PlanOptions } from './plan-types.js';

const RECIPES_SEED = 0x72656370;
const WORKLOADS_AT_ONCE = 3;
const JOINING_SEED = 0x6a6f696e;
const JOINING_EVERY_MS = 1_500;
const RESCALED_SHARE = 0.6;

/** Draws `count` workloads of the recipes, other than the one named `except`. */
export function recipeWorkloads(seed: number, count: number, except?: string): string[] {
  const names = RECIPE_WORKLOADS.map(({ name }) => name).filter((name) => name !== except);
  return shuffled(names, new SimRandom(seed ^ RECIPES_SEED)).slice(0, count);
}

export function withRecipes(seed: number, options: PlanOptions, general: (options: PlanOptions) => Plan): Plan {
  const plan = general({ workloads: recipeWorkloads(seed, WORKLOADS_AT_ONCE), ...options });
  return options.faults === undefined ? withJoining(plan) : plan;
}

/** The members manage their membership themselves, so the faults in which an operator does are replaced. */
export function withJoining(plan: Plan): Plan {
  const random = new SimRandom(plan.seed ^ JOINING_SEED);
  const kinds: FaultKind[] = random.float() < RESCALED_SHARE ? ['loseVolume', 'rescale'] : ['loseVolume'];
  const faults: Fault[] = [
    ...plan.faults.filter(({ kind }) => !MANUAL_FAULTS.includes(kind)),
    ...generateFaults({ seed: random.below(2 ** 31), lengthMs: plan.safetyMs, kinds, everyMs: JOINING_EVERY_MS }),
    { kind: 'emptyQuorum', atMs: 0, forMs: 0, seed: random.below(2 ** 31) },
  ];
  return { ...plan, faults, limits: { ...tightPlacement(random), ...plan.limits } };
}
