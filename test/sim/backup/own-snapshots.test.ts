// A playbook saves a snapshot on each member, and restores each member from its own file.

import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { ContentDigest } from '../../../src/backup/restoring/content-digest.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';

const WAIT_MS = 60_000;

async function* piecesOf(file: Buffer): AsyncGenerator<Buffer> {
  yield file;
}

const open = (file: Buffer): SnapshotReader => new SnapshotReader('file', piecesOf(file));

const save = (cluster: SimCluster, name: string): Promise<Buffer> =>
  cluster.world.wait(buffer(cluster.client('c', { endpoints: [`${name}:2379`] }).maintenance.snapshot()), WAIT_MS);

it('members that are restored from their own snapshots of one revision form a cluster', async () => {
  const cluster = new SimCluster(1, 4, { partitions: 0, grows: true, replicationFactor: 3 });
  const { world, names } = cluster;
  await cluster.startAll();
  const client = cluster.client('c');
  const write = async (round: number): Promise<number> => {
    const lease = (await client.lease.grant(600)).id;
    const puts = Array.from({ length: 20 }, (_, i) => client.kv.put(`key/${i}`, `${round}`, { lease }));
    return Math.max(...(await Promise.all(puts)).map(({ revision }) => revision));
  };
  await world.wait(write(1), WAIT_MS);
  await world.wait(client.call(PartitionsService.split, { from: 1, to: 2 }, 'write', { timeoutMs: WAIT_MS }), WAIT_MS);
  await world.wait(client.kv.compact(await world.wait(write(2), WAIT_MS)), WAIT_MS);
  await world.wait(write(3), WAIT_MS);
  await world.advance(10_000);
  const files: Buffer[] = [];
  for (const name of names) files.push(await save(cluster, name));
  expect(new Set(files.map((file) => file.toString('hex'))).size).toBe(names.length);

  // Each restore reads its file twice.
  const readings = files.flatMap((file) => [file, file]);
  await world.wait(
    restoreInPlace(cluster, () => open(readings.shift() as Buffer)),
    WAIT_MS,
  );
  for (const name of names) {
    const { kv } = cluster.client('reader', { endpoints: [`${name}:2379`], callTimeoutMs: WAIT_MS });
    expect(await world.wait(kv.getText('key/7'), WAIT_MS)).toBe('3');
  }
  expect(cluster.failures).toEqual([]);
});

it('snapshots of one revision differ after any change that takes no revision', async () => {
  const cluster = new SimCluster(1, 1);
  await cluster.startAll();
  const client = cluster.client('c');
  const changes = [
    () => client.kv.put('k', 'v'),
    () => client.lease.grant(600),
    () => client.users.add('anna', 'secret'),
    () => client.users.changePassword('anna', 'other'),
    () => client.kv.compact(2),
  ];
  const digests = new Set<string>();
  for (const change of changes) {
    await cluster.world.wait<unknown>(change(), WAIT_MS);
    const digest = new ContentDigest();
    for await (const block of open(await save(cluster, 'n1')).blocks()) digest.add(block);
    digests.add(digest.value.toString('hex'));
  }
  expect(digests.size).toBe(changes.length);
});
