// Health reflects what clients can do in all partitions, with or without a local replica, quiescent or not.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Group } from '../../../src/multiraft/replica/group.js';
import { Health } from '../../../src/server/health.js';
import { seeds } from '../../support/seeds.js';

it.each(seeds(2))('names the partitions that lost their quorum, and stays ready (seed %i)', async (seed) => {
  const cluster = new SimCluster(seed, 5, { partitions: 8, replicationFactor: 3 });
  const { world } = cluster;
  const servicesOf = (name: string) => cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  await cluster.startAll();
  await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  const { router } = servicesOf('n1');
  await world.until(
    'the groups are quiescent',
    60_000,
    () => router.groups.every((group) => (group as Group).isQuiet),
    100,
  );
  const healths = new Map(cluster.names.map((name) => [name, new Health(servicesOf(name))]));
  for (const health of healths.values()) expect(await world.wait(health.outage(), 2_000)).toBeUndefined();

  // Two voters of the first partition fail. The system group keeps three of five.
  const votersOf = (id: number): readonly bigint[] => router.system.store.placement.voters.get(id) ?? [];
  const deadIds = votersOf(1).slice(0, 2);
  const dead = cluster.names.filter((name) => deadIds.includes(servicesOf(name).memberId));
  const lost = router.groups.map(({ id }) => id).filter((id) => deadIds.every((voter) => votersOf(id).includes(voter)));
  for (const name of dead) cluster.crash(name);
  await world.advance(6_000);
  for (const [name, health] of healths) {
    if (dead.includes(name)) continue;
    expect((await world.wait(health.outage(), 1_100))?.partitions, name).toEqual(lost);
    expect(await world.wait(health.unreadiness(), 1_100), name).toBeUndefined();
    const leaders = await world.wait(health.leaders(), 1_100);
    expect(
      [...leaders.keys()].filter((id) => leaders.get(id) === false),
      name,
    ).toEqual(lost);
  }

  for (const name of dead) void cluster.start(name);
  await world.advance(10_000);
  for (const [name, health] of healths) {
    if (!dead.includes(name)) expect(await world.wait(health.outage(), 1_100), name).toBeUndefined();
  }
});

it('a member is not ready if no partition has a quorum, although the system group has one', async () => {
  const cluster = new SimCluster(3, 5, { partitions: 2, replicationFactor: 1 });
  const { world } = cluster;
  const servicesOf = (name: string) => cluster.node(name)?.services ?? expect.fail(`${name} does not run`);
  await cluster.startAll();
  await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  const { voters } = servicesOf('n1').router.system.store.placement;
  const holders = [1, 2].flatMap((id) => voters.get(id) ?? []);
  const dead = cluster.names.filter((name) => holders.includes(servicesOf(name).memberId));
  for (const name of dead) cluster.crash(name);
  await world.advance(6_000);
  for (const name of cluster.names.filter((name) => !dead.includes(name)))
    expect(await world.wait(new Health(servicesOf(name)).unreadiness(), 1_100), name).toMatch(/^partitions 1, 2: /);
});
