// `standby rejoin --source` after each accident, at either cluster and in both orientations of the pair.

import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { Scene } from '../../../jepsen-lite/search/library/scene.js';
import { loseAndRecover } from '../../../jepsen-lite/search/recoveries/partition-recovery.js';
import { PartitionsService, RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import { StandbyService } from '../../../proto/gen/standby.js';
import { switchoverMarkOf, WHOLE_CLUSTER } from '../../../src/mvcc/apply/corrupt-alarm.js';
import { RejoinScene, urlsOf } from './rejoin-scene.js';
import { ACCIDENTS, expectWayBack, recoverFrom, startedPair } from './way-back-cases.js';

describe.each([
  ['as set up', false, { partitions: 1 }],
  ['after a switchover', true, { partitions: 3 }],
])('%s', (_, isSwapped, config) => {
  describe.each(Object.entries(ACCIDENTS))('after a %s', (name, accident) => {
    it.each(['source', 'standby'] as const)('of the source, keeps the data of the %s', async (keeps) =>
      recoverFrom(await startedPair(isSwapped, config), accident, 'source', keeps),
    );

    // A standby that has only gone back catches up by itself.
    if (name === 'restore')
      it('of the standby', async () =>
        recoverFrom(await startedPair(isSwapped, config), accident, 'standby', 'source'));
  });

  it('after a drill', async () => {
    const scene = await startedPair(isSwapped, config);
    await scene.promote({ force: true, detach: true, bumpRevision: 1e9 });
    await scene.wait(scene.write(10));
    [scene.serving, scene.other] = [scene.other, scene.serving];
    await scene.wait(scene.write(10));
    await expectWayBack(scene);
  });
});

it('after the source has lost a partition, whose last copy the snapshot then has', async () => {
  const scene = new RejoinScene(1, 3, { partitions: 3, replicationFactor: 1 });
  await scene.start();
  const before = await scene.keysOf(scene.serving);
  const library = new Scene(scene.serving.cluster, true);
  await scene.wait(loseAndRecover(library, scene.serving.cluster));
  await scene.world.advance(30_000);
  expect(await scene.keysOf(scene.serving)).not.toEqual(before);
  expect((await scene.status()).obstacle).toMatch(/recovered partitions.*may hold data that the source has lost/);
  await expect(scene.wait(scene.rejoin())).rejects.toThrow('--source');
  await expectWayBack(scene);
  expect(scene.snapshots[0]).toEqual(before);
});

it.for(['superseded', 'following'])('after a cluster that is %s has lost a partition', async (state) => {
  const scene = new RejoinScene(1, 3, { partitions: 3, replicationFactor: 1 });
  await scene.start();
  if (state === 'following') await scene.promote({ switchover: true });
  const { cluster, client } = state === 'following' ? scene.other : scene.serving;
  await scene.world.until('the partitions are placed', 60_000, () => cluster.isPlaced);
  const [voter] = cluster.confOf(2)?.voters ?? [];
  const lost = cluster.names.find((name) => cluster.node(name)?.services.memberId === voter) ?? expect.unreachable();
  cluster.retire(lost);
  cluster.forget(lost);
  if (state === 'superseded') await scene.promote({ force: true, bumpRevision: 1e9, markCompacted: true });
  await scene.wait(scene.write(5));
  await scene.world.advance(10_000);
  expect((await scene.status()).state).toBe(state);

  const recover = (confirm = '') =>
    scene.wait(client.call(PartitionsService.recover, { lost: [lost], confirm }, 'write'));
  await expect(recover()).rejects.toThrow('promote --force --detach --bump-revision=0');
  await scene.wait(client.call(StandbyService.promote, { force: true, detach: true }, 'read'));
  const { plan } = await recover();
  while ((await recover(plan)).phase !== RecoveryPhase.RECOVERED) await scene.world.advance(500);
  await scene.wait(scene.rejoin(scene.other, undefined, { source: urlsOf(scene.serving) }));
  await scene.expectEqualAfterSwitchover();
});

it('after a switchover below cluster version 9 has marked the source', async () => {
  const scene = await startedPair(false, { partitions: 1 });
  for (const memberID of [switchoverMarkOf(1n), WHOLE_CLUSTER]) {
    const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT, memberID };
    await scene.wait(scene.serving.client.call(MaintenanceService.alarm, alarm, 'read'));
  }
  await scene.promote({ force: true, bumpRevision: 1e9 });
  await scene.wait(scene.rejoin(scene.other, undefined, { source: urlsOf(scene.serving) }));
  await scene.expectEqualAfterSwitchover();
});

it('after a cluster has lost its volumes, and has started empty', async () => {
  const scene = await startedPair(true, { partitions: 0, grows: true });
  await scene.wait(scene.compact());
  scene.crash(scene.other);
  const { cluster } = scene.other;
  for (const name of cluster.names)
    cluster.machine(name).disk.restore(new SimDisk(scene.world, (fn) => fn(), 'empty').snapshot());
  await cluster.startAll();
  await expectWayBack(scene);
});
