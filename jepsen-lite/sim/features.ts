// The features that a run combines. Each has its own chance, so over many seeds every compatible pair occurs together.

import { generateFaults } from '../nemesis/generate.js';
import {
  CLOCK_FAULTS,
  CREDENTIAL_FAULTS,
  DISK_FAULTS,
  type Fault,
  type FaultKind,
  JOIN_FAULTS,
  OPERATION_FAULTS,
  PARTIAL_FAULTS,
  VOLUME_FAULTS,
} from '../nemesis/types.js';
import { SimRandom } from '../runtime/random.js';
import { RECIPE_WORKLOADS } from '../workloads/index.js';
import { REGIONS_CLUSTER, regions } from '../workloads/regions.js';
import { restore } from '../workloads/restore.js';
import { drawAge } from './ageing.js';
import { tightPlacement } from './plan-limits.js';
import { FEATURES, type Feature, type Plan, type PlanOptions } from './plan-types.js';
import { recipeWorkloads, withJoining } from './recipes-plan.js';

const FEATURES_SEED = 0x66656174;
const CLOCKS_SEED = 0x636c6f63;
const CLOCKS_EVERY_MS = 2_000;
const DISKS_SEED = 0x6469736b;
const DISKS_EVERY_MS = 2_500;
const PARTIAL_SEED = 0x70617274;
const PARTIAL_EVERY_MS = 1_500;
const VOLUMES_SEED = 0x766f6c73;
const VOLUMES_EVERY_MS = 1_500;
const UPKEEP_SEED = 0x75706b70;
const UPKEEP_EVERY_MS = 1_500;
const UPGRADE_SEED = 0x75706772;
const AGE_SEED = 0x61676564;
const RECIPES_AT_ONCE = 2;
/** 1 January 2026. Wall clocks start here, so that they stay positive after a step back. */
const EPOCH_MS = 1_767_225_600_000;

/** The chance of each feature. Features that make a run expensive are rarer. */
const SHARES: Readonly<Record<Feature, number>> = {
  authentication: 0.5,
  jwt: 0.5,
  encryption: 0.4,
  placement: 0.2,
  backup: 0.25,
  join: 0.35,
  clocks: 0.5,
  recipes: 0.3,
  operations: 0.35,
  disks: 0.3,
  volumes: 0.3,
  upgrade: 0.3,
  partial: 0.35,
  aged: 0.2,
};

/** An operator who replaces members needs --initial-cluster, and the operations choose the cluster's shape. */
const NOT_WITH_OPERATIONS: readonly Feature[] = ['join', 'placement', 'recipes'];

/** Draws the features of a seed, except those that would override one of the options. */
function draw(seed: number, options: PlanOptions): Feature[] {
  const random = new SimRandom(seed ^ FEATURES_SEED);
  const drawn = new Set((Object.keys(FEATURES) as Feature[]).filter((feature) => random.float() < SHARES[feature]));
  const { profile, workloads, faults, nodes, partitions, grows, safetyMs } = options;
  const dropIf = (holds: boolean, ...features: readonly Feature[]): void => {
    if (holds) for (const feature of features) drawn.delete(feature);
  };
  const isShaped = (nodes ?? partitions ?? grows) !== undefined;
  dropIf(!drawn.has('authentication'), 'jwt');
  dropIf(workloads !== undefined, 'placement', 'backup', 'recipes', 'operations');
  dropIf(faults !== undefined, 'placement', 'join', 'clocks', 'operations', 'disks', 'volumes', 'partial');
  dropIf(isShaped, 'placement', 'operations');
  dropIf(nodes !== undefined, 'join');
  dropIf(profile !== undefined, ...NOT_WITH_OPERATIONS, 'operations');
  dropIf(safetyMs !== undefined || NOT_WITH_OPERATIONS.some((feature) => drawn.has(feature)), 'operations');
  return [...drawn];
}

/** Throws a RangeError if the named features contradict each other or the profile. */
export function checkFeatures({ features = [], profile }: PlanOptions): void {
  if (features === 'random') return;
  const named = [...features, profile];
  const other = NOT_WITH_OPERATIONS.find((feature) => named.includes(feature));
  if (named.includes('operations') && other !== undefined)
    throw new RangeError(`"operations" cannot be combined with "${other}"`);
}

