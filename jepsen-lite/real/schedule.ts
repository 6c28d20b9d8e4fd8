// Fault schedules for real clusters. The seed determines the schedule, but real processes react differently in each
// run.

import { SimRandom } from '../runtime/random.js';
import { CALM_FAULTS, type PlannedFault, REAL_FAULTS, type RealFaultKind } from './faults.js';

/** Delay before the first fault, so that the cluster does some work first. */
const FIRST_MS = 1_000;

interface ScheduleOptions {
  readonly seed: number;
  readonly lengthMs: number;
  /** Kinds to draw from. */
  readonly kinds: readonly RealFaultKind[];
  /** Mean gap between the end of a fault and the start of the next, unless they overlap. */
  readonly pauseMs: number;
  /** Length of a first part that has only faults which must cause no election. Default 0. */
  readonly calmMs?: number | undefined;
}

export function schedule({ calmMs = 0, ...options }: ScheduleOptions): PlannedFault[] {
  const random = new SimRandom(options.seed);
  const rest = draw({ ...options, lengthMs: options.lengthMs - calmMs }, random);
  const kinds = options.kinds.filter((kind) => CALM_FAULTS.includes(kind));
  const calm = draw({ ...options, kinds, lengthMs: calmMs }, random);
  return [...calm, ...rest.map((fault) => ({ ...fault, atMs: calmMs + fault.atMs }))];
}

/** Uses every kind once before repeating any, so that short runs cover many kinds. */
function draw(options: ScheduleOptions, random: SimRandom): PlannedFault[] {
  const faults: PlannedFault[] = [];
  if (options.kinds.length === 0) return faults;
  const left: RealFaultKind[] = [];
  let atMs = FIRST_MS + random.float() * options.pauseMs;
  while (atMs < options.lengthMs) {
    if (left.length === 0) left.push(...options.kinds);
    const kind = take(left, random);
    const [least, spread] = REAL_FAULTS[kind].forMs;
    const forMs = Math.round(Math.min(least + random.float() * spread, options.lengthMs - atMs));
    faults.push({ kind, atMs: Math.round(atMs), forMs, seed: random.below(2 ** 31) });
    // A third of the faults overlap with the previous one.
    atMs += random.float() < 1 / 3 ? random.float() * forMs : forMs + random.float() * 2 * options.pauseMs;
    atMs += 50;
  }
  return faults;
}

function take(left: RealFaultKind[], random: SimRandom): RealFaultKind {
  let dice = random.float() * left.reduce((sum, kind) => sum + REAL_FAULTS[kind].weight, 0);
  const at = left.findIndex((kind) => {
    dice -= REAL_FAULTS[kind].weight;
    return dice < 0;
  });
  return left.splice(Math.max(0, at), 1)[0] as RealFaultKind;
}
