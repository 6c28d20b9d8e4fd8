// Which of the source, the restore and kvd decides a restored cluster's replication factor.

import { beforeAll, expect, it } from 'vitest';
import { peerUrlOf } from '../../../jepsen-lite/sim/cluster.js';
import { restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { SpaceCluster } from '../../support/harness/space-cluster.js';

const pieces: Uint8Array[] = [];

beforeAll(async () => {
  const source = await new SpaceCluster(1, { replicationFactor: 1 }).start();
  const save = async (): Promise<void> => {
    for await (const piece of source.client().maintenance.snapshot()) pieces.push(piece);
  };
  await source.wait(save());
  source.close();
});

async function* file(): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

it.each([
  ["the source's factor", {}, {}, 1],
  ["kvd's factor instead of the source's", {}, { replicationFactor: 3 }, 3],
  ["the restore's factor instead of kvd's", { replicationFactor: 2 }, { replicationFactor: 3 }, 2],
])('a restored cluster has %s', async (_, atRestore, atStart, expected) => {
  const scene = new SpaceCluster(3, atStart);
  const { cluster } = scene;
  const initialCluster = cluster.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
  const how = { clusterToken: 'sim', initialCluster, partitions: 0, bumpRevision: 0, markCompacted: false };
  for (const name of cluster.names) {
    const options = { ...how, ...atRestore, name, dataDir: `/${name}` };
    await scene.wait(restore(new SnapshotReader('snapshot', file()), options, cluster.machine(name).runtime()));
  }
  await scene.start();
  expect(scene.replicas).toEqual([expected]);
  scene.close();
});
