// What a defragmentation waits for, and what it refuses to call erased.

import { expect, it, vi } from 'vitest';
import { CompactionRequest } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { ENCRYPTED, ErasureScene, WAIT_MS } from './erasure-scene.js';

it.each([
  ['plain', {}],
  ['encrypted', ENCRYPTED],
])('erases a key and its value on every %s member, and sends no snapshot', async (_, config) => {
  const scene = await ErasureScene.start(1, 3, { partitions: 3, ...config });
  const lines: string[] = [];
  scene.cluster.onLog = (message) => void lines.push(message);
  const secrets = await scene.erase();
  for (const name of scene.cluster.names) {
    expect(scene.found(name, secrets)).not.toEqual([]);
    await scene.expectErased(name, secrets);
  }
  expect(lines.filter((line) => /defragmentation|snapshot/.test(line))).toEqual(
    scene.cluster.names.flatMap(() => ['starting defragmentation', 'finished defragmentation']),
  );
});

it('waits for a compaction that has not reached the partitions', async () => {
  const scene = await ErasureScene.start(1, 3, { partitions: 2 });
  const { kv } = scene.client;
  const value = scene.secret();
  await scene.wait(kv.put('a', value));
  const { revision } = await scene.wait(kv.put('a', ''));
  await scene.wait(
    scene.services('n1').router.system.propose(CommandKind.compact, CompactionRequest.encode({ revision })),
  );
  await scene.expectErased('n2', [value]);
});

it('fails on a member without a quorum, which may have missed a compaction', async () => {
  const scene = await ErasureScene.start(1, 3);
  for (const name of ['n2', 'n3']) scene.cluster.crash(name);
  const defragmented = vi.spyOn(scene.services('n1').router.system.store, 'defragment');
  await expect(scene.wait(scene.defragment('n1'))).rejects.toThrow('cannot catch up with the leader of group 1');
  expect(defragmented).toHaveBeenCalled();
});

it('fails while a reader keeps the old files, and logs that although the caller has given up', async () => {
  const scene = await ErasureScene.start(1, 1);
  const value = scene.secret();
  await scene.wait(scene.client.kv.put('a', value));
  const view = await scene.wait(scene.services('n1').router.system.store.frozen());
  await scene.wait(scene.client.kv.delete('a'));
  await scene.wait(scene.compact());
  await expect(scene.wait(scene.defragment('n1'))).rejects.toThrow('a snapshot, a backup, a hash or a long read');
  const lines: string[] = [];
  scene.cluster.onLog = (message) => void lines.push(message);
  await expect(scene.wait(scene.defragment('n1', 100))).rejects.toThrow();
  await scene.world.advance(2_000);
  expect(lines).toEqual(['starting defragmentation', 'defragmentation failed']);
  scene.world.after(500, () => void view.close());
  await scene.expectErased('n1', [value]);
});

it('waits for a slow follower instead of sending it a snapshot, but not for one that is down', async () => {
  const scene = await ErasureScene.start(1, 3);
  const { cluster } = scene;
  const leader = cluster.leader as string;
  const follower = cluster.names.find((name) => name !== leader) as string;
  const lines: string[] = [];
  cluster.onLog = (message) => void lines.push(message);
  const secrets = await scene.erase();
  cluster.machine(follower).disk.syncDelayMs = 300;
  const { kv } = cluster.client('writer', { endpoints: [`${leader}:2379`] });
  for (let i = 0; i < 20; i++) await scene.wait(kv.put('a', `${i}`));
  const { system } = scene.services(leader).router;
  const [{ appliedIndex }, { memberId }] = [system.store, scene.services(follower)];
  const matched = (): number | undefined => system.status().progress.get(memberId)?.match;
  expect(matched()).toBeLessThan(appliedIndex);
  await scene.expectErased(leader, secrets);
  expect(matched()).toBeGreaterThanOrEqual(appliedIndex);
  expect(lines).not.toContain('sending a snapshot');

  cluster.crash(follower);
  await scene.expectErased(leader, await scene.erase());
});

it('begins again if a replica is removed meanwhile', async () => {
  const scene = await ErasureScene.start(1, 4, { partitions: 2, replicationFactor: 3 });
  const { cluster, world } = scene;
  await world.until('the replicas are in place', WAIT_MS, () => cluster.isPlaced);
  const secrets = await scene.erase();
  const holds = (name: string): boolean => scene.services(name).router.groups[0]?.isHere === true;
  const [from, to] = [cluster.names.find(holds) as string, cluster.names.find((name) => !holds(name)) as string];
  const { router, placement, memberId } = scene.services(from);
  const erase = vi.spyOn(router.system.store, 'erase').mockImplementationOnce(async () => {
    await placement.move({ partition: 1, fromMember: memberId, toMember: scene.services(to).memberId });
    while (router.groups[0]?.store.appliedIndex !== 0) await scene.sleep(10);
  });
  await scene.wait(scene.defragment(from, 60_000));
  expect([erase.mock.calls.length, scene.found(from, secrets)]).toEqual([2, []]);
});

it('drops a stored response only if it has compacted data, and never applies its retry', async () => {
  const scene = await ErasureScene.start(1, 3);
  const { kv } = scene.client;
  const [erased, kept] = [scene.secret(), scene.secret()];
  const replace = (key: string) => scene.wait(kv.put(key, 'new', { prevKv: true, idempotencyKey: key }));
  await scene.wait(Promise.all([kv.put('a', erased), kv.put('b', kept)]));
  await replace('a');
  await scene.wait(scene.compact());
  await replace('b');
  await scene.expectErased('n1', [erased]);
  await expect(replace('a')).rejects.toSatisfy(errors.responseNotKept.is);
  expect(String((await replace('b')).prevKv?.value)).toBe(kept);
  for (const key of ['a', 'b']) expect((await scene.wait(kv.get(key)))?.version).toBe(2);
});

it('removes the old state that a repair has set aside, but only after a compaction', async () => {
  const scene = await ErasureScene.start(1, 1);
  const { disk } = scene.cluster.machine('n1');
  const folder = '/n1/member/state/damaged';
  await scene.wait((await scene.wait(disk.openStore(folder))).close());
  await scene.wait(scene.defragment('n1'));
  expect(await disk.hasStore(folder)).toBe(true);
  await scene.expectErased('n1', await scene.erase());
  expect(await disk.hasStore(folder)).toBe(false);
});