/** Adds the features to the plan that `build` makes. Without features, that plan is returned as it is. */
export function withFeatures(seed: number, options: PlanOptions, build: (options: PlanOptions) => Plan): Plan {
  checkFeatures(options);
  if (options.features === undefined || options.features.length === 0) return build(options);
  const on = new Set(options.features === 'random' ? draw(seed, options) : options.features);
  const built = build({
    ...(on.has('recipes') && { workloads: recipeWorkloads(seed, RECIPES_AT_ONCE, regions.name) }),
    ...options,
    ...(on.has('operations') && { profile: 'operations' }),
    ...(on.has('encryption') && { encrypted: true }),
    ...(on.has('placement') && REGIONS_CLUSTER),
  });
  const joined = on.has('join') && !hasFault(built, JOIN_FAULTS) ? withJoining(built) : built;
  const upgraded = on.has('upgrade') ? withUpgrade(joined) : joined;
  const plan = on.has('volumes') ? withVolumes(upgraded) : upgraded;
  const added = [...(on.has('placement') ? [regions.name] : []), ...(on.has('backup') ? [restore.name] : [])];
  // The workloads of the features take the place of drawn ones, so that a run does not cost more.
  const kept = options.workloads ?? plan.workloads.slice(0, Math.max(1, plan.workloads.length - added.length));
  const faultsOf = (feature: Feature, salt: number, kinds: readonly FaultKind[], everyMs: number) =>
    on.has(feature) ? generateFaults({ seed: seed ^ salt, lengthMs: plan.safetyMs, kinds, everyMs }) : [];
  const hasUsers = on.has('authentication') || on.has('jwt');
  const needsUpkeep = options.faults === undefined && hasRecipes(kept);
  return {
    ...plan,
    workloads: [...new Set([...kept, ...added])],
    faults: [
      ...plan.faults,
      ...faultsOf('clocks', CLOCKS_SEED, CLOCK_FAULTS, CLOCKS_EVERY_MS),
      ...faultsOf('disks', DISKS_SEED, DISK_FAULTS, DISKS_EVERY_MS),
      ...faultsOf('partial', PARTIAL_SEED, PARTIAL_FAULTS, PARTIAL_EVERY_MS),
      ...(needsUpkeep ? upkeepFaults(plan, hasUsers) : []),
    ],
    epochMs: EPOCH_MS,
    ...(on.has('aged') && { age: drawAge(new SimRandom(seed ^ AGE_SEED)) }),
    ...(hasUsers && { tokens: on.has('jwt') ? 'jwt' : 'simple' }),
  };
}

const hasRecipes = (workloads: readonly string[]): boolean =>
  RECIPE_WORKLOADS.some((workload) => workload !== regions && workloads.includes(workload.name));

/** The long-lived objects of the recipes must outlast what operators do routinely. */
function upkeepFaults({ seed, safetyMs }: Plan, hasUsers: boolean): Fault[] {
  const kinds: FaultKind[] = ['compact', ...(hasUsers ? CREDENTIAL_FAULTS : [])];
  return generateFaults({ seed: seed ^ UPKEEP_SEED, lengthMs: safetyMs, kinds, everyMs: UPKEEP_EVERY_MS });
}

/** The upgrade ends in the middle half of the faults. */
function withUpgrade(plan: Plan): Plan {
  const random = new SimRandom(plan.seed ^ UPGRADE_SEED);
  const upgradeAtMs = Math.round(plan.safetyMs * (0.2 + 0.5 * random.float()));
  return { ...plan, upgradeAtMs };
}

function withVolumes(plan: Plan): Plan {
  const seed = plan.seed ^ VOLUMES_SEED;
  // A rolled-back member is replaced, and the operations need to know which members are founders.
  const rollsBack = !hasFault(plan, OPERATION_FAULTS);
  const kinds: readonly FaultKind[] = rollsBack ? VOLUME_FAULTS : ['cloneVolume'];
  const faults = generateFaults({ seed, lengthMs: plan.safetyMs, kinds, everyMs: VOLUMES_EVERY_MS });
  const limits = { ...(rollsBack && tightPlacement(new SimRandom(seed))), ...plan.limits };
  return { ...plan, faults: [...plan.faults, ...faults], limits };
}

const hasFault = ({ faults }: Plan, kinds: readonly FaultKind[]): boolean =>
  faults.some(({ kind }) => kinds.includes(kind));

/** The features that a plan has, including `partitions` if it has several. */
export function featuresOf(plan: Plan): string[] {
  const has: Readonly<Record<Feature | 'partitions', boolean>> = {
    authentication: plan.tokens !== undefined,
    jwt: plan.tokens === 'jwt',
    encryption: plan.encrypted === true,
    partitions: plan.partitions > 1,
    placement: plan.workloads.includes(regions.name),
    backup: plan.workloads.includes(restore.name),
    join: hasFault(plan, JOIN_FAULTS),
    clocks: hasFault(plan, CLOCK_FAULTS),
    recipes: hasRecipes(plan.workloads),
    operations: hasFault(plan, OPERATION_FAULTS),
    disks: hasFault(plan, DISK_FAULTS),
    volumes: hasFault(plan, VOLUME_FAULTS),
    upgrade: plan.upgradeAtMs !== undefined,
    partial: hasFault(plan, PARTIAL_FAULTS),
    aged: plan.age !== undefined,
  };
  return Object.entries(has).flatMap(([name, isOn]) => (isOn ? [name] : []));
}
