import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { sleep } from '../runtime/sleep.js';
import { EndQueue } from './end-queue.js';
import { Turns } from './turns.js';

const { leaseTurnKeys: TURN_KEYS, leaseLargeTurnMsMax: TURN_MS_MAX } = limits;
const NEVER = new Promise<void>(() => {});

function start() {
  const scheduler = new Scheduler();
  const { runtime } = scheduler.host();
  const turns = new Turns(runtime);
  const firstMs = runtime.clock.monotonicMs();
  /** When each turn began. */
  const began: number[] = [];
  const run = (keys: number, work: () => Promise<void>, massDeletion?: Promise<void>): Promise<void> =>
    turns.run({ keys: () => keys, ttlMs: 1_000, groups: [{ store: { massDeletion } } as GroupHandle] }, () => {
      began.push(runtime.clock.monotonicMs() - firstMs);
      return work();
    });
  return { scheduler, turns, began, run, lasting: (ms: number) => () => sleep(runtime.timers, ms) };
}

describe('turns', () => {
  it.each(seeds(30))('keep each lane within its capacity, and serve every lease (seed %i)', async (seed) => {
    const random = new SimRandom(seed);
    const { scheduler, run, lasting } = start();
    const lanes = [TURN_KEYS / 10, limits.massDeletionKeys, 5 * TURN_KEYS].map((most) => ({ most, running: [0] }));
    const all: Promise<unknown>[] = [];
    let served = 0;
    for (let i = 0; i < 300; i++) {
      const keys = 1 + random.below(lanes[random.below(lanes.length)]!.most);
      const lane = lanes.find(({ most }) => keys <= most)!;
      const work = async (): Promise<void> => {
        const others = lane.running.length - 1;
        const total = lane.running.reduce((sum, one) => sum + one, keys);
        if (lane === lanes[2]) expect(others).toBeLessThan(2);
        else if (others > 0) expect(total).toBeLessThanOrEqual(TURN_KEYS);
        lane.running.push(keys);
        await lasting(1 + random.below(50))();
        lane.running.splice(lane.running.indexOf(keys), 1);
        served++;
      };
      all.push(run(keys, work));
      if (random.below(10) === 0) await scheduler.advance(random.below(100));
    }
    await Promise.all([...all, scheduler.advance(30_000)]);
    expect(served).toBe(300);
  });

  it('pause for as long as the work took, also if it failed', async () => {
    const { scheduler, run, began, lasting } = start();
    const failed = run(TURN_KEYS, () => lasting(30)().then(() => Promise.reject(new Error('refused'))));
    void run(TURN_KEYS, lasting(1));
    void run(TURN_KEYS, lasting(1));
    await Promise.all([expect(failed).rejects.toThrow('refused'), scheduler.advance(1_000)]);
    expect(began).toEqual([0, 60, 60 + TURN_KEYS * limits.leaseTurnMsPerKeyMin]);
  });

  it('end if their work does not, and delay no lease of another lane', async () => {
    const { scheduler, run, began } = start();
    for (const keys of [TURN_KEYS, TURN_KEYS, 1, 0, 1e6, 1e6, 1e6]) void run(keys, () => NEVER);
    await scheduler.advance(10_000);
    expect(began).toEqual([0, 0, 0, 0, 0, TURN_MS_MAX, limits.leaseSweptTurnMsMax]);
  });

  it('include the sweep of a very large lease, for which its caller does not wait', async () => {
    const { scheduler, run, began, lasting } = start();
    const swept = lasting(8_000)();
    const [first] = [1, 2, 3].map(() => run(100_000, () => Promise.resolve(), swept));
    await first;
    await scheduler.advance(10_000);
    expect(began).toEqual([0, 0, 8_000 + limits.leaseTurnRestMsMax]);
  });

  it('of a session with thousands of keys do not wait for the sweeps of huge leases', async () => {
    const { scheduler, run, began } = start();
    for (const keys of [100_000, 100_000, 100_000, 20_000]) void run(keys, () => Promise.resolve(), NEVER);
    await scheduler.advance(10_000);
    expect(began).toEqual([0, 0, 0]);
  });

  it('grow while a backlog lasts', async () => {
    const { scheduler, run, began } = start();
    const perInterval = limits.leaseTurnGrowthMs / TURN_MS_MAX;
    for (let i = 0; i < 4 * perInterval; i++) void run(TURN_KEYS, () => NEVER);
    await scheduler.advance(2 * limits.leaseTurnGrowthMs - 1);
    expect(began.length).toBe(3 * perInterval);
  });

  it.each([TURN_KEYS, 10_000, 1e6])('that have not begun fail when the member stops (%i keys)', async (keys) => {
    const { run, turns } = start();
    const [, , waiting] = [1, 2, 3].map(() => run(keys, () => NEVER).catch((error: Error) => error.message));
    turns.close();
    expect(await waiting).toContain('stopped');
    await expect(run(keys, () => NEVER)).rejects.toThrow('stopped');
  });
});

it.each(seeds(30))('the smallest, the shortest and the oldest lease wait three steps at most (seed %i)', (seed) => {
  const random = new SimRandom(seed);
  const queue = new EndQueue<{ keys: number; ttlMs: number }>();
  const waiting: { keys: number; ttlMs: number }[] = [];
  for (let round = 0; round < 100; round++) {
    for (let i = 3 + random.below(3); i > 0; i--) {
      const lease = { keys: 2 ** random.below(12), ttlMs: 1_000 * 2 ** random.below(12) };
      waiting.push(lease);
      queue.push(lease, lease);
    }
    const served = [queue.shift()!, queue.shift()!, queue.shift()!];
    expect(served).toContain(waiting[0]);
    for (const field of ['keys', 'ttlMs'] as const)
      expect(Math.min(...served.map((one) => one[field]))).toBe(Math.min(...waiting.map((one) => one[field])));
    for (const lease of served) expect(waiting.splice(waiting.indexOf(lease), 1)).toEqual([lease]);
  }
});
