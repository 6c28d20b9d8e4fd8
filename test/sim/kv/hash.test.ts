// Partitions apply a compaction at different times. HashKV must not show that.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { CompactionRequest } from '../../../proto/gen/rpc.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import type { Node } from '../../../src/node/reopening-node.js';

const WAIT_MS = 60_000;

it('hashes all partitions from one compaction revision, also at members without a replica', async () => {
  const cluster = new SimCluster(1, 4, { partitions: 3, replicationFactor: 3 });
  await cluster.startAll();
  const { world, names } = cluster;
  const clients = names.map((name) => cluster.client('c', { endpoints: [`${name}:2379`] }));
  const { kv } = cluster.client('c');
  const { router } = (cluster.node('n1') as Node).services;
  for (const client of clients) {
    const puts = await world.wait(Promise.all(Array.from({ length: 20 }, (_, i) => kv.put(`${i}/key`, 'v'))), WAIT_MS);
    const revision = Math.max(...puts.map((put) => put.revision));
    // The member that received the compaction has failed after the first partition.
    for (const group of [router.system, ...router.groups.slice(0, 1)])
      await world.wait(group.propose(CommandKind.compact, CompactionRequest.encode({ revision })), WAIT_MS);
    const hashed = async (): Promise<unknown> => {
      const { hash, compactRevision } = await world.wait(client.maintenance.hashKv(revision), WAIT_MS);
      return { hash, compactRevision };
    };
    const during = await hashed();
    await world.wait(new Promise<void>((resolve) => world.after(3_000, resolve)), WAIT_MS);
    expect(during).toEqual(await hashed());
    expect(during).toMatchObject({ compactRevision: revision });
  }
});

it('hashes the current revision although compactions overtake the request', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 3 });
  await cluster.startAll();
  const { kv } = cluster.client('writer', { endpoints: [`${cluster.leader}:2379`] });
  const slow = cluster.names.find((name) => name !== cluster.leader) as string;
  for (const name of cluster.names) if (name !== slow) cluster.network.slow(name, slow, 30);
  const { maintenance } = cluster.client('operator', { endpoints: [`${slow}:2379`] });
  for (let round = 0; round < 10; round++) {
    const compact = async (): Promise<void> => {
      for (let i = 0; i < 4; i++) await kv.compact((await kv.put(`${i}/key`, 'v')).revision);
    };
    const [hashed] = await cluster.world.wait(Promise.all([maintenance.hashKv(), compact()]), WAIT_MS);
    expect(hashed.hashRevision).toBeGreaterThanOrEqual(hashed.compactRevision);
  }
});
