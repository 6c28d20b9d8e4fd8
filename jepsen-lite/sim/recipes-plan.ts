// The `recipes` profile: the usual faults, with the workloads of the client recipes instead of the usual workloads.

import { shuffled } from '../nemesis/partitions.js';
import { SimRandom } from '../runtime/random.js';
import { RECIPE_WORKLOADS } from '../workloads/index.js';
import type { Plan, PlanOptions } from './plan-types.js';

const RECIPES_SEED = 0x72656370;
const WORKLOADS_AT_ONCE = 3;

export function withRecipes(seed: number, options: PlanOptions, general: (options: PlanOptions) => Plan): Plan {
  const names = RECIPE_WORKLOADS.map(({ name }) => name);
  const workloads = shuffled(names, new SimRandom(seed ^ RECIPES_SEED)).slice(0, WORKLOADS_AT_ONCE);
  return general({ workloads, ...options });
}
