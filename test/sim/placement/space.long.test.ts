// Clients get no NOSPACE from the copies that the cluster makes after failures and membership changes.

import { afterEach, expect, it } from 'vitest';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { ClusterService } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import { QUOTA_BYTES, SpaceCluster } from '../../support/harness/space-cluster.js';

let scene: SpaceCluster;
afterEach(() => scene.close());

const promote = (ID: bigint) => scene.wait(scene.client().call(ClusterService.memberPromote, { ID }, 'write'));

async function startSix(percent: number): Promise<void> {
  scene = await new SpaceCluster(6, { replicationFactor: 3, autoSplit: false }, 3).start();
  await scene.wait(scene.client().call(PartitionsService.split, { from: 1, to: 2 }, 'write'));
  await scene.rest();
  for (const partition of [1, 2]) await scene.write(percent, 0, scene.prefixIn(partition));
}

it('seven members in three zones hold 1.4 quotas, and lose a member or a zone', async () => {
  scene = await new SpaceCluster(7, { replicationFactor: 3 }, 3).start();
  await scene.write(140, 700);
  expect(await scene.finding('repair-space')).toMatch(/loss of any of zone z0, zone z1 and zone z2\./);
  for (const [lost, replicas] of [
    [['n2'], [3, 3]],
    [
      ['n3', 'n6'],
      [2, 3],
    ],
    [
      ['n1', 'n4', 'n7'],
      [2, 2],
    ],
  ] as const) {
    await scene.stop(...lost);
    for (const name of scene.running) await scene.wait(scene.client(name).kv.put(name, 'x'));
    expect(scene.replicas).toEqual(replicas);
    expect(scene.fullest).toBeLessThan(80);
    await scene.start();
    await scene.rest();
    const zonesOf = (partition: number) => scene.holders(partition).map((name) => scene.services(name).config.zone);
    for (const partition of [1, 2]) expect(zonesOf(partition).sort()).toEqual(['z0', 'z1', 'z2']);
  }
});

it('a repair that would fill a member to 96% waits, until a quota is raised as the doctor says', async () => {
  await startSix(48);
  await scene.stop('n6');
  expect([scene.replicas, scene.fullest]).toEqual([[2, 3], 48]);
  expect(scene.running.flatMap((name) => scene.services(name).driver?.waiting ?? [])).toHaveLength(1);
  const [, kib] = /n3 needs ([\d.]+) KiB more in --quota/.exec((await scene.finding('replica-space')) ?? '') ?? [];
  scene.settings.set('n3', { quotaBytes: QUOTA_BYTES + 1024 * Math.ceil(Number(kib) + 0.1) });
  scene.cluster.crash('n3');
  void scene.cluster.start('n3');
  await scene.rest();
  expect([scene.replicas, await scene.finding('replica-space')]).toEqual([[3, 3], undefined]);
});

it('undoes a repair that the data outgrows, and completes it when the member returns', async () => {
  await startSix(35);
  await scene.stop('n6');
  expect([scene.replicas, scene.fullest]).toEqual([[3, 3], 70]);
  await scene.write(80, 200);
  expect(scene.replicas).toEqual([2, 3]);
  await scene.start();
  expect(scene.replicas).toEqual([3, 3]);
});

it.each(['running', 'dead'])('replaces a %s member whose replica fits nowhere meanwhile', async (state) => {
  await startSix(85);
  const { memberId } = scene.services('n6');
  if (state === 'dead') await scene.stop('n6');
  await scene.remove('n6', memberId);
  expect([scene.replicas, scene.fullest]).toEqual([[2, 3], 85]);
  const id = await scene.add('n9', state === 'dead');
  if (state === 'dead') {
    expect(scene.fill('n9')).toBe(0);
    await promote(id);
    await scene.rest();
  }
  expect([scene.replicas, scene.fullest]).toEqual([[3, 3], 85]);
  await scene.write(6);
});

it('a cluster over its quota grows to five members and replaces one, as etcd does', async () => {
  scene = await new SpaceCluster(1).start();
  await scene.write(60);
  scene.cluster.reconfigure({ quotaBytes: QUOTA_BYTES / 2 });
  scene.cluster.crash('n1');
  await scene.start();
  await expect(scene.write(1)).rejects.toThrow(errors.noSpace().message);
  for (const name of ['n2', 'n3', 'n4']) await scene.add(name);
  const learner = await scene.add('n5', true);
  expect(scene.fill('n5')).toBe(60);
  await promote(learner);
  await scene.remove('n1');
  await scene.add('n6');
  expect(scene.replicas).toEqual([5]);
});

it('a new member with too small a quota serves without a replica', async () => {
  scene = await new SpaceCluster(2).start();
  await scene.write(60);
  scene.settings.set('n3', { quotaBytes: QUOTA_BYTES / 2 });
  await scene.add('n3');
  await scene.write(6);
  expect([scene.fill('n3'), await scene.finding('replica-space')]).toEqual([0, expect.stringContaining('n3 needs')]);
});
