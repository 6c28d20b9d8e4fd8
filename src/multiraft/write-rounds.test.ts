import { describe, expect, it } from 'vitest';
import { SimNetwork } from '../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { limits } from '../limits.js';
import { WriteRounds } from './write-rounds.js';

/** The write rounds of a node whose writes have been taking `writeMs`. */
function setup(busy: number, writeMs: number) {
  const world = new SimWorld(1);
  const node = new SimNode('n', world, new SimNetwork(world));
  node.workload.busy = busy;
  const runtime = node.runtime();
  const rounds = new WriteRounds(runtime);
  for (let i = 0; i < 400; i++) rounds.took(writeMs);
  /** How long a write waits if it arrives 1 ms after a round has begun. */
  const waitMs = async (leaderBusy?: number): Promise<number> => {
    expect(rounds.admits(() => {}, leaderBusy)).toBe(true);
    await world.advance(1);
    const arrivedMs = runtime.clock.monotonicMs();
    let wentMs = Number.NaN;
    const go = (): void => {
      if (rounds.admits(go, leaderBusy)) wentMs = runtime.clock.monotonicMs();
    };
    go();
    await world.advance(1_000);
    return Math.round(wentMs - arrivedMs);
  };
  return { world, runtime, rounds, waitMs };
}

describe('a write waits for the next round', () => {
  it.each([
    ['not while all nodes have spare capacity', 0.5, 0.5, 50, 0, 0],
    ['not while write latency is very low', 1, 1, 1, 0, 0],
    ['briefly under moderate load', 0.65, 0, 50, 17, 18],
    ['for a fraction of the write latency if this node is busy', 0.8, 0, 50, 36, 37],
    ['for the same time if this node is even busier', 1, 0, 50, 36, 37],
    ['for the same time if only the leader is busy', 0, 0.9, 50, 36, 37],
    ['for a bounded time if writes are slow', 1, 1, 60_000, limits.writeRoundMsMax - 2, limits.writeRoundMsMax],
  ])('%s', async (_, busy, leaderBusy, writeMs, least, most) => {
    const ms = await setup(busy, writeMs).waitMs(leaderBusy);
    expect(ms).toBeGreaterThanOrEqual(least);
    expect(ms).toBeLessThanOrEqual(most);
  });

  it.each([
    ['for a while after a node was saturated', 9_000, 36],
    ['not after the hysteresis has expired', 10_000, 0],
  ])('%s', async (_, agoMs, ms) => {
    const { world, rounds, waitMs } = setup(0.5, 50);
    rounds.admits(() => {}, 0.9);
    await world.advance(agoMs);
    for (let i = 0; i < 400; i++) rounds.took(60);
    expect(Math.abs((await waitMs()) - ms)).toBeLessThanOrEqual(1);
  });

  it('barely longer after one write that waited for an election', async () => {
    const { rounds, waitMs } = setup(1, 10);
    rounds.took(5_000);
    expect(await waitMs()).toBeLessThan(20);
  });

  it('not because of an outdated latency measurement', async () => {
    const { world, rounds, waitMs } = setup(1, 500);
    await world.advance(1_001);
    expect(await waitMs()).toBe(0);
    rounds.took(5);
    expect(await waitMs()).toBe(0);
  });
});

describe('a write round', () => {
  it('wakes each waiter once, and stays open for the work that they defer', async () => {
    const { world, runtime, rounds } = setup(1, 50);
    const went: string[] = [];
    const wakes = ['a', 'b'].map((name) => () => {
      runtime.timers.defer(() => void went.push(`${name} ${rounds.admits(() => {})}`));
    });
    rounds.admits(() => {});
    await world.advance(1);
    expect([...wakes, ...wakes].map((wake) => rounds.admits(wake))).toEqual([false, false, false, false]);
    await world.advance(1_000);
    expect(went).toEqual(['a true', 'b true']);
  });

  it('does not begin after the node has stopped', async () => {
    const { world, rounds } = setup(1, 50);
    let woken = 0;
    rounds.admits(() => {});
    await world.advance(1);
    rounds.admits(() => woken++);
    rounds.close();
    await world.advance(1_000);
    expect(woken).toBe(0);
  });
});
