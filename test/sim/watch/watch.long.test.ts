// Watches on members whose replica of the watched keys is behind or absent.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { op, type Watcher } from '../../../src/client/index.js';

/** Collects the keys of a watch's events in order. The returned array keeps growing as events arrive. */
function collectKeys(watch: Watcher): string[] {
  const received: string[] = [];
  const listen = async (): Promise<void> => {
    for await (const { events } of watch) for (const { kv } of events) received.push(String(kv?.key));
  };
  listen().catch(() => {});
  return received;
}

const groupsOf = (cluster: SimCluster, name: string) => {
  const services = cluster.node(name)?.services;
  if (services === undefined) throw new Error(`${name} is not running`);
  return [services.router.system, ...services.router.groups];
};

it('a cross-partition watch misses no event while snapshots replace its member’s replicas', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 2, snapshotCount: 20, catchUpEntries: 5 });
  const { world, network } = cluster;
  await cluster.startAll();
  await world.advance(6_000);
  // Each member leads one group, so n3 falls behind only in the group whose leader it is cut off from.
  for (const [group, to] of ['n2', 'n1', 'n3'].entries()) {
    const leader = cluster.names.map((name) => groupsOf(cluster, name)[group]).find((g) => g?.leadership.isLeader);
    const id = cluster.node(to)?.services.memberId as bigint;
    if (leader?.leadership.leader !== id) await world.wait(leader?.transferLeadership(id) as Promise<void>, 5_000);
  }
  // Slow down n3's disk reads, so that many writes happen while it reads a snapshot.
  const { disk } = cluster.machine('n3');
  const read = disk.read.bind(disk);
  disk.read = (found) => new Promise((resolve) => void world.after(2, () => void read(found).then(resolve)));
  const watch = cluster.client('watcher', { endpoints: ['n3:2379'] }).watch.prefix('');
  const received = collectKeys(watch);
  await world.wait(watch.ready, 5_000);
  const { kv } = cluster.client('writer', { endpoints: ['n2:2379'] });
  const written: string[] = [];
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      written.push(`k${written.length}`);
      await world.wait(kv.put(written.at(-1) as string, 'x'), 20_000);
    }
  };
  await write(20);
  network.cut('n3', 'n1');
  await world.advance(4_000);
  await write(200);
  network.healAll();
  await write(300);
  await world.advance(5_000);
  cluster.closeClients();
  expect(received).toEqual(written);
  expect(cluster.failures).toEqual([]);
});

it('a watch on a member without a replica receives an event for every key of a range deletion', async () => {
  const cluster = new SimCluster(1, 4, { partitions: 4, replicationFactor: 3 });
  const { world } = cluster;
  await cluster.startAll();
  await world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  const places = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].flatMap((folder) =>
    cluster.names.map((name) => ({
      folder,
      name,
      group: cluster.node(name)?.services.router.forKey(Buffer.from(folder)),
    })),
  );
  const far = places.find(({ group }) => group?.isHere === false);
  if (far === undefined) throw new Error('every member has every replica');
  const client = cluster.client('client', { endpoints: [`${far.name}:2379`] });
  // More events than a leader keeps in memory for remote watchers.
  const keys = Array.from({ length: 1_200 }, (_, i) => `${far.folder}/${String(i).padStart(4, '0')}`);
  for (let i = 0; i < keys.length; i += 100) {
    const puts = keys.slice(i, i + 100).map((key) => op.put(key, 'x'));
    await world.wait(
      client.kv
        .txn()
        .do(...puts)
        .commit(),
      10_000,
    );
  }
  const watch = client.watch.prefix(`${far.folder}/`);
  const received = collectKeys(watch);
  await world.wait(watch.ready, 5_000);
  await world.advance(1_000);
  await world.wait(client.kv.deletePrefix(`${far.folder}/`), 10_000);
  await world.advance(5_000);
  cluster.closeClients();
  expect(received).toEqual(keys);
});
