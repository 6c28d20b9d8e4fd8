// Everything that a seed determines before a run starts, as data: it can be printed, stored, shrunk and run again.

import { FAULT_KINDS, generateFaults, USUAL_KINDS } from '../nemesis/generate.js';
import {
  type Fault,
  type FaultKind,
  LATER_FAULTS,
  MEMBER_FAULTS,
  ROUTING_FAULTS,
  WRITE_FAULTS,
} from '../nemesis/types.js';
import { SimRandom } from '../runtime/random.js';
import { LATER_WORKLOADS, USUAL_WORKLOADS, workloadNamed } from '../workloads/index.js';
import { REGIONS_CLUSTER, regions } from '../workloads/regions.js';
import { withFeatures } from './features.js';
import { withOperations } from './operations-plan.js';
import {
  smallPages,
  smallSegments,
  smallTables,
  tightCheckpoints,
  tightDeletions,
  tightLimits,
  tightParts,
  tightPlacement,
  withAllLimits,
} from './plan-limits.js';
import type { Plan, PlanOptions } from './plan-types.js';
import { withRecipes } from './recipes-plan.js';
import { checkLimits } from './tight-limits.js';

export { FEATURES, type Feature, type Plan, type PlanOptions, PROFILES, type Profile } from './plan-types.js';

const WORKLOADS_AT_ONCE = 2;
/** Limits are drawn from a separate random stream. */
const LIMITS_SEED = 0x6c696d74;
const CHECKPOINTS_SEED = 0x63686b70;
const DELETIONS_SEED = 0x64656c73;
const SEGMENTS_SEED = 0x7365676d;
/** Share of the eligible plans that have membership changes, and the mean time between changes. */
const MEMBER_SHARE = 0.25;
const MEMBER_EVERY_MS = 1_500;
/** Share of plans with `LATER_FAULTS`, the mean time between them, and the seed of their random stream. */
const LATER_SHARE = 0.15;
const LATER_EVERY_MS = 2_500;
const LATER_SEED = 0x6c617465;
/** Share, mean interval and seed of crashes between two writes. */
const WRITES_SHARE = 0.3;
const WRITES_EVERY_MS = 1_000;
const WRITES_SEED = 0x77726974;
const LATER_WORKLOADS_SEED = 0x6c777264;
const LATER_WORKLOADS_SHARE = 0.2;
/** Share, mean interval and seed of routing changes, and the workloads whose keys they move. */
const ROUTING_SHARE = 0.2;
const ROUTING_EVERY_MS = 1_500;
const ROUTING_SEED = 0x726f7574;
const ROUTED_WORKLOADS: readonly string[] = ['cells', 'register'];
/** Share of the multi-partition clusters that start with one partition and grow. */
const GROWTH_SHARE = 0.2;
const GROWTH_SEED = 0x67726f77;
/** Partition counts to draw from. A single partition assigns its own revisions, without the sequencer. */
const PARTITIONS = [1, 2, 4, 8];
const PARTS_SEED = 0x72657374;
const PAGES_SEED = 0x70616765;
const PARTITIONS_SEED = 0x70617274;
const ENCRYPTION_SEED = 0x656e6372;
const PIPELINING_SEED = 0x70697065;
const STRAIGHT_SEED = 0x73747261;
const SAFETY_MS: readonly [least: number, spread: number] = [4_000, 5_000];

export function makePlan(seed: number, options: PlanOptions = {}): Plan {
  const plan = withFeatures(seed, options, (chosen) => planOfProfile(seed, chosen));
  return options.allLimits === true ? withAllLimits(plan) : plan;
}

function planOfProfile(seed: number, options: PlanOptions): Plan {
  if (options.profile === undefined) return generalPlan(seed, options);
  const general = (chosen: PlanOptions): Plan => generalPlan(seed, chosen);
  return options.profile === 'recipes' ? withRecipes(seed, options, general) : withOperations(seed, options, general);
}

