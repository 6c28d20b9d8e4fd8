// What a defragmentation waits for, and what it refuses to call erased.

import { expect, it, vi } from 'vitest';
import { BY_DEFAULT, restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, CompactionRequest, MaintenanceService } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import type { Group } from '../../../src/multiraft/replica/group.js';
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

it.each([0, 30_000])('fails %i ms after the loss of the quorum, and rewrites the data only once', async (ms) => {
  const scene = await ErasureScene.start(1, 3);
  for (const name of ['n2', 'n3']) scene.cluster.crash(name);
  await scene.world.advance(ms);
  const defragmented = vi.spyOn(scene.services('n1').router.system.store, 'defragment');
  // The member may have missed a compaction.
  await expect(scene.wait(scene.defragment('n1', 60_000))).rejects.toThrow(
    'cannot catch up with the leader of group 1',
  );
  expect(defragmented).toHaveBeenCalledOnce();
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

it('succeeds after a split or a merge that follows the compaction, and with a partition that is out of use', async () => {
  const scene = await ErasureScene.start(1, 4, { partitions: 0, grows: true, replicationFactor: 3 });
  const { client, cluster } = scene;
  const expectAllErased = async (secrets: readonly string[]): Promise<void> => {
    for (const name of cluster.names) {
      // A member keeps a replica that has moved away for a few seconds.
      await scene.wait(scene.defragment(name, 60_000));
      expect(scene.found(name, secrets)).toEqual([]);
    }
  };
  const beforeSplit = await scene.erase();
  await scene.wait(client.call(PartitionsService.split, { from: 1, to: 2 }, 'once', { timeoutMs: WAIT_MS }));
  await expectAllErased(beforeSplit);
  const beforeMerge = await scene.erase();
  await scene.wait(client.call(PartitionsService.merge, { from: 2, into: 1 }, 'once', { timeoutMs: WAIT_MS }));
  await expectAllErased(beforeMerge);
  await expectAllErased(await scene.erase());
});

it('succeeds on a learner, and while the NOSPACE alarm refuses writes', async () => {
  const scene = await ErasureScene.start(1, 7, { partitions: 2, replicationFactor: 3 });
  const { client, cluster, world } = scene;
  await world.until('the replicas are in place', WAIT_MS, () => cluster.isPlaced);
  const value = scene.secret();
  await scene.wait(client.kv.put('a', value));
  await scene.wait(client.kv.put('a', '', { prevKv: true, idempotencyKey: 'a' }));
  await scene.wait(scene.compact());
  const { router, memberId } = scene.services('n1');
  expect(router.system.store.confState.learners).not.toEqual([]);
  const alarm = { action: AlarmAction.ACTIVATE, memberID: memberId, alarm: AlarmType.NOSPACE };
  await scene.wait(client.call(MaintenanceService.alarm, alarm, 'once'));
  for (const name of cluster.names.toReversed()) await scene.expectErased(name, [value]);
});

it('keeps every key if all members lose power right after it', async () => {
  const scene = await ErasureScene.start(1, 3, { partitions: 2 });
  const { client, cluster } = scene;
  const keys = Array.from({ length: 10 }, () => `kept/${scene.secret()}`).sort();
  for (const key of keys) await scene.wait(client.kv.put(key, ''));
  const secrets = await scene.erase();
  await scene.wait(Promise.all(cluster.names.map((name) => scene.defragment(name))));
  for (const name of cluster.names) cluster.crash(name, true);
  await cluster.startAll();
  expect((await scene.wait(client.kv.prefix('kept/'))).kvs.map(({ key }) => String(key))).toEqual(keys);
  expect(cluster.names.flatMap((name) => scene.found(name, secrets))).toEqual([]);
});

it('erases the data from before a forced new cluster', async () => {
  const scene = await ErasureScene.start(1, 3, { partitions: 3 });
  const { client, cluster } = scene;
  const value = scene.secret();
  await scene.wait(client.kv.put('a', value));
  await scene.wait(client.kv.delete('a'));
  await scene.world.advance(1_000);
  for (const name of cluster.names) cluster.crash(name);
  cluster.reconfigure({ forceNewCluster: true });
  await scene.wait(cluster.start('n1'));
  await scene.wait(scene.compact());
  await scene.expectErased('n1', [value]);
});

it.each([0, 1, 3])(
  'erases it with a compaction at the revision of a forced start (%i partitions)',
  async (partitions) => {
    const scene = await ErasureScene.start(1, 3, partitions === 0 ? { partitions, grows: true } : { partitions });
    const { client, cluster } = scene;
    const [key, value] = [scene.secret(), scene.secret()];
    await scene.wait(client.kv.put(key, value));
    await scene.wait(client.kv.delete(key));
    await scene.world.advance(1_000);
    for (const name of cluster.names) cluster.crash(name);
    cluster.reconfigure({ forceNewCluster: true });
    await scene.wait(cluster.start('n1'));
    const { revision } = (await scene.wait(client.kv.prefix(''))).header ?? expect.unreachable();
    await scene.wait(client.kv.compact(revision, { physical: true }));
    await scene.expectErased('n1', [key, value]);
  },
);

it.each([
  ['by default', BY_DEFAULT],
  ['into three partitions', { ...BY_DEFAULT, partitions: 3 }],
  ['with --mark-compacted', { bumpRevision: 1_000, markCompacted: true }],
])('erases the history of a snapshot that was restored %s, without another write', async (_, how) => {
  const scene = await ErasureScene.start(1, 1, 'partitions' in how ? { partitions: how.partitions } : {});
  const { cluster } = scene;
  const [key, value] = [scene.secret(), scene.secret()];
  await scene.wait(scene.client.kv.put(key, value));
  await scene.wait(scene.client.kv.delete(key));
  await scene.wait(restoreInPlace(cluster, await scene.wait(saveSnapshot(cluster)), how));
  const { kv } = cluster.client('after');
  await scene.world.until('n1 serves', 30_000, () => cluster.serves('n1'));
  const { revision } = (await scene.wait(kv.prefix(''))).header ?? expect.unreachable();
  // That flag is itself the compaction.
  if (!('bumpRevision' in how)) await scene.wait(kv.compact(revision, { physical: true }));
  await scene.expectErased('n1', [key, value]);
});

it('does not wait for the replica that a pre-release has kept of an unused partition', async () => {
  const scene = await ErasureScene.start(1, 1, { partitions: 0, grows: true });
  const { router, memberId } = scene.services('n1');
  await scene.wait((router.groups[1] as Group).found(1, [memberId], undefined));
  await scene.expectErased('n1', await scene.erase());
});
