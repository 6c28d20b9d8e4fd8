// Tools find the leader by comparing `Status.leader` with the member's own ID, so all members must name the same one.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { TERM_ABOVE_PARTITIONS } from '../../../src/kv/responses.js';
import type { Node } from '../../../src/node/reopening-node.js';

const WAIT_MS = 60_000;

it('a member without a replica of the only partition reports the leader of that partition', async () => {
  const cluster = new SimCluster(1, 4, { partitions: 0, grows: true, replicationFactor: 3, gatherLeaders: false });
  await cluster.startAll();
  const { world, names } = cluster;
  const servicesOf = (name: string) => (cluster.node(name) as Node).services;
  const isSpare = (name: string): boolean => !servicesOf(name).router.main.isHere;
  await world.until('a member without a replica', WAIT_MS, () => names.some(isSpare));
  const spare = names.find(isSpare) as string;
  const { system } = servicesOf(cluster.leader as string).router;
  if (cluster.leader !== spare) await world.wait(system.transferLeadership(servicesOf(spare).memberId), WAIT_MS);
  const statusOf = (name: string) =>
    world.wait(cluster.client('c', { endpoints: [`${name}:2379`] }).maintenance.status(), WAIT_MS);

  const leader = names.find((name) => servicesOf(name).router.main.leadership.isLeader) as string;
  const { memberId, router } = servicesOf(leader);
  const expected = { leader: memberId, raftTerm: TERM_ABOVE_PARTITIONS + router.system.leadership.term, errors: [] };
  for (const name of names) expect(await statusOf(name)).toMatchObject(expected);

  for (const name of names) if (name !== spare) cluster.crash(name);
  expect(await statusOf(spare)).toMatchObject({ leader: 0n, errors: ['etcdserver: no leader'] });
});