function generalPlan(seed: number, given: PlanOptions): Plan {
  const options = given.workloads?.includes(regions.name) === true ? { ...given, ...REGIONS_CLUSTER } : given;
  const random = new SimRandom(seed);
  // Always draw these values, in this order, so that setting one option changes nothing else in the plan.
  const nodes = random.float() < 0.8 ? 3 : 5;
  const workloads = pickWorkloads(random);
  const safetyMs = Math.round(SAFETY_MS[0] + random.float() * SAFETY_MS[1]);
  const short = random.float() < 0.5 || options.shortLog === true;
  const [snapshotCount, catchUpEntries] = [40 + random.below(160), 5 + random.below(40)];
  const everyMs = 400 + random.float() * 1_400;
  const picked = pickKinds(options.faults ?? USUAL_KINDS, random);
  const kinds = options.allFaults === true ? (options.faults ?? USUAL_KINDS) : picked;
  const faultSeed = random.below(2 ** 31);
  const lengthMs = options.safetyMs ?? safetyMs;
  const memberSeed = random.below(2 ** 31);
  const changesMembers = random.float() < MEMBER_SHARE && options.faults === undefined;
  const partitions = options.partitions ?? pickPartitions(new SimRandom(seed ^ PARTITIONS_SEED));
  const growth = new SimRandom(seed ^ GROWTH_SEED);
  const grows = options.grows ?? (partitions > 1 && options.faults === undefined && growth.float() < GROWTH_SHARE);
  const mayReroute = partitions > 1 && options.faults === undefined;
  const rerouting = mayReroute ? routingFaults(new SimRandom(seed ^ ROUTING_SEED), lengthMs) : [];
  const faults = [
    ...generateFaults({ seed: faultSeed, lengthMs, kinds, everyMs }),
    ...rerouting,
    ...(grows
      ? [{ kind: 'settle', atMs: growth.below(lengthMs), forMs: 0, seed: growth.below(2 ** 31) } as const]
      : []),
    ...(changesMembers ? memberFaults(memberSeed, lengthMs) : []),
    ...(options.faults === undefined ? laterFaults(new SimRandom(seed ^ LATER_SEED), lengthMs) : []),
    ...(options.faults === undefined ? writeFaults(new SimRandom(seed ^ WRITES_SEED), lengthMs) : []),
  ];
  const moves = faults.some((f) => MEMBER_FAULTS.includes(f.kind));
  const movesKeys = faults.some((f) => ROUTING_FAULTS.includes(f.kind));
  return {
    seed,
    nodes: options.nodes ?? nodes,
    partitions,
    ...(grows && { grows }),
    workloads: options.workloads ?? [
      ...(rerouting.length > 0 ? ROUTED_WORKLOADS : workloads),
      ...laterWorkloads(new SimRandom(seed ^ LATER_WORKLOADS_SEED)),
    ],
    safetyMs: lengthMs,
    faults,
    snapshotCount: short ? snapshotCount : 10_000,
    catchUpEntries: short ? catchUpEntries : 5_000,
    pipelining: new SimRandom(seed ^ PIPELINING_SEED).float() < 0.5,
    routing: new SimRandom(seed ^ STRAIGHT_SEED).float() < 0.5,
    ...(options.encrypted === true && { encrypted: true }),
    limits: {
      ...(options.encrypted === true ? smallTables(new SimRandom(seed ^ ENCRYPTION_SEED)) : {}),
      ...(grows ? { partitionsGrownMax: partitions } : {}),
      ...tightLimits(new SimRandom(seed ^ LIMITS_SEED)),
      ...tightDeletions(new SimRandom(seed ^ DELETIONS_SEED)),
      ...smallSegments(new SimRandom(seed ^ SEGMENTS_SEED)),
      ...(options.workloads?.includes('lease-checkpoints') && tightCheckpoints(new SimRandom(seed ^ CHECKPOINTS_SEED))),
      ...(moves ? tightPlacement(new SimRandom(memberSeed)) : {}),
      ...(moves ? tightParts(new SimRandom(memberSeed ^ PARTS_SEED)) : {}),
      ...(movesKeys ? smallPages(new SimRandom(seed ^ PAGES_SEED)) : {}),
    },
  };
}

const pickPartitions = (random: SimRandom): number => PARTITIONS[random.below(PARTITIONS.length)] as number;

