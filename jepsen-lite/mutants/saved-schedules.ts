// Runs that once failed, stored in seeds/. They reproduce bugs that would take thousands of seeds to find again.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectFolder } from '../real/project.js';
import type { SeedRequest, SmallWorld } from '../sim/pool.js';

export interface Kept {
  readonly path: string;
  /** Description of the original failure. */
  readonly was: string;
  /** The mutant that reintroduces the bug. This schedule must fail with it. */
  readonly mutant: string;
  /** The plan of a whole-cluster run. */
  readonly plan?: unknown;
  /** Set instead of `plan` for a small world, which simulates one component and generates its schedule from `seed`. */
  readonly world?: SmallWorld;
  readonly seed?: number;
}

export function keptSchedules(): Kept[] {
  const folder = join(projectFolder(), 'jepsen-lite', 'seeds');
  return readdirSync(folder)
    .map((file) => join(folder, file))
    .map((path) => ({ ...(JSON.parse(readFileSync(path, 'utf8')) as Omit<Kept, 'path'>), path }));
}

export const keptTrial = ({ plan, world, seed = 0 }: Kept): SeedRequest =>
  world === undefined ? { seed, world: 'cluster', plan: {}, savedPlan: plan } : { seed, world, plan: {} };
