// A member that has just started leads only if no warm one can (S14 of docs/design/rules.md).

import { describe, expect, it } from 'vitest';
import { shapeLinks } from '../../../jepsen-lite/nemesis/partial.js';
import { Dice } from '../../../jepsen-lite/search/model/profile.js';
import type { NodeConfig } from '../../../src/config.js';
import { limits } from '../../../src/limits.js';
import { Scenario } from '../divergence/scenario.js';

/** Much less than an election timeout, with the time for which voters have promised to keep their leader. */
const FAILOVER_MS_MAX = 700;
/** Longer than a member counts as newly connected (S2, S4). */
const CONNECTED_MS = 6_500;

async function begin(layout: Partial<NodeConfig>) {
  const cluster = await Scenario.begin(layout);
  cluster.closeClients();
  await cluster.world.advance(limits.coldAfterStartMs);
  const leader = cluster.keyLeader;
  const followers = cluster.names.filter((name) => name !== leader) as [string, string];
  const leaders = (): string[] => cluster.names.filter((name) => cluster.runs(name) && cluster.leadsAnything(name));
  return { cluster, leader, followers, leaders };
}

describe.each<[string, Partial<NodeConfig>]>([
  ['one group', { partitions: 1 }],
  ['the default layout', { partitions: 0, grows: true }],
  ['eight partitions', { partitions: 8 }],
])('with %s', (_, layout) => {
  describe.each([0, 1] as const)('after a restart of follower %i', (index) => {
    async function restarted() {
      const scene = await begin(layout);
      const [cold, warm] = [scene.followers[index], scene.followers[1 - index] as string];
      await scene.cluster.restart(cold);
      return { ...scene, cold, warm };
    }

    it('a leader that stops hands over to the other, although that has just reconnected', async () => {
      const { cluster, leader, leaders, warm } = await restarted();
      cluster.network.reset(leader, warm);
      await cluster.world.advance(CONNECTED_MS);
      await cluster.wait(cluster.node(leader)!.stop());
      expect(leaders()).toEqual([warm]);
    });

    it('the other succeeds a leader that crashes', async () => {
      const { cluster, leader, leaders, warm } = await restarted();
      await cluster.world.advance(2_000);
      cluster.crash(leader, false);
      await cluster.world.advance(FAILOVER_MS_MAX);
      expect(leaders()).toEqual([warm]);
    });

    it('and then of the other, the one that has run longer gets the groups', async () => {
      const { cluster, leader, leaders, cold: first, warm: second } = await restarted();
      await cluster.world.advance(2_500);
      await cluster.restart(second);
      await cluster.world.advance(CONNECTED_MS);
      await cluster.wait(cluster.node(leader)!.stop());
      expect(leaders()).toEqual([first]);
    });
  });

  it('a cold member succeeds a crashed leader as quickly, if all are cold', async () => {
    const { cluster, leader, followers, leaders } = await begin(layout);
    for (const name of followers) await cluster.restart(name);
    await cluster.world.advance(2_000);
    cluster.crash(leader, false);
    await cluster.world.advance(FAILOVER_MS_MAX);
    expect(leaders()).toHaveLength(1);
  });

  it('move-leader makes a cold member the leader, and it stays', async () => {
    const { cluster, leader, followers } = await begin(layout);
    const [cold] = followers;
    await cluster.restart(cold);
    await cluster.wait(cluster.via(leader).maintenance.moveLeader(cluster.servicesOf(cold).memberId));
    await cluster.world.advance(2 * limits.coldAfterStartMs);
    expect(cluster.keyLeader).toBe(cold);
    cluster.closeClients();
  });
});

it('a leader that stops prefers a cold member to one that lacks seconds of data on a narrow link', async () => {
  const { cluster, leader, followers, leaders } = await begin({ partitions: 1 });
  const [warm, cold] = followers;
  await cluster.restart(cold);
  shapeLinks(cluster, [[leader, warm]], { bytesPerSecond: 100_000 });
  const [{ kv }, dice] = [cluster.via(leader), new Dice(1)];
  const value = () => Buffer.alloc(20_000).map(() => dice.below(256));
  for (let i = 0; i < 60; i++) await cluster.wait(kv.put(`large/${i}`, value()));
  await cluster.world.advance(3_000);
  cluster.closeClients();
  await cluster.wait(cluster.node(leader)!.stop());
  expect(leaders()).toEqual([cold]);
});

it('balancing gives a restarted member its share once it is warm', async () => {
  const { cluster, followers } = await begin({ partitions: 8, gatherLeaders: false });
  const [cold] = followers;
  const startMs = cluster.world.nowMs;
  cluster.crash(cold, false);
  await cluster.world.advance(FAILOVER_MS_MAX);
  await cluster.restart(cold);
  await cluster.world.until('it leads', 20_000, () => cluster.leadsAnything(cold), 50);
  expect(cluster.world.nowMs - startMs).toBeGreaterThan(limits.coldAfterStartMs - 1_000);
});
