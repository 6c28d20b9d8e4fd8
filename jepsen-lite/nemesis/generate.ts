// Generates fault schedules from a seed.

import { SimRandom } from '../runtime/random.js';
import {
  CLOCK_FAULTS,
  CREDENTIAL_FAULTS,
  DISK_FAULTS,
  FAULTS,
  type Fault,
  type FaultKind,
  GROWTH_FAULTS,
  JOIN_FAULTS,
  LATER_FAULTS,
  MEMBER_FAULTS,
  OPERATION_FAULTS,
  PARTIAL_FAULTS,
  ROUTING_FAULTS,
  TRANSIENT_FAULTS,
  VOLUME_FAULTS,
  WRITE_FAULTS,
} from './types.js';

/** Relative frequency of a fault kind, and its duration in ms: a minimum plus a random part of up to `spread`. */
interface Shape {
  readonly weight: number;
  readonly forMs: readonly [least: number, spread: number];
}

const SHAPES: Readonly<Record<FaultKind, Shape>> = {
  isolate: { weight: 6, forMs: [300, 5_000] },
  isolateLeader: { weight: 6, forMs: [300, 5_000] },
  halves: { weight: 4, forMs: [500, 5_000] },
  majorityRing: { weight: 3, forMs: [1_000, 5_000] },
  bridge: { weight: 3, forMs: [1_000, 5_000] },
  oneWay: { weight: 4, forMs: [300, 4_000] },
  delay: { weight: 4, forMs: [500, 4_000] },
  reset: { weight: 5, forMs: [0, 0] },
  repeatedResets: { weight: 4, forMs: [500, 4_000] },
  narrowLinks: { weight: 5, forMs: [1_000, 6_000] },
  stalls: { weight: 4, forMs: [500, 5_000] },
  cutLink: { weight: 3, forMs: [2_000, 12_000] },
  blackhole: { weight: 3, forMs: [0, 0] },
  oneSidedDials: { weight: 3, forMs: [1_000, 6_000] },
  duplicate: { weight: 3, forMs: [500, 5_000] },
  reorder: { weight: 3, forMs: [500, 5_000] },
  lateOutcomes: { weight: 4, forMs: [1_000, 5_000] },
  clientsCut: { weight: 4, forMs: [300, 4_000] },
  clientsDelay: { weight: 3, forMs: [300, 4_000] },
  drift: { weight: 3, forMs: [1_000, 8_000] },
  wildDrift: { weight: 1, forMs: [1_000, 8_000] },
  clockJump: { weight: 2, forMs: [0, 0] },
  clockStep: { weight: 2, forMs: [500, 5_000] },
  freeze: { weight: 5, forMs: [300, 4_500] },
  longPause: { weight: 3, forMs: [4_500, 4_000] },
  flapping: { weight: 3, forMs: [2_000, 6_000] },
  freezeClient: { weight: 2, forMs: [300, 4_500] },
  block: { weight: 3, forMs: [500, 4_000] },
  slowLoop: { weight: 3, forMs: [500, 4_000] },
  crash: { weight: 8, forMs: [50, 4_000] },
  crashLeader: { weight: 8, forMs: [50, 4_000] },
  crashSome: { weight: 3, forMs: [50, 3_000] },
  crashAll: { weight: 3, forMs: [50, 1_500] },
  crashLoop: { weight: 4, forMs: [1_000, 5_000] },
  crashBetweenWrites: { weight: 4, forMs: [100, 2_000] },
  slowDisk: { weight: 4, forMs: [300, 4_000] },
  slowSyncs: { weight: 3, forMs: [1_000, 8_000] },
  fullDisk: { weight: 2, forMs: [300, 3_000] },
  hungDisk: { weight: 3, forMs: [1_000, 7_000] },
  diskFills: { weight: 2, forMs: [500, 6_000] },
  failSync: { weight: 2, forMs: [300, 3_000] },
  ioErrors: { weight: 4, forMs: [50, 3_000] },
  flipBit: { weight: 2, forMs: [1_000, 5_000] },
  misdirect: { weight: 2, forMs: [500, 4_000] },
  moveLeader: { weight: 4, forMs: [0, 0] },
  compact: { weight: 5, forMs: [0, 0] },
  changePassword: { weight: 5, forMs: [1, 1_500] },
  replaceMember: { weight: 3, forMs: [0, 0] },
  loseMember: { weight: 2, forMs: [0, 0] },
  extraMember: { weight: 3, forMs: [500, 4_000] },
  moveReplica: { weight: 4, forMs: [0, 0] },
  refactor: { weight: 2, forMs: [0, 0] },
  reroute: { weight: 4, forMs: [500, 4_000] },
  settle: { weight: 1, forMs: [0, 0] },
  moveSlots: { weight: 4, forMs: [500, 4_000] },
  emptyDisk: { weight: 3, forMs: [0, 0] },
  emptyMajority: { weight: 1, forMs: [0, 0] },
  replaceChain: { weight: 1, forMs: [0, 0] },
  maintain: { weight: 4, forMs: [300, 2_500] },
  moveBoth: { weight: 4, forMs: [2_000, 4_000] },
  rollBackVolume: { weight: 3, forMs: [0, 0] },
  cloneVolume: { weight: 1, forMs: [0, 0] },
  loseVolume: { weight: 3, forMs: [0, 0] },
  rescale: { weight: 2, forMs: [0, 0] },
  emptyQuorum: { weight: 1, forMs: [0, 0] },
};

export const FAULT_KINDS = Object.keys(FAULTS) as readonly FaultKind[];
/** Fault kinds that have their own random streams, and so are excluded from the default mix. */
const DRAWN_SEPARATELY: readonly FaultKind[] = [
  ...CLOCK_FAULTS,
  ...CREDENTIAL_FAULTS,
  ...DISK_FAULTS,
  ...PARTIAL_FAULTS,
  ...TRANSIENT_FAULTS,
  ...VOLUME_FAULTS,
  ...MEMBER_FAULTS,
  ...LATER_FAULTS,
  ...WRITE_FAULTS,
  ...ROUTING_FAULTS,
  ...GROWTH_FAULTS,
  ...OPERATION_FAULTS,
  ...JOIN_FAULTS,
];
export const USUAL_KINDS = FAULT_KINDS.filter((kind) => !DRAWN_SEPARATELY.includes(kind));

interface ScheduleOptions {
  readonly seed: number;
  readonly lengthMs: number;
  /** Fault kinds to draw from. */
  readonly kinds: readonly FaultKind[];
  /** Mean time between the starts of two faults, in ms. */
  readonly everyMs: number;
}

export function generateFaults(options: ScheduleOptions): Fault[] {
  const random = new SimRandom(options.seed);
  const faults: Fault[] = [];
  let atMs = random.float() * options.everyMs;
  while (atMs < options.lengthMs) {
    const kind = draw(options.kinds, random);
    const [least, spread] = SHAPES[kind].forMs;
    const forMs = Math.round(least + random.float() * spread);
    faults.push({ kind, atMs: Math.round(atMs), forMs, seed: random.below(2 ** 31) });
    // Mix bursts of faults with quiet periods: both find bugs.
    atMs += random.float() < 0.3 ? random.float() * 100 : random.float() * 2.6 * options.everyMs;
  }
  return faults;
}

function draw(kinds: readonly FaultKind[], random: SimRandom): FaultKind {
  let at = random.float() * kinds.reduce((sum, kind) => sum + SHAPES[kind].weight, 0);
  for (const kind of kinds) {
    at -= SHAPES[kind].weight;
    if (at < 0) return kind;
  }
  return kinds.at(-1) as FaultKind;
}
