// How a batcher paces its requests under different loads, in simulated time.

import { describe, expect, it } from 'vitest';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import type { ClientEnvironment } from '../../../src/client/base/environment.js';
import type { CallOptions } from '../../../src/client/connection/options.js';
import { isUsingReserve, usingReserve } from '../../../src/client/connection/reserve-context.js';
import { Batcher, RULES_DEFAULT, RULES_UNPACED } from '../../../src/client/recipes/shared/batcher.js';
import { sleep } from '../../../src/runtime/sleep.js';

const SEEDS = [1, 2];
const CALLS_MAX = 60;

interface Item {
  readonly addedMs: number;
}

interface Request {
  readonly sentMs: number;
  readonly items: readonly Item[];
  readonly timeoutMs: number | undefined;
  readonly hasReserve: boolean;
}

/** A batcher whose requests take `latencyMs` on average. */
class Scene {
  readonly world: SimWorld;
  readonly requests: Request[] = [];
  readonly #batcher: Batcher<Item, void>;

  constructor(seed: number, latencyMs = 2, rules = RULES_DEFAULT) {
    const world = new SimWorld(seed);
    this.world = world;
    const environment = {
      nowMs: () => world.nowMs,
      after: (delayMs: number, fn: () => void) => world.after(delayMs, fn),
      defer: (fn: () => void) => void world.after(0, fn),
    };
    const send = async (items: readonly Item[], { timeoutMs }: CallOptions): Promise<undefined[]> => {
      this.requests.push({ sentMs: world.nowMs, items, timeoutMs, hasReserve: isUsingReserve() });
      await sleep(world, latencyMs * (0.5 + world.random.float()));
      return items.map(() => undefined);
    };
    this.#batcher = new Batcher(environment as ClientEnvironment, send, { ...rules, callsMax: CALLS_MAX });
  }

  /** How long each item has waited for its request. */
  get delays(): number[] {
    return this.requests.flatMap(({ sentMs, items }) => items.map(({ addedMs }) => sentMs - addedMs));
  }

  add(options: CallOptions = {}, sharing = 0n): Promise<void> {
    return this.#batcher.add({ addedMs: this.world.nowMs }, options, sharing);
  }

