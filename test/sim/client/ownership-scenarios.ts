// The scenarios of the ownership model: a Zipf load whose peak moves, and deploys.

import { type Demand, GroupModel } from './ownership-model.js';

export interface Setup {
  readonly seed: number;
  readonly cells: number;
  readonly workers: number;
  /** The exponent of the Zipf distribution. */
  readonly skew: number;
  /** Requests per second in the whole group. */
  readonly rate: number;
}

/** The busiest worker should stay within this many times the mean. */
export const BOUND = 1.2;
const MINUTE_MS = 60_000;
const WARM_UP_MS = 2 * MINUTE_MS;
const DELAY_MS = 30_000;
/** How long a worker takes to restart, and the pause before the next one does. */
const RESTART_MS = 5_000;

/** A cell's rank is its distance after the peak, which is given as a fraction of the cells. */
export function zipf({ cells, skew, rate }: Pick<Setup, 'cells' | 'skew' | 'rate'>, peak: number): Float64Array {
  const first = Math.floor(peak * cells);
  const shares = Float64Array.from({ length: cells }, (_, cell) => (((cell - first + cells) % cells) + 1) ** -skew);
  const total = shares.reduce((sum, share) => sum + share);
  return shares.map((share) => (rate * share) / total);
}

const steady =
  (rates: Float64Array): Demand =>
  () =>
    rates;

/** Starts the workers over ten seconds, and waits until the loads are known. */
function started(setup: Setup, demand: Demand, delays: { restartDelayMs?: number; joinDelayMs?: number }): GroupModel {
  const model = new GroupModel(setup.seed, demand);
  for (let i = 0; i < setup.workers; i++) {
    model.join(`worker-${i}`, delays);
    if (Math.floor((10 * (i + 1)) / setup.workers) > Math.floor((10 * i) / setup.workers)) model.run(1_000);
  }
  return model;
}

export interface Period {
  /** The worst results of `GroupModel.balance` in any second. */
  readonly shared: number;
  readonly alone: number;
  /** The time until the last second in which either was above `BOUND`. */
  readonly settledMs: number;
  /** As a fraction of the cells. */
  readonly movesPerMinute: number;
}

function observe(model: GroupModel, { cells }: Setup, ms: number): Period {
  const { nowMs: beganMs, moves } = model;
  const worst = { shared: 0, alone: 0, settledMs: 0 };
  model.run(ms, () => {
    const { shared, alone } = model.balance(BOUND);
    worst.shared = Math.max(worst.shared, shared);
    worst.alone = Math.max(worst.alone, alone);
    if (Math.max(shared, alone) > BOUND) worst.settledMs = model.nowMs - beganMs;
  });
  const movesPerMinute = (model.moves - moves) / cells / (ms / MINUTE_MS);
  return { ...worst, movesPerMinute };
}

/** The load is steady for `steadyMs`, shifts evenly to another peak within `shiftMs`, and then jumps to a third. */
export function movingPeak(
  setup: Setup,
  steadyMs: number,
  shiftMs: number,
): Record<'steady' | 'shift' | 'jump', Period> {
  const [from, to] = [zipf(setup, 0), zipf(setup, 0.37)];
  const model = started(setup, steady(from), { joinDelayMs: DELAY_MS });
  model.run(WARM_UP_MS);
  const calm = observe(model, setup, steadyMs);
  const beganMs = model.nowMs;
  model.demand = (nowMs) => from.map((rate, i) => rate + (((to[i] as number) - rate) * (nowMs - beganMs)) / shiftMs);
  const shift = observe(model, setup, shiftMs);
  model.demand = steady(zipf(setup, 0.71));
  return { steady: calm, shift, jump: observe(model, setup, 2 * MINUTE_MS) };
}

/** Returns the worst result of `GroupModel.balance` for `bound` in the second minute after a jump of the peak. */
export function afterJump(setup: Setup, bound: number): number {
  const model = started(setup, steady(zipf(setup, 0)), { joinDelayMs: DELAY_MS });
  model.run(2 * WARM_UP_MS);
  model.demand = steady(zipf(setup, 0.71));
  model.run(MINUTE_MS);
  let worst = 0;
  model.run(MINUTE_MS, () => {
    worst = Math.max(worst, ...Object.values(model.balance(bound)));
  });
  return worst;
}

/** `plain` and `restart` stop each worker before it starts again under its name. `surge` starts a new worker first. */
export type Strategy = 'plain' | 'restart' | 'surge';

/** Returns the moves per cell of a cold start with an even load. */
export function coldStart(setup: Setup, joinDelayMs: number): number {
  const model = started(setup, steady(zipf({ ...setup, skew: 0 }, 0)), { joinDelayMs });
  model.run(DELAY_MS);
  return model.moves / setup.cells;
}

/** Replaces all workers, oldest first. Returns the moves per cell, including those of the minute after. */
export function deploy(setup: Setup, strategy: Strategy): number {
  const delays = { plain: {}, restart: { restartDelayMs: DELAY_MS }, surge: { joinDelayMs: DELAY_MS } }[strategy];
  const model = started(setup, steady(zipf(setup, 0)), delays);
  model.run(WARM_UP_MS);
  const before = model.moves;
  for (let i = 0; i < setup.workers; i++) {
    if (strategy === 'surge') {
      model.join(`new-${i}`, delays);
      model.run(RESTART_MS);
      model.stopOldest();
    } else {
      const name = model.stopOldest();
      model.run(RESTART_MS);
      model.join(name, delays);
    }
    model.run(RESTART_MS);
  }
  model.run(MINUTE_MS);
  return (model.moves - before) / setup.cells;
}
