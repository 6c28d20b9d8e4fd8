// A small cluster rarely reaches the server's limits within seconds, yet bugs hide at those limits. Some runs therefore
// tighten them (FoundationDB's simulation calls such settings knobs).

import { crc32 } from 'node:zlib';
import type { Effect, VariedLimit } from '../../src/constants/declare.js';
import { declaredLimits, type LimitName, limits } from '../../src/limits.js';
import { isLimitEverywhere, setLimits, setMemberLimits, type TightLimits } from '../runtime/member-limits.js';
import { SimRandom } from '../runtime/random.js';

export type { TightLimits };

export interface DrawnLimits {
  readonly shared: TightLimits;
  /** The local limits of each machine, in the order in which the machines are created. */
  readonly members: readonly TightLimits[];
}

interface DrawOptions {
  /** Default: 1. */
  readonly members?: number;
  /** The effects that the workload tolerates. Default: `slows`. */
  readonly effects?: readonly Effect[];
  /** Limits that every member draws from the test range, whatever the seed selects. */
  readonly always?: readonly LimitName[];
}

const VARIED = new Map(
  Object.entries(declaredLimits).filter(([, limit]) => limit.scope !== 'fixed') as [LimitName, VariedLimit][],
);
const NOTICED = [...VARIED].filter(([, { effect }]) => effect !== undefined);
/** The share of the limits that a seed varies. Some bugs need several tight limits, and others are masked by one. */
const VARIED_SHARES = [0.1, 0.3, 0.6, 0.9];
/** How often a selected limit keeps its production value, and how often it lies between that and its test range. */
const PRODUCTION_SHARE = 0.1;
const BETWEEN_SHARE = 0.2;

/** Draws the limits of a seed. Each limit has its own random stream, so a new limit does not change the others. */
export function drawLimits(seed: number, options: DrawOptions = {}): DrawnLimits {
  const { effects = ['slows'], always = [] } = options;
  const randomOf = (name: string): SimRandom => new SimRandom(crc32(name, seed >>> 0));
  const share = VARIED_SHARES[randomOf('limits').below(VARIED_SHARES.length)] as number;
  const shared: TightLimits = {};
  const members = Array.from({ length: options.members ?? 1 }, (): TightLimits => ({}));
  for (const [name, limit] of VARIED) {
    const random = randomOf(name);
    const isSelected = random.float() < share && (limit.effect === undefined || effects.includes(limit.effect));
    for (const values of limit.scope === 'shared' ? [shared] : members) {
      if (always.includes(name)) values[name] = inRange(limit, random);
      else if (isSelected) values[name] = anyValue(limit, random);
    }
  }
  return { shared, members };
}

const inRange = ({ range: [least, most] }: VariedLimit, random: SimRandom): number =>
  least + random.below(most - least + 1);

function anyValue(limit: VariedLimit, random: SimRandom): number {
  const [choice, tight] = [random.float(), inRange(limit, random)];
  if (choice < PRODUCTION_SHARE) return limit.value;
  if (choice >= PRODUCTION_SHARE + BETWEEN_SHARE) return tight;
  // Every order of magnitude is equally likely.
  return Math.round((tight + 1) * ((limit.value + 1) / (tight + 1)) ** random.float()) - 1;
}

/** Like `withLimits`, and every `SimNode` runs with the limits of its member. */
export function withDrawnLimits<T>({ shared, members }: DrawnLimits, fn: () => Promise<T>): Promise<T> {
  return withLimits(shared, async () => {
    setMemberLimits(members);
    try {
      return await fn();
    } finally {
      setMemberLimits([]);
    }
  });
}

/** Draws each of these limits from its test range. */
export function tightValues(names: readonly LimitName[], random: SimRandom): TightLimits {
  const values: TightLimits = {};
  for (const name of names) {
    const limit = VARIED.get(name);
    if (limit === undefined) throw new RangeError(`the limit "${name}" has no test range`);
    values[name] = inRange(limit, random);
  }
  return values;
}

/** Throws a RangeError for an unknown limit or a value that is not a number. */
export function checkLimits(tight: TightLimits): void {
  for (const [name, value] of Object.entries(tight)) {
    // A plan also sets the size to which its cluster grows.
    if (!VARIED.has(name as LimitName) && name !== 'partitionsGrownMax')
      throw new RangeError(`there is no limit "${name}" that a plan can tighten`);
    if (!Number.isFinite(value)) throw new RangeError(`the limit "${name}" is not a number`);
  }
}

/** Runs `fn` with tighter limits. Limits are global to the process, so nothing else may run meanwhile. */
export async function withLimits<T>(tight: TightLimits, fn: () => Promise<T>): Promise<T> {
  const all = limits as Record<LimitName, number>;
  const before = { ...limits };
  Object.assign(all, tight);
  try {
    return await fn();
  } finally {
    Object.assign(all, before);
  }
}

/**
 * Restores the local limits that have an `Effect`. Call it when the faults end, before liveness is checked. Shared limits
 * stay, because a replica that lags must apply its entries with the same values as the others.
 */
export function restoreCatchUpSpeed(): void {
  const noticed = NOTICED.filter(([, { scope }]) => scope === 'local');
  setLimits(Object.fromEntries(noticed.map(([name, { value }]) => [name, value])));
}

/** Frequent checkpoints of a leftover lease would keep its group awake. Call it only when no lease is renewed any more. */
export function restoreCheckpointInterval(): void {
  const interval = VARIED.get('leaseCheckpointIntervalMs');
  if (interval !== undefined) setLimits({ leaseCheckpointIntervalMs: interval.value });
}

/** Whether a limit that has an `Effect` differs from its production value. */
export const hasTightLimit = (scope: VariedLimit['scope']): boolean =>
  NOTICED.some(([name, limit]) => limit.scope === scope && !isLimitEverywhere(name, limit.value));
