// A partition without a surviving replica is given up or restored from a backup (rules P7 and P8).

import { buffer } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { PartitionsService, type RestoredKeysInit } from '../../../proto/gen/hexkeep.js';
import { readPartitionFromBackup } from '../../../src/backup/partition-restore.js';
import { op, when } from '../../../src/client/index.js';
import {
  LOSABLE,
  loseEu,
  placeInEu,
  recoverEu,
  startBackup,
  untilRecovered,
} from '../../support/harness/lost-region.js';
import { regionsTest as test, VIENNA } from '../../support/harness/regions-test.js';

const kvOf = (name: string) => ({ key: Buffer.from(VIENNA + name), createRevision: 2, modRevision: 2, version: 1 });

async function keysIn(scene: RegionsScene): Promise<string[]> {
  const { kvs } = await scene.wait(scene.client('us').kv.prefix(VIENNA));
  return kvs.map(({ key }) => key.toString().slice(VIENNA.length));
}

test('a lost region is given up, also in the middle of a key move', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  const names = Array.from({ length: 30 }, (_, i) => `a${10 + i}`);
  await scene.wait(Promise.all(names.map((name) => client.kv.put(VIENNA + name, 'x'))));
  const { id } = await scene.wait(client.lease.grant(3_600, { home: VIENNA }));
  await scene.wait(client.kv.put('leased', 'x', { lease: id }));
  client.placement.remove(VIENNA).catch(() => {});
  await scene.until('some keys have moved', () => Buffer.from(scene.store.routing.table.moved).includes(`${VIENNA}a`));
  await loseEu(scene);
  await scene.wait(client.kv.put('boston', 'later'));
  const cursor = Buffer.from(scene.store.routing.table.moved).toString();
  const moved = names.filter((name) => VIENNA + name < cursor);
  expect(moved.length % names.length).toBeGreaterThan(0);

  const { plan, partitions } = await recoverEu(scene);
  expect(plan).toMatch(/^give-up-/);
  expect(partitions).toMatchObject([{ prefixes: [Buffer.from(VIENNA)], lostRegions: ['eu'], restores: false }]);
  await expect(recoverEu(scene, { confirm: plan, restores: true })).rejects.toThrow('preview it again');
  await recoverEu(scene, { confirm: plan });
  await untilRecovered(scene);
  await scene.until('the move ends', () => !scene.store.routing.table.pending);

  expect(await keysIn(scene)).toEqual(moved);
  expect(await scene.wait(client.kv.getText('boston'))).toBe('later');
  expect((await scene.wait(client.cluster.members())).map(({ name }) => name).sort()).toEqual(['n1', 'n2']);
  await scene.wait(client.kv.compact((await scene.wait(client.kv.put(`${VIENNA}b`, 'x'))).revision));
  expect((await scene.wait(buffer(client.maintenance.snapshot()))).includes(`${VIENNA}b`)).toBe(true);
  // F9: the lease's home was lost with the partition.
  await scene.cluster.world.advance(30_000);
  expect(await scene.wait(client.kv.get('leased'))).toBeUndefined();
});

test(
  'a lost region is restored from the backup, and no former owner returns',
  LOSABLE,
  async (scene) => {
    const client = await placeInEu(scene);
    const { repository, stats } = startBackup(scene);
    for (const name of ['a', 'b', 'c', 'a', 'deleted']) await scene.wait(client.kv.put(VIENNA + name, name));
    await scene.wait(client.kv.delete(`${VIENNA}deleted`));
    const { id } = await scene.wait(client.lease.grant(3_600, { home: 'boston' }));
    const owner = `${VIENNA}owner`;
    const first = await scene.wait(client.kv.put(owner, 'first', { lease: id }));
    const { kvs: before } = await scene.wait(client.kv.prefix(VIENNA));
    await scene.until('the backup is current', () => stats.revision >= first.revision && stats.lastFullMs > 0);
    const backup = { clusterId: scene.services().clusterId, history: undefined, partition: 2 };
    const belongs = (key: Uint8Array): boolean => Buffer.from(key).toString().startsWith(VIENNA);
    await scene.wait(client.kv.delete(owner));
    const second = await scene.wait(client.kv.put(owner, 'second', { lease: id }));
    const watching = client.watch.prefix(VIENNA)[Symbol.asyncIterator]().next().catch(String);
    // etcd's clients do not detect restores, so the server must end their watches.
    const stock = scene.cluster.client('stock', { endpoints: ['n1:2379'], detectRestores: false });
    const undetected = stock.watch.prefix(VIENNA)[Symbol.asyncIterator]().next().catch(String);
    await scene.cluster.world.advance(200);
    await loseEu(scene);
    await scene.wait(client.kv.put('boston', 'later'));

    const { plan } = await recoverEu(scene, { restores: true });
    const contents = await scene.wait(
      readPartitionFromBackup(repository, backup, belongs, new AbortController().signal),
    );
    expect(contents).toMatchObject({ keys: 3, leasedKeys: 1 });
    await recoverEu(scene, { restores: true, confirm: plan });
    let page = 0;
    for await (const keys of contents.pages())
      await recoverEu(scene, { confirm: plan, keys: { ...keys, partition: 2, upload: 1, page: page++ } });
    expect(page).toBe(3);
    await untilRecovered(scene);

    expect((await scene.wait(client.kv.prefix(VIENNA))).kvs).toEqual(before.filter(({ lease }) => lease === 0n));
    expect(await scene.wait(client.kv.getText('boston'))).toBe('later');
    expect(await scene.wait(watching)).toMatch(/the cluster has been restored or replaced/);
    expect(await scene.wait(undetected)).toMatch(/compacted/);
    for (const { revision } of [first, second]) {
      const guarded = client.kv
        .txn()
        .if(when.createRevision(owner, '=', revision))
        .do(op.put(`${VIENNA}a`, 'stale'));
      expect((await scene.wait(guarded.commit())).succeeded).toBe(false);
    }
    const third = await scene.wait(client.kv.put(owner, 'third', { lease: id }));
    expect(third.revision).toBeGreaterThan(second.revision);
    await scene.wait(client.placement.remove(VIENNA));
    expect(await keysIn(scene)).toEqual(['a', 'b', 'c', 'owner']);
  },
  { snapshotChunkBytes: 1 },
);

