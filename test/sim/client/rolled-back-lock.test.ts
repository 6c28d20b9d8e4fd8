// A client with nothing but one lock has the least to notice a rollback of the volumes by.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { FROM_KEY, op } from '../../../src/client/index.js';
import { inScene } from './recipe-scene.js';

it.each([0, 20])('a lock ends if a rollback keeps its lease but not its key (%i later writes)', async (writes) => {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  const { world, network } = cluster;
  const [name] = cluster.names as [string];
  await cluster.startAll();
  const client = cluster.client('holder');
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

it.each(['a watch', 'a watch of puts', 'a transaction'])(
  'a put that its own revision has deleted is no sign of a rollback, if seen in %s',
  (source) =>
    inScene(async ({ cluster, client: other, sleep }) => {
      const client = cluster.client('holder');
      const session = await client.lease.session(120);
      const isWatched = source.startsWith('a watch');
      await client.watch.key(isWatched ? 'z' : 'other', { ignoreDeletes: source === 'a watch of puts' }).ready;
      const ops = [op.put('z', ''), op.txn({ success: [op.delete('y', FROM_KEY)] })];
      await (isWatched ? other : client).kv
        .txn()
        .do(...ops)
        .commit();
      await sleep(100);
      cluster.network.reset('holder', 'n1');
      await sleep(5_000);
      expect(session.signal.reason).toBeUndefined();
    }),
);
