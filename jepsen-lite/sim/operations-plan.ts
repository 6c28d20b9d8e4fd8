// The `operations` profile: each plan centres on one operator action or accident, and adds a few general faults.

import { generateFaults, USUAL_KINDS } from '../nemesis/generate.js';
import { shuffled } from '../nemesis/partitions.js';
import type { Fault, FaultKind } from '../nemesis/types.js';
import { SimRandom } from '../runtime/random.js';
import { smallPages, tightParts } from './plan-limits.js';
import type { Plan, PlanOptions } from './plan-types.js';

const OPERATIONS_SEED = 0x6f706572;
/** The main fault of a plan. Consecutive seeds cycle through this list. */
const THEMES = ['emptyDisk', 'replaceChain', 'maintain', 'moveBoth', 'emptyMajority'] as const satisfies FaultKind[];
type Theme = (typeof THEMES)[number];

/**
 * Per main fault, the length of the fault phase and the clients' pause, chosen so that a seed costs about one CPU
 * second.
 */
const PACES: Readonly<Record<Theme, { readonly safetyMs: number; readonly pauseMs: number }>> = {
  emptyDisk: { safetyMs: 6_000, pauseMs: 250 },
  replaceChain: { safetyMs: 12_000, pauseMs: 600 },
  maintain: { safetyMs: 3_500, pauseMs: 100 },
  moveBoth: { safetyMs: 3_000, pauseMs: 200 },
  emptyMajority: { safetyMs: 1_500, pauseMs: 150 },
};
const WORKLOADS_AT_ONCE = 2;
/** Fraction of the plans with another main fault that also run maintenance operations. */
const MAINTAINED_SHARE = 0.2;
/** Share of the general faults that is kept: most operations need a quorum to make progress. */
const GENERAL_SHARE = 0.5;

/** Builds the general plan of the same seed, for the given options. */
type General = (options: PlanOptions) => Plan;

function clusterOf(theme: Theme, random: SimRandom): PlanOptions & Pick<Plan, 'defaults' | 'grownFromOne'> {
  const isDefault = random.float() < 0.5;
  const grownFromOne = random.float() < 0.5;
  if (theme === 'moveBoth') return { nodes: 5, partitions: 2 + random.below(3) };
  if (theme === 'maintain') return { encrypted: random.float() < 0.7 };
  if (!isDefault) return {};
  // `emptyMajority` wipes members so that they bootstrap a rival cluster. Only founders do that; added members ask to
  // join. That theme therefore needs a cluster with several founders.
  return { partitions: 1, defaults: true, grownFromOne: grownFromOne && theme !== 'emptyMajority' };
}

function faultsOf(theme: Theme, lengthMs: number, random: SimRandom): Fault[] {
  const seed = random.below(2 ** 31);
  if (theme === 'moveBoth') return [{ kind: theme, atMs: 0, forMs: lengthMs, seed }];
  const first: Fault = { kind: theme, atMs: random.below(500), forMs: theme === 'maintain' ? 1_500 : 0, seed };
  if (theme === 'replaceChain' || theme === 'emptyMajority') return [first];
  const everyMs = theme === 'maintain' ? 1_500 : 4_000;
  return [first, ...generateFaults({ seed: random.below(2 ** 31), lengthMs, kinds: [theme], everyMs })];
}

export function withOperations(seed: number, options: PlanOptions, general: General): Plan {
  const random = new SimRandom(seed ^ OPERATIONS_SEED);
  const theme = THEMES[seed % THEMES.length] as Theme;
  const { defaults: drawn = false, grownFromOne = false, ...cluster } = clusterOf(theme, random);
  const defaults = drawn && options.partitions === undefined;
  const { safetyMs, pauseMs } = PACES[theme];
  const plan = general({ faults: USUAL_KINDS, safetyMs, ...cluster, ...options });
  const faults = [
    ...plan.faults.filter(() => random.float() < GENERAL_SHARE),
    ...faultsOf(theme, plan.safetyMs, random),
    ...(theme !== 'maintain' && random.float() < MAINTAINED_SHARE ? faultsOf('maintain', plan.safetyMs, random) : []),
  ];
  const moveLimits = theme === 'moveBoth' && { ...smallPages(random), ...tightParts(random) };
  return {
    ...plan,
    workloads: options.workloads ?? shuffled(plan.workloads, random).slice(0, WORKLOADS_AT_ONCE),
    // With default settings, revisions are assigned under a leader lease that needs bounded clock drift, which
    // `wildDrift` violates.
    faults: defaults ? faults.filter(({ kind }) => kind !== 'wildDrift') : faults,
    limits: defaults ? {} : { ...plan.limits, ...moveLimits },
    ...(defaults && { defaults }),
    ...(grownFromOne && { grownFromOne }),
    // With default settings each membership change waits 5 s for a healthy cluster.
    pauseMs: defaults && theme === 'replaceChain' ? 4 * pauseMs : pauseMs,
  };
}
