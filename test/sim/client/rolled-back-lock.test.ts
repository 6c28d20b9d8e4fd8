// A client with nothing but one lock has the least to notice a rollback of the volumes by.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

it.each([0, 20])('a lock ends if a rollback keeps its lease but not its key (%i later writes)', async (writes) => {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  const { world, network } = cluster;
  const [name] = cluster.names as [string];
  await cluster.startAll();
  const client = cluster.client('holder', { detectRestores: true });
  const session = await world.wait(client.lease.session(120), 10_000);
  const volume = cluster.machine(name).disk.snapshot();
  const lock = await world.wait(client.lock.acquire('lock', session), 10_000);
  await world.advance(1_000);

  network.cut('holder', name);
  cluster.crash(name);
  cluster.machine(name).disk.restore(volume);
  await cluster.startAll();
  const other = cluster.client('other');
  for (let i = 0; i < writes; i++) await world.wait(other.kv.put('ride', ''), 10_000);
  network.healAll();
  await world.until('the lock ends', 60_000, () => !lock.held);
  expect(String(session.signal.reason)).toMatch(/restored/);
  cluster.closeClients();
});
