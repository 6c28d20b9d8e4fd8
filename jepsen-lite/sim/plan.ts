// Everything that a seed decides before a run begins, as data: it can be printed, stored, shrunk and run again.

import { SimRandom } from '../../src/runtime/sim/random.js';
import { FAULT_KINDS, generateFaults, USUAL_KINDS } from '../nemesis/generate.js';
import {
  type Fault,
  type FaultKind,
  LATER_FAULTS,
  MEMBER_FAULTS,
  ROUTING_FAULTS,
  WRITE_FAULTS,
} from '../nemesis/types.js';
import { LATER_WORKLOADS, USUAL_WORKLOADS, workloadNamed } from '../workloads/index.js';
import { withOperations } from './operations-plan.js';
import {
  checkLimits,
  smallPages,
  smallTables,
  type TightLimits,
  tightLimits,
  tightParts,
  tightPlacement,
} from './tight-limits.js';

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  readonly partitions: number;
  /** It begins with one partition that holds everything; default: no. */
  readonly grows?: boolean;
  /** Names of workloads that run at the same time. */
  readonly workloads: readonly string[];
  /** How long faults are injected, in simulated ms. */
  readonly safetyMs: number;
  readonly faults: readonly Fault[];
  /** Applied entries between snapshots of the state, and log entries kept behind one. */
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  /** Calls of one client share messages; default: no. */
  readonly pipelining?: boolean;
  /** Clients ask the leaders of partitions straight; default: no. */
  readonly routing?: boolean;
  /** Data on disk is encrypted; default: no. */
  readonly encrypted?: boolean;
  /** Bounds of the server that are tighter than in real life; default: none. */
  readonly limits?: TightLimits;
  /** The members get no settings beyond their addresses, and must tolerate the loss of any minority; default: no. */
  readonly defaults?: boolean;
  /** The cluster is bootstrapped with one member and grown to `nodes` before the workloads start; default: no. */
  readonly grownFromOne?: boolean;
  /** Mean pause of a client between two operations, in ms; long plans raise it to stay cheap. */
  readonly pauseMs?: number;
}

/** `operations`: see operations-plan.ts. */
export const PROFILES = ['operations'] as const;
export type Profile = (typeof PROFILES)[number];

export interface PlanOptions {
  /** Default: the general mix of faults. */
  readonly profile?: Profile;
  /** Instead of those that the seed picks. */
  readonly workloads?: readonly string[];
  /** Kinds of faults to pick from; default: all. */
  readonly faults?: readonly FaultKind[];
  readonly nodes?: number;
  readonly partitions?: number;
  readonly grows?: boolean;
  readonly safetyMs?: number;
  /** Every one of these kinds, not the few that the seed picks. */
  readonly allFaults?: boolean;
  /** The log is cut often; default: the seed decides. */
  readonly shortLog?: boolean;
  readonly encrypted?: boolean;
}

const WORKLOADS_AT_ONCE = 2;
/** Limits have random numbers of their own. */
const LIMITS_SEED = 0x6c696d74;
/** Of the plans that may, those in which members come and go, and how often. */
const MEMBER_SHARE = 0.25;
const MEMBER_EVERY_MS = 1_500;
/** The same of the faults, and of the workloads, that came later. */
const LATER_SHARE = 0.15;
const LATER_EVERY_MS = 2_500;
const LATER_SEED = 0x6c617465;
/** The same of crashes between two writes. */
const WRITES_SHARE = 0.3;
const WRITES_EVERY_MS = 1_000;
const WRITES_SEED = 0x77726974;
const LATER_WORKLOADS_SEED = 0x6c777264;
const LATER_WORKLOADS_SHARE = 0.2;
/** The same of routing rules that change, and the workloads whose keys they move. */
const ROUTING_SHARE = 0.2;
const ROUTING_EVERY_MS = 1_500;
const ROUTING_SEED = 0x726f7574;
const ROUTED_WORKLOADS: readonly string[] = ['cells', 'register'];
/** Of clusters with several partitions, those that begin with one. */
const GROWTH_SHARE = 0.2;
const GROWTH_SEED = 0x67726f77;
/** One numbers its writes itself. */
const PARTITIONS = [1, 2, 4, 8];
const PARTS_SEED = 0x72657374;
const PAGES_SEED = 0x70616765;
const PARTITIONS_SEED = 0x70617274;
const ENCRYPTION_SEED = 0x656e6372;
const PIPELINING_SEED = 0x70697065;
const STRAIGHT_SEED = 0x73747261;
const SAFETY_MS: readonly [least: number, spread: number] = [4_000, 5_000];

export function makePlan(seed: number, options: PlanOptions = {}): Plan {
  if (options.profile === undefined) return generalPlan(seed, options);
  return withOperations(seed, options, (chosen) => generalPlan(seed, chosen));
}

function generalPlan(seed: number, options: PlanOptions): Plan {
  const random = new SimRandom(seed);
  // Drawn always and in this order: an option changes nothing else.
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

/** A few kinds a run find more than all of them at once, each of which hides the others. */
function pickKinds(kinds: readonly FaultKind[], random: SimRandom): FaultKind[] {
  const share = 0.15 + random.float() * 0.35;
  const picked = kinds.filter(() => random.float() < share);
  const one = kinds[random.below(kinds.length)] as FaultKind;
  return picked.length > 0 ? picked : [one];
}

/** A plan from a file. Throws RangeError for what is none, with what is wrong. */
export function parsePlan(value: unknown): Plan {
  const plan = (value ?? {}) as Partial<Plan>;
  for (const field of ['seed', 'nodes', 'safetyMs', 'snapshotCount', 'catchUpEntries'] as const) {
    if (!Number.isFinite(plan[field])) throw new RangeError(`this is no plan: its "${field}" is no number`);
  }
  const { workloads, faults } = plan;
  if (!Array.isArray(workloads) || !Array.isArray(faults)) {
    throw new RangeError('this is no plan: it needs lists of "workloads" and "faults"');
  }
  checkLimits(plan.limits ?? {});
  for (const name of workloads) workloadNamed(name);
  for (const { kind, atMs, forMs, seed } of faults as readonly Fault[]) {
    if (!FAULT_KINDS.includes(kind)) throw new RangeError(`there is no fault "${kind}"`);
    if (![atMs, forMs, seed].every(Number.isFinite)) {
      throw new RangeError(`a fault "${kind}" lacks one of the numbers "atMs", "forMs" and "seed"`);
    }
  }
  return plan as Plan;
}
