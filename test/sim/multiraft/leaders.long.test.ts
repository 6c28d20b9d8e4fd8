// The leader balancer with the heartbeats and the routing table of whole members.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';

const SETTLE_MS = 60_000;

it('spreads leaders evenly after a restart, and then leaves them alone', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 5, gatherLeaders: false });
  const leaderships = (name: string) => {
    const { system, groups } = cluster.node(name)!.services.router;
    return [system, ...groups].map(({ leadership }) => ({ ...leadership }));
  };
  await cluster.startAll();
  cluster.crash('n3');
  await cluster.world.advance(5_000);
  await cluster.startAll();
  await cluster.world.advance(SETTLE_MS);
  const settled = cluster.names.map(leaderships);
  expect(settled.map((all) => all.filter(({ isLeader }) => isLeader).length)).toEqual([2, 2, 2]);
  await cluster.world.advance(SETTLE_MS);
  expect(cluster.names.map(leaderships)).toEqual(settled);
});

it('S5: the system group follows the leader of the only partition in use', async () => {
  const splitting = await SplittingCluster.start(3);
  for (const name of splitting.cluster.names) {
    await splitting.lead(FIRST_PARTITION, name);
    await splitting.cluster.world.advance(SETTLE_MS);
    const { system, groups } = splitting.services(name).router;
    expect([system.leadership.isLeader, groups[0]?.leadership.isLeader]).toEqual([true, true]);
  }
});

it.each([1, 3])('a leader of %i partitions hands over before a planned stop', async (partitions) => {
  const cluster = new SimCluster(1, 3, { partitions });
  await cluster.startAll();
  await cluster.world.advance(10_000);
  const transferred = new Set<unknown>();
  cluster.onLog = (message, { group }) => {
    if (message === 'received a leadership transfer') transferred.add(group);
  };
  const leader = cluster.node(cluster.leader ?? '')!;
  await cluster.world.wait(leader.stop(), 5_000);
  expect(transferred).toContain(leader.services.router.system.id);
});
