// When the replication factor is lowered while a member is down, no reachable replica is removed instead of the dead
// one.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { seeds } from '../../support/seeds.js';

it.each(seeds(3))('two of three members keep serving every partition (seed %i)', async (seed) => {
  const cluster = new SimCluster(seed, 3, { partitions: 8, replicationFactor: 3 });
  const { world } = cluster;
  await cluster.startAll();
  await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  cluster.crash('n3');
  await world.advance(20_000);
  const { placement, router, memberId } = cluster.node('n1')?.services ?? expect.fail('n1 does not run');
  await world.wait(placement.balance({ replicationFactor: 2 }), 10_000);
  // The dead member's replicas are removed, not the reachable ones.
  const up = [memberId, cluster.node('n2')?.services.memberId].sort();
  const holders = (): unknown[] => router.groups.map(({ id }) => [...(cluster.confOf(id)?.voters ?? [])].sort());
  await world.until('two replicas are left', 60_000, () => holders().every((ids) => `${ids}` === `${up}`), 100);
  const { kv } = cluster.client('c', { endpoints: ['n1:2379', 'n2:2379'] });
  const served = new Set<number>();
  for (let i = 0; served.size < 8; i++) {
    const { id } = router.forKey(Buffer.from(`f${i}/k`));
    if (!served.has(id)) await world.wait(kv.put(`f${i}/k`, 'x'), 15_000);
    served.add(id);
  }
  cluster.closeClients();
});
