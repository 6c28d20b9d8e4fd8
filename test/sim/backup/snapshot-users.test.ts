import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ResponseHeader } from '../../../proto/gen/rpc.js';
import { SnapshotService } from '../../../src/backup/snapshot-stream.js';

it('a snapshot that has a key also has the users who were added before it', async () => {
  const cluster = new SimCluster(1, 1);
  const { world } = cluster;
  await cluster.startAll(30_000);
  const client = cluster.client('admin');
  await world.wait(client.kv.put('first', ''), 10_000);
  const blobs: Uint8Array[] = [];
  const served = new SnapshotService(cluster.node('n1')!.services).serve({
    header: ResponseHeader.empty,
    cancelled: () => false,
    async send({ blob }) {
      if (blobs.push(blob as Uint8Array) > 1) return;
      await client.users.add('the first user', 'password');
      await client.kv.put('the later key', '');
    },
  });
  await world.wait(served, 20_000);
  expect(['the later key', 'the first user'].map((text) => Buffer.concat(blobs).includes(text))).toEqual([true, true]);
  client.close();
});
