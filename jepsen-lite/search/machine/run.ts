// The search world `machine`: the model's workload on one state machine with all its background work. It has no Raft and
// no network, so a request is cheap.

import type { LimitName } from '../../../src/limits.js';
import { SimWorld } from '../../runtime/sim-world.js';
import { drawLimits, restoreCatchUpSpeed, withDrawnLimits } from '../../sim/tight-limits.js';
import { show } from '../model/difference.js';
import { Dice, drawProfile, type Profile } from '../model/profile.js';
import { Workload } from '../model/workload.js';
import type { SeedResult } from '../types.js';
import { ACTION_RATES, type Action, ReplicaPair } from './replica-pair.js';

type Trace = (line: string) => void;

/** The load ends after this many requests, simulated events and changes of keys together. */
const STEPS = 40_000;
/** A seed is stuck if no request ends for this long. */
const STUCK_MS = 1_000_000;

export interface MachineOptions {
  readonly steps?: number;
  /** Replaces these parts of the seed's profile. */
  readonly profile?: Partial<Profile>;
  /** These limits are always drawn from their test ranges. */
  readonly tightLimits?: readonly LimitName[];
}

export function runSeed(seed: number, trace?: Trace, options: MachineOptions = {}): Promise<SeedResult> {
  const drawn = drawLimits(seed, { members: 2, always: options.tightLimits ?? [] });
  const dice = new Dice(seed);
  // Here this limit sets only the size of watch responses and their fragments.
  if (dice.chance(0.5)) drawn.shared.requestBytesMax = dice.scale(200, 20_000);
  trace?.(`limits ${JSON.stringify(drawn)}`);
  return withDrawnLimits(drawn, () => run(new SimWorld(seed), dice, options, trace));
}

async function run(world: SimWorld, dice: Dice, options: MachineOptions, log?: Trace): Promise<SeedResult> {
  const trace = log && ((line: string): void => log(`${world.nowMs.toFixed(2)} ${line}`));
  const profile = { ...drawProfile(dice), ...options.profile };
  const rates = dice.swarm(ACTION_RATES);
  const { steps = STEPS } = options;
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
      const step = calls.length + pair.events + history.size;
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
