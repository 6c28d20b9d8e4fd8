// HashKV and compactions, which partitions apply at different times.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { CompactionRequest } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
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
      const { hash, compactRevision } = await world.wait(
        client.maintenance.hashKv(revision, { withHistory: true }),
        WAIT_MS,
      );
      return { hash, compactRevision };
    };
    const during = await hashed();
    await world.wait(new Promise<void>((resolve) => world.after(3_000, resolve)), WAIT_MS);
    expect(during).toEqual(await hashed());
    expect(during).toMatchObject({ compactRevision: revision });
  }
});

/** Each member's hash of one revision: before any compaction, after an earlier one, and after one at that revision. */
async function hashesOverCompactions(cluster: SimCluster, withHistory: boolean): Promise<number[][]> {
  await cluster.startAll();
  const { kv } = cluster.client('c');
  const clients = cluster.names.map((name) => cluster.client('c', { endpoints: [`${name}:2379`] }));
  const run = async (): Promise<number[][]> => {
    const revisions: number[] = [];
    for (let i = 0; i < 20; i++) revisions.push((await kv.put(`${i % 7}/key`, `${i}`)).revision);
    await kv.delete('3/key');
    const { revision } = await kv.put('0/key', 'last');
    await kv.put('1/key', 'later');
    const found: number[][] = [];
    for (const compacted of [undefined, revisions[10], revision]) {
      if (compacted !== undefined) await kv.compact(compacted);
      const hashOf = async ({ kv, maintenance }: Client): Promise<number> => {
        await kv.get('0/key');
        return (await maintenance.hashKv(revision, { withHistory })).hash;
      };
      found.push(await Promise.all(clients.map(hashOf)));
    }
    return found;
  };
  return cluster.world.wait(run(), WAIT_MS);
}

it.each([1, 3])('with %i partitions, no compaction changes the hash of a revision', async (partitions) => {
  const hashes = await hashesOverCompactions(new SimCluster(1, 4, { partitions, replicationFactor: 3 }), false);
  expect(new Set(hashes.flat()).size).toBe(1);
});

it('a hash with the history changes with each compaction, and is the same on every member', async () => {
  const hashes = await hashesOverCompactions(new SimCluster(1, 4, { partitions: 3, replicationFactor: 3 }), true);
  expect(hashes.map((each) => new Set(each).size)).toEqual([1, 1, 1]);
  expect(new Set(hashes.flat()).size).toBe(3);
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
