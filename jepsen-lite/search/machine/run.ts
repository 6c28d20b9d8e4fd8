// The search world `machine`: the model's workload on one state machine with all its background work. It has no Raft and
// no network, so a request is cheap.

import type { LimitName } from '../../../src/limits.js';
import { SimWorld } from '../../runtime/sim-world.js';
import {
  type DrawnLimits,
  drawLimits,
  restoreCatchUpSpeed,
  tightValues,
  withDrawnLimits,
} from '../../sim/tight-limits.js';
import { show } from '../model/difference.js';
import {
  Dice,
  drawBusyProfile,
  drawContendedProfile,
  drawProfile,
  drawWatchedProfile,
  type Profile,
} from '../model/profile.js';
import { Workload } from '../model/workload.js';
import type { SeedResult } from '../types.js';
import { ACTION_RATES, type Action, ReplicaPair } from './replica-pair.js';

type Trace = (line: string) => void;

/** These make a small store behave like a large one. Many other limits matter only then, so they are tight more often. */
const SIZE_LIMITS: readonly LimitName[] = [
  'bucketKeysMax',
  'mvccCacheBytesMax',
  'spareCacheFactor',
  'massDeletionKeys',
  'massDeletionBytes',
  'massDeletionSliceKeys',
  'historyRevisionEventsMax',
  'inlineValueBytesMax',
  'segmentBytes',
];
/** These make a short range behave like a long one. */
const SCAN_LIMITS: readonly LimitName[] = ['rangeFastPathKeysMax', 'scanCopiedBytesMax', 'keyLogRunEntries'];
/** With these, a short pause of a client overflows its watch buffer and can outlast the history that is kept for it. */
export const BURST_LIMITS: readonly LimitName[] = ['watchStreamBufferBytesMax', 'watchBurstKeptMs'];

interface SeedKind {
  /** The load ends after this many responses, simulated events and changes of keys together. */
  readonly steps: number;
  profile(dice: Dice): Profile;
  limits(seed: number, dice: Dice): DrawnLimits;
}

const SHARES = { varied: 4, contended: 5, busy: 1, watched: 1 };
const KINDS: Record<keyof typeof SHARES, SeedKind> = {
  varied: {
    steps: 15_000,
    profile: drawProfile,
    limits: (seed, dice) => {
      const tightShare = dice.pick([0, 0.5, 0.9, 0.9]);
      const always = [...SIZE_LIMITS, ...SCAN_LIMITS].filter(() => dice.chance(tightShare));
      if (tightShare > 0.5) always.push(...BURST_LIMITS);
      return drawLimits(seed, { members: 2, always });
    },
  },
  // Other tight limits would turn off many of the paths that a large store takes.
  contended: {
    steps: 15_000,
    profile: drawContendedProfile,
    limits: (_, dice) => {
      const isTight = (): boolean => dice.chance(0.8);
      return { shared: {}, members: [1, 2].map(() => tightValues(SIZE_LIMITS.filter(isTight), dice)) };
    },
  },
  watched: {
    steps: 8_000,
    profile: drawWatchedProfile,
    limits: (seed) => drawLimits(seed, { members: 2, always: ['historyRevisionEventsMax', 'massDeletionKeys'] }),
  },
  busy: {
    steps: 100_000,
    profile: drawBusyProfile,
    limits: (_, dice) => ({ shared: { mvccCacheBytesMax: dice.scale(50_000, 10_000_000) }, members: [] }),
  },
};

/** A seed is stuck if no request ends for this long. */
const STUCK_MS = 1_000_000;

export interface MachineOptions {
  /** The length of a short run, which has only a varied or a contended profile. */
  readonly steps?: number;
  /** Replaces these parts of the seed's profile. */
  readonly profile?: Partial<Profile>;
  /** These limits are always drawn from their test ranges. */
  readonly tightLimits?: readonly LimitName[];
}

export function runSeed(seed: number, trace?: Trace, options: MachineOptions = {}): Promise<SeedResult> {
  const dice = new Dice(seed);
  const kind = KINDS[dice.weighted(options.steps === undefined ? SHARES : { ...SHARES, busy: 0, watched: 0 })];
  const { steps = kind.steps, tightLimits } = options;
  const profile = { ...kind.profile(dice), ...options.profile };
  const drawn = tightLimits ? drawLimits(seed, { members: 2, always: tightLimits }) : kind.limits(seed, dice);
  // Here this limit sets only the size of watch responses and their fragments.
  if (dice.chance(0.5)) drawn.shared.requestBytesMax = dice.scale(200, 20_000);
  trace?.(`limits ${JSON.stringify(drawn)}`);
  return withDrawnLimits(drawn, () => run(new SimWorld(seed), dice, profile, steps, trace));
}

async function run(world: SimWorld, dice: Dice, profile: Profile, steps: number, log?: Trace): Promise<SeedResult> {
  const trace = log && ((line: string): void => log(`${world.nowMs.toFixed(2)} ${line}`));
  const rates = dice.swarm(ACTION_RATES);
  const stepsPerAction = steps / Object.values(rates).reduce((sum, rate) => sum + rate);
  trace?.(`profile ${show({ ...profile, rates }, 5_000)}`);

  const pair = new ReplicaPair(world, dice);
  await world.wait(pair.start(), STUCK_MS);
  const workload = new Workload({ world, target: pair, dice, profile, trace });
  const { calls, history } = workload;
  const begin = (action: Action): void => {
    const name = pair.begin(action);
    if (name !== undefined) trace?.(`${action} of the ${name}`);
  };
  let nextActionStep = dice.float() * stepsPerAction;
  const search = async (): Promise<SeedResult> => {
    await workload.run(() => {
      const step = workload.responses + pair.events + history.size;
      if (step >= nextActionStep) {
        begin(dice.weighted(rates));
        // Some actions follow each other closely, so that they overlap.
        nextActionStep = step + 3 * dice.float() ** 2 * stepsPerAction;
      }
      return step >= steps;
    });
    restoreCatchUpSpeed();
    const checked = await workload.finish();
    await pair.finish();
    return checked;
  };

  let result: SeedResult | undefined;
  search().then(
    (checked) => (result = checked),
    (error) => pair.failed('the search', error),
  );
  while (result === undefined && pair.anomalies.length === 0) {
    await world.advance(100);
    if (world.nowMs - (calls.at(-1)?.endMs ?? 0) > STUCK_MS)
      pair.failed('stuck', `a request or one of the actions [${pair.runningActions}] does not end`);
  }
  return { operations: result?.operations ?? 0, anomalies: [...(result ?? workload).anomalies, ...pair.anomalies] };
}