const memberFaults = (seed: number, lengthMs: number): Fault[] =>
  generateFaults({ seed, lengthMs, kinds: MEMBER_FAULTS, everyMs: MEMBER_EVERY_MS });

function laterFaults(random: SimRandom, lengthMs: number): Fault[] {
  if (random.float() >= LATER_SHARE) return [];
  return generateFaults({ seed: random.below(2 ** 31), lengthMs, kinds: LATER_FAULTS, everyMs: LATER_EVERY_MS });
}

function writeFaults(random: SimRandom, lengthMs: number): Fault[] {
  if (random.float() >= WRITES_SHARE) return [];
  return generateFaults({ seed: random.below(2 ** 31), lengthMs, kinds: WRITE_FAULTS, everyMs: WRITES_EVERY_MS });
}

function routingFaults(random: SimRandom, lengthMs: number): Fault[] {
  if (random.float() >= ROUTING_SHARE) return [];
  const seed = random.below(2 ** 31);
  return generateFaults({ seed, lengthMs, kinds: ROUTING_FAULTS, everyMs: ROUTING_EVERY_MS });
}

function pickWorkloads(random: SimRandom): string[] {
  const names = USUAL_WORKLOADS.map((w) => w.name);
  return Array.from({ length: WORKLOADS_AT_ONCE }, () => names.splice(random.below(names.length), 1)[0] as string);
}

const laterWorkloads = (random: SimRandom): string[] =>
  LATER_WORKLOADS.filter(() => random.float() < LATER_WORKLOADS_SHARE).map((w) => w.name);

/** A few fault kinds per run find more bugs than all kinds at once, which mask each other. */
function pickKinds(kinds: readonly FaultKind[], random: SimRandom): FaultKind[] {
  const share = 0.15 + random.float() * 0.35;
  const picked = kinds.filter(() => random.float() < share);
  const one = kinds[random.below(kinds.length)] as FaultKind;
  return picked.length > 0 ? picked : [one];
}

/** Validates a plan that was read from a file. Throws a RangeError that says what is wrong. */
export function parsePlan(value: unknown): Plan {
  const plan = (value ?? {}) as Partial<Plan>;
  for (const field of ['seed', 'nodes', 'safetyMs', 'snapshotCount', 'catchUpEntries'] as const) {
    if (!Number.isFinite(plan[field])) throw new RangeError(`invalid plan: "${field}" is not a number`);
  }
  const { workloads, faults } = plan;
  if (!Array.isArray(workloads) || !Array.isArray(faults)) {
    throw new RangeError('invalid plan: it needs lists of "workloads" and "faults"');
  }
  if (![undefined, 'simple', 'jwt'].includes(plan.tokens))
    throw new RangeError('invalid plan: "tokens" is neither "simple" nor "jwt"');
  if (!Number.isFinite(plan.epochMs ?? 0)) throw new RangeError('invalid plan: "epochMs" is not a number');
  if (!Number.isFinite(plan.upgradeAtMs ?? 0)) throw new RangeError('invalid plan: "upgradeAtMs" is not a number');
  const { age } = plan;
  for (const field of age === undefined ? [] : (['index', 'term', 'revision', 'uptimeMs', 'formerMembers'] as const)) {
    if (!Number.isSafeInteger(age?.[field])) throw new RangeError(`invalid plan: "age.${field}" is not an integer`);
  }
  if (!Array.isArray(plan.memberLimits ?? [])) throw new RangeError('invalid plan: "memberLimits" is not a list');
  for (const limits of [plan.limits, ...(plan.memberLimits ?? [])]) checkLimits(limits ?? {});
  for (const name of workloads) workloadNamed(name);
  for (const { kind, atMs, forMs, seed } of faults as readonly Fault[]) {
    if (!FAULT_KINDS.includes(kind)) throw new RangeError(`there is no fault "${kind}"`);
    if (![atMs, forMs, seed].every(Number.isFinite)) {
      throw new RangeError(`a fault "${kind}" lacks one of the numbers "atMs", "forMs" and "seed"`);
    }
  }
  return plan as Plan;
}
