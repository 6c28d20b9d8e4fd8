// Writes and an operator's requests respect the quota of every member that they would fill.

import { afterEach, expect, it } from 'vitest';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { ClusterService, KVService } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import { PERCENT, QUOTA_BYTES, SpaceCluster } from '../../support/harness/space-cluster.js';

const NO_SPACE = errors.noSpace().message;

let scene: SpaceCluster;
afterEach(() => scene.close());

const alarmed = (): bigint[] => scene.services().router.system.store.alarms.map(({ memberID }) => memberID);
const idOf = (name: string | undefined): bigint => scene.services(name).memberId;
const split = (from: number, to: number) =>
  scene.wait(scene.client().call(PartitionsService.split, { from, to }, 'write'));

async function startWithTwoPartitions(size: number): Promise<void> {
  scene = await new SpaceCluster(size, { replicationFactor: 1, autoSplit: false }).start();
  await split(1, 2);
  await scene.cluster.world.advance(3_000);
}

it('stops transactions across partitions at the quota, and names the full member', async () => {
  await startWithTwoPartitions(3);
  await scene.write(50, 0, scene.prefixIn(2));
  const entry = scene.client(scene.running.find((name) => ![1, 2].some((p) => scene.holders(p).includes(name))));
  const success = [1, 2].map((p) => ({ requestPut: { key: Buffer.from(scene.prefixIn(p)), value: PERCENT } }));
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 100; i++) await scene.wait(entry.call(KVService.txn, { success }, 'write'));
  };
  await expect(fill()).rejects.toThrow(NO_SPACE);
  await scene.cluster.world.advance(500);
  expect(scene.fullest).toBeOneOf([98, 99, 100]);
  expect(alarmed()).toEqual(scene.holders(2).map(idOf));
  expect((await scene.wait(scene.services().space.survey())).problem).toMatch(/NOSPACE/);
});

it('names a member with a smaller quota, and ends the alarm when that member is down', async () => {
  scene = new SpaceCluster(3);
  scene.settings.set('n3', { quotaBytes: QUOTA_BYTES / 10 });
  await scene.start();
  for (let i = 0; i < 9; i++) await scene.write(1, 300);
  await expect(scene.write(1)).rejects.toThrow(NO_SPACE);
  expect(alarmed()).toEqual([idOf('n3')]);
  await scene.stop('n3');
  await scene.rest();
  await scene.write(5);
});

it('refuses a merge, a replica move, a higher factor and a removal that do not fit', async () => {
  await startWithTwoPartitions(2);
  for (const partition of [1, 2]) await scene.write(60, 0, scene.prefixIn(partition));
  await scene.cluster.world.advance(1_500);
  const client = scene.client();
  const [fromMember, toMember] = [1, 2].map((partition) => idOf(scene.holders(partition)[0]));
  const requests: (() => Promise<unknown>)[] = [
    () => client.call(PartitionsService.merge, { from: 1, into: 2 }, 'write'),
    () => client.call(PartitionsService.move, { partition: 1, fromMember, toMember }, 'write'),
    () => client.call(PartitionsService.balance, { replicationFactor: 2 }, 'write'),
    () => client.call(ClusterService.memberRemove, { ID: fromMember }, 'write'),
  ];
  for (const request of requests)
    await expect(scene.wait(request())).rejects.toThrow(/no space for .* needs .* more in --quota-backend-bytes/);
  // The history of deleted keys does not move.
  await scene.wait(client.kv.deletePrefix(scene.prefixIn(1)));
  await scene.wait(client.call(PartitionsService.merge, { from: 1, into: 2 }, 'write'));
});

it('moves keys despite a full disk that holds none of them', async () => {
  await startWithTwoPartitions(3);
  await split(1, 3);
  await scene.cluster.world.advance(3_000);
  scene.cluster.machine(scene.holders(3)[0] ?? '').disk.holdups.fill({ reserveBytes: 1e9, fails: false });
  await scene.cluster.world.advance(3_000);
  const merge = (into: number) => scene.wait(scene.client().call(PartitionsService.merge, { from: 2, into }, 'write'));
  await expect(merge(3)).rejects.toThrow(errors.moveBlockedByDisk().message);
  await merge(1);
  await scene.cluster.world.advance(3_000);
  expect(scene.services().router.routes.view.owners).toEqual([1, 3]);
});