  /** Calls `add` at random times, regardless of the responses. */
  openLoop(perSecond: number, forMs: number, add = (): Promise<void> => this.add()): Promise<void> {
    for (let atMs = 0; atMs < forMs; atMs += this.#randomMs(1_000 / perSecond)) this.world.after(atMs, add);
    return this.world.advance(forMs + 30);
  }

  /** Each caller awaits its response, and then pauses for `pauseMs` on average. Resolves to the number of calls. */
  async closedLoop(callers: number, pauseMs: number, forMs: number): Promise<number> {
    const endMs = this.world.nowMs + forMs;
    let calls = 0;
    const run = async (): Promise<void> => {
      await sleep(this.world, this.#randomMs(1));
      for (; this.world.nowMs < endMs; calls++) {
        await this.add();
        if (pauseMs > 0) await sleep(this.world, this.#randomMs(pauseMs));
      }
    };
    await this.world.wait(Promise.all(Array.from({ length: callers }, run)), 2 * forMs);
    return calls;
  }

  /** Forgets the requests so far. */
  clear(): void {
    this.requests.length = 0;
  }

  #randomMs(meanMs: number): number {
    return -meanMs * Math.log(1 - this.world.random.float());
  }
}

const longest = (delays: readonly number[]): number => delays.reduce((a, b) => Math.max(a, b), 0);
const countDelayed = (scene: Scene): number => scene.delays.filter((ms) => ms > 0).length;

describe.each(SEEDS)('with seed %i', (seed) => {
  it.each([0, 1, 30])('never delays one caller that pauses for %i ms', async (pauseMs) => {
    const scene = new Scene(seed);
    await scene.closedLoop(1, pauseMs, 3_000);
    expect(countDelayed(scene)).toBe(0);
  });

  it('delays one caller at most twice right after a load, and not at all after a pause', async () => {
    const scene = new Scene(seed);
    for (const [pauseMs, delayedMax] of [
      [0, 2],
      [250, 0],
    ] as const) {
      await scene.openLoop(2_500, 700);
      await scene.world.advance(pauseMs);
      scene.clear();
      await scene.closedLoop(1, 0, 1_000);
      expect(countDelayed(scene)).toBeLessThanOrEqual(delayedMax);
    }
  });

  it.each([
    [2, 0, 2],
    [2, 1, 2],
    [2, 2, 10],
    [8, 0, 2],
    [8, 1, 2],
    [8, 5, 10],
    [64, 0, 2],
    [64, 3, 5],
    [1_000, 0, 40],
    [1_000, 20, 20],
  ])(
    'keeps the rate of %i callers that pause for %i ms, with responses in %i ms',
    async (callers, pauseMs, latencyMs) => {
      const forMs = callers < 64 ? 6_000 : 1_500;
      const paced = await new Scene(seed, latencyMs).closedLoop(callers, pauseMs, forMs);
      const unpaced = await new Scene(seed, latencyMs, RULES_UNPACED).closedLoop(callers, pauseMs, forMs);
      expect(paced / unpaced).toBeGreaterThan(0.97);
    },
  );

  it.each([
    [500, 8],
    [2_500, 40],
    [10_000, 55],
  ])('collects %i calls a second, for at most 20 ms', async (perSecond, medianMin) => {
    const scene = new Scene(seed);
    await scene.openLoop(perSecond, 10_000_000 / Math.max(1_000, perSecond));
    const sizes = scene.requests.flatMap(({ items }) => items.map(() => items.length)).sort((a, b) => a - b);
    expect(sizes[sizes.length >> 1]).toBeGreaterThanOrEqual(medianMin);
    expect(sizes.at(-1)).toBeLessThanOrEqual(CALLS_MAX);
    expect(longest(scene.delays)).toBeLessThan(21);
  });

  it('sends a burst in one request', async () => {
    const scene = new Scene(seed);
    const bursts = 500;
    for (let i = 0; i < 35 * bursts; i++) {
      const atMs = 20 * Math.floor(i / 35) + 0.5 * scene.world.random.below(5);
      scene.world.after(atMs, () => scene.add());
    }
    await scene.world.advance(20 * bursts);
    expect(scene.requests.length).toBeLessThan(1.4 * bursts);
    expect(longest(scene.delays)).toBeLessThan(21);
  });

  it('keeps a gap between the requests of a steady load, also while it measures the rate again', async () => {
    const scene = new Scene(seed);
    await scene.openLoop(1_000, 40_000);
    const sentMs = scene.requests.map((request) => request.sentMs).filter((ms) => ms > 8_000);
    const spans = sentMs.slice(40).map((ms, i) => ms - (sentMs[i] as number));
    expect(Math.min(...spans)).toBeGreaterThan(350);
  });

  it('stops waiting for short bursts of callers that follow a steady load', async () => {
    const scene = new Scene(seed);
    await scene.openLoop(1_000, 14_000);
    for (let burst = 0; burst < 8; burst++) {
      await scene.world.advance(250);
      scene.clear();
      await scene.closedLoop(8, 1, 150);
    }
    expect(countDelayed(scene)).toBe(0);
  });

  it('follows a load that changes its kind', async () => {
    const [scene, unpaced] = [new Scene(seed), new Scene(seed, 2, RULES_UNPACED)];
    await scene.openLoop(2_500, 2_000);
    const share = (await scene.closedLoop(8, 1, 4_000)) / (await unpaced.closedLoop(8, 1, 4_000));
    expect(share).toBeGreaterThan(0.9);
    await scene.openLoop(1_000, 7_000);
    scene.clear();
    await scene.openLoop(1_000, 2_000);
    expect(scene.requests.length).toBeLessThan(1_000);
  });
});

it('collects for each group, and sends the batches in the order of their first calls', async () => {
  const scene = new Scene(1);
  const { random } = scene.world;
  await scene.openLoop(5_000, 1_000, () => scene.add({}, BigInt(Math.max(0, random.below(10) - 6))));
  const starts = scene.requests.map(({ items }) => items[0]?.addedMs as number);
  expect(starts).toEqual(starts.toSorted((a, b) => a - b));
  expect(scene.requests.filter(({ sentMs }) => sentMs > 250 && sentMs < 950).length).toBeLessThan(220);
});

it('stops waiting if no two calls can share a request', async () => {
  const scene = new Scene(1);
  let group = 0n;
  await scene.openLoop(1_000, 5_000, () => scene.add({}, group++));
  expect(countDelayed(scene)).toBeLessThan(0.06 * scene.requests.length);
});

it('counts the wait against the timeout', async () => {
  const scene = new Scene(1);
  await scene.openLoop(2_500, 500, () => scene.add({ timeoutMs: 1_000 }));
  expect(longest(scene.delays)).toBeGreaterThan(15);
  for (const { sentMs, items, timeoutMs = 0 } of scene.requests)
    expect(sentMs + timeoutMs).toBeCloseTo((items[0]?.addedMs as number) + 1_000);
});

it('never delays a call with a short timeout', async () => {
  const scene = new Scene(1);
  await scene.openLoop(2_500, 1_000, () => scene.add(scene.world.random.below(100) === 0 ? { timeoutMs: 15 } : {}));
  expect(longest(scene.delays)).toBeGreaterThan(15);
  expect(new Set(scene.requests.map(({ timeoutMs }) => timeoutMs))).toEqual(new Set([undefined, 15]));
});

it('does not send a call that is cancelled while it waits', async () => {
  const scene = new Scene(1);
  await scene.openLoop(2_500, 500);
  scene.clear();
  const stop = new AbortController();
  const rejected = expect(scene.add({ signal: stop.signal })).rejects.toThrow();
  await scene.world.advance(1);
  stop.abort();
  await scene.world.advance(30);
  await rejected;
  expect(scene.requests).toEqual([]);
});

it('does not lend the reserve of the caller that ends a wait to other batches', async () => {
  const scene = new Scene(1);
  await scene.openLoop(2_500, 500);
  scene.clear();
  const added = scene.add();
  await scene.world.advance(1);
  expect(scene.requests).toEqual([]);
  await usingReserve(async () => {
    // The simulation runs its timers in the context of the task that advances it.
    await scene.world.wait(Promise.all([added, scene.add({ timeoutMs: 100 })]), 100);
  });
  expect(scene.requests.map(({ hasReserve }) => hasReserve)).toEqual([false, true]);
});