test('a partition never serves a part of its restored keys', LOSABLE, async (scene) => {
  const { cluster } = scene;
  await placeInEu(scene);
  await loseEu(scene);
  const { plan, partitions } = await recoverEu(scene, { restores: true });
  await recoverEu(scene, { restores: true, confirm: plan });
  const send = (keys: RestoredKeysInit, confirm = plan) =>
    recoverEu(scene, { confirm, keys: { partition: 2, ...keys } });
  for (const [fields, reason] of [
    [{ lease: 1n }, 'it has a lease'],
    [{ key: Buffer.from('boston') }, 'does not belong to partition 2'],
    [{ modRevision: 1e12 }, 'the backup comes from a different history'],
  ] as const)
    await expect(send({ kvs: [{ ...kvOf('a'), ...fields }] })).rejects.toThrow(reason);

  await send({ upload: 1, kvs: [kvOf('first-upload')] });
  const founder = partitions[0]?.founder?.name as string;
  cluster.crash(founder);
  void cluster.start(founder);
  await cluster.world.advance(8_000);
  await expect(send({ upload: 1, page: 1, last: true })).rejects.toThrow('was interrupted');
  await send({ upload: 2, kvs: [kvOf('second-upload')] });
  await expect(keysIn(scene)).rejects.toThrow();

  // A new plan does not take the incomplete replica for a survivor.
  const again = await recoverEu(scene, { restores: true });
  expect(again.partitions).toMatchObject([{ replicas: [], awaitsKeys: true }]);
  await recoverEu(scene, { restores: true, confirm: again.plan });
  await expect(send({ upload: 2, page: 1, last: true })).rejects.toThrow('preview it again');
  for (const page of [0, 1, 1, 2])
    await send({ upload: 3, page, kvs: [kvOf(`${page}`)], last: page === 2 }, again.plan);
  await untilRecovered(scene);
  expect(await keysIn(scene)).toEqual(['0', '1', '2']);
});

test('a restore can be repeated if the leader fails just after the last page', LOSABLE, async (scene) => {
  const { cluster } = scene;
  await placeInEu(scene);
  await loseEu(scene);
  const { plan, partitions } = await recoverEu(scene, { restores: true });
  await recoverEu(scene, { restores: true, confirm: plan });
  const founder = partitions[0]?.founder?.name as string;
  const leader = founder === 'n1' ? 'n2' : 'n1';
  await scene.moveSequencer(leader);
  scene.delay(founder, leader, 100);
  const keys = { partition: 2, upload: 1, kvs: [kvOf('a')], last: true };
  const request = { lost: ['n3'], confirm: plan, keys };
  const client = scene.client('us', [leader]);
  client.call(PartitionsService.recover, request, 'write').catch(() => {});
  const replica = scene.services(founder).router.groups[1];
  await scene.until('the founder has the keys', () => replica?.status().term === scene.store.placement.recovery?.term);
  client.close();
  cluster.crash(leader);
  void cluster.start(leader);
  await cluster.world.advance(8_000);

  // kvctl reads from the backup what the preview awaits, and sends what the running recovery awaits.
  for (const confirm of ['', plan])
    expect((await recoverEu(scene, { restores: true, confirm })).partitions).toMatchObject([{ awaitsKeys: true }]);
  await recoverEu(scene, { confirm: plan, keys: { ...keys, upload: 2 } });
  await untilRecovered(scene);
  expect(await keysIn(scene)).toEqual(['a']);
});
