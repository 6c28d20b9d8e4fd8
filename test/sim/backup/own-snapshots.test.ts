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

async function digestOf(file: Buffer): Promise<string> {
  const digest = new ContentDigest();
  for await (const block of open(file).blocks()) digest.add(block);
  return digest.value.toString('hex');
}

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

it('snapshots are alike although one member has restarted since a compaction', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 2 });
  const { world, names } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client('c');
  const writeAll = (): Promise<unknown> => Promise.all(Array.from({ length: 8 }, (_, i) => kv.put(`${i}/key`, 'v')));
  await world.wait(writeAll(), WAIT_MS);
  // The other partition has no write at this revision, so it removes its history only up to an earlier one.
  const { revision } = await world.wait(kv.put('0/key', 'v'), WAIT_MS);
  await world.wait(kv.compact(revision), WAIT_MS);
  await world.advance(5_000);
  await world.wait(writeAll(), WAIT_MS);
  await world.advance(10_000);
  cluster.crash('n1', false);
  await cluster.startAll();
  await world.advance(5_000);
  const [removed, digests] = [new Set<number>(), new Set<string>()];
  for (const name of names) {
    const file = await save(cluster, name);
    for await (const { head } of open(file).blocks()) if (head !== undefined) removed.add(head.removedRevision);
    digests.add(await digestOf(file));
  }
  expect([removed.size, digests.size]).toEqual([2, 1]);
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
    digests.add(await digestOf(await save(cluster, 'n1')));
  }
  expect(digests.size).toBe(changes.length);
});
