import { describe, expect, it } from 'vitest';
import { limits } from '../limits.js';
import { SimNetwork } from '../runtime/sim/network.js';
import { SimNode } from '../runtime/sim/node.js';
import { SimWorld } from '../runtime/sim/world.js';
import { WriteRounds } from './write-rounds.js';

/** Of a node whose writes have taken `writeMs`. */
function setup(busy: number, writeMs: number) {
  const world = new SimWorld(1);
  const node = new SimNode('n', world, new SimNetwork(world));
  node.workload.busy = busy;
  const runtime = node.runtime();
  const rounds = new WriteRounds(runtime);
  for (let i = 0; i < 400; i++) rounds.took(writeMs);
  /** How long a write waits that comes a ms after a round has begun. */
  const waitMs = async (leaderBusy?: number): Promise<number> => {
    expect(rounds.admits(() => {}, leaderBusy)).toBe(true);
    await world.advance(1);
    const cameMs = runtime.clock.monotonicMs();
    let wentMs = Number.NaN;
    const go = (): void => {
      if (rounds.admits(go, leaderBusy)) wentMs = runtime.clock.monotonicMs();
    };
    go();
    await world.advance(1_000);
    return Math.round(wentMs - cameMs);
  };
  return { world, runtime, rounds, waitMs };
}

describe('a write waits for the next round', () => {
  it.each([
    ['not where all have time', 0.5, 0.5, 50, 0, 0],
    ['not where writes take no time', 1, 1, 1, 0, 0],
    ['a little where time gets short', 0.65, 0, 50, 17, 18],
    ['for a part of what writes take where this node is busy', 0.8, 0, 50, 36, 37],
    ['no longer where it is busier still', 1, 0, 50, 36, 37],
    ['as long where only the leader is', 0, 0.9, 50, 36, 37],
    ['for a bounded time where writes are slow', 1, 1, 60_000, limits.writeRoundMsMax - 2, limits.writeRoundMsMax],
  ])('%s', async (_, busy, leaderBusy, writeMs, least, most) => {
    const ms = await setup(busy, writeMs).waitMs(leaderBusy);
    expect(ms).toBeGreaterThanOrEqual(least);
    expect(ms).toBeLessThanOrEqual(most);
  });

  it.each([
    ['for a while after somebody had no time', 9_000, 36],
    ['not for good', 10_000, 0],
  ])('%s', async (_, agoMs, ms) => {
    const { world, rounds, waitMs } = setup(0.5, 50);
    rounds.admits(() => {}, 0.9);
    await world.advance(agoMs);
    for (let i = 0; i < 400; i++) rounds.took(60);
    expect(Math.abs((await waitMs()) - ms)).toBeLessThanOrEqual(1);
  });

  it('hardly longer after one that has waited for an election', async () => {
    const { rounds, waitMs } = setup(1, 10);
    rounds.took(5_000);
    expect(await waitMs()).toBeLessThan(20);
  });

  it('not because writes were slow when this node last had one of its own', async () => {
    const { world, rounds, waitMs } = setup(1, 500);
    await world.advance(1_001);
    expect(await waitMs()).toBe(0);
    rounds.took(5);
    expect(await waitMs()).toBe(0);
  });
});

describe('a round', () => {
  it('takes all that wait, each once, also in a turn that they ask for', async () => {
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

  it('does not begin when the node has stopped', async () => {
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
