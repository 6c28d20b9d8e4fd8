// The accidents after which `standby rejoin --source` must lead back to a healthy pair.

import { expect } from 'vitest';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { MemberBackup } from '../../../src/backup/continuous/member-backup.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import { verifyHistory } from '../../../src/backup/repository/verify.js';
import type { NodeConfig } from '../../../src/config.js';
import { RejoinScene, type Site, urlsOf } from './rejoin-scene.js';

/** Prepares an accident at `site`, and resolves to the function that makes it happen. */
type Accident = (scene: RejoinScene, site: Site) => Promise<() => Promise<void>>;

const rollback: Accident = async (scene, site) => {
  const disks = site.cluster.names.map((name) => site.cluster.machine(name).disk);
  const volumes = disks.map((disk) => [disk, disk.snapshot()] as const);
  return async () => {
    scene.crash(site);
    for (const [disk, volume] of volumes) disk.restore(volume);
    await site.cluster.startAll();
  };
};

const forcedRecovery: Accident = async (scene, site) => {
  const rollBack = await rollback(scene, site);
  return async () => {
    site.cluster.reconfigure({ forceNewCluster: true, forceBumpRevision: 1e9 });
    await rollBack();
    site.cluster.reconfigure({ forceNewCluster: false });
    scene.crash(site);
    await site.cluster.startAll();
  };
};

const restore: Accident = async (scene, site) => {
  const saved = await scene.wait(saveSnapshot(site.cluster));
  return async () => {
    scene.dropStandbyOf(site);
    const { cluster } = site;
    await scene.wait(restoreInPlace(cluster, saved, { continueAt: 2e9 }));
    await scene.world.until('the restored cluster is ready', 60_000, () =>
      cluster.names.every((name) => cluster.isReady(name)),
    );
  };
};

export const ACCIDENTS = { rollback, 'forced recovery': forcedRecovery, restore };

export async function startedPair(isSwapped: boolean, config: Partial<NodeConfig>): Promise<RejoinScene> {
  const scene = new RejoinScene(1, 1, config);
  await scene.start();
  if (isSwapped) await scene.expectEqualAfterSwitchover();
  return scene;
}

/** Rejoins with an interruption before the confirmation, and checks the snapshot, the backup and both directions. */
export async function expectWayBack(scene: RejoinScene): Promise<void> {
  const { other, world } = scene;
  const repository = new Repository(new MemoryStore(), { random: world.randomOf('backup') });
  const { services } = other.cluster.node(other.cluster.names[0] ?? '') ?? expect.unreachable();
  const backup = new MemberBackup(services, { repository }, () => true);
  backup.start();
  await world.advance(6_000);
  const before = await scene.keysOf(other);
  const rejoin = (afterSave?: () => void) =>
    scene.wait(scene.rejoin(other, afterSave, { source: urlsOf(scene.serving) }));

  await expect(rejoin(() => expect.fail('disk full'))).rejects.toThrow('disk full');
  expect(await scene.keysOf(other)).toEqual(before);
  expect(await rejoin()).toMatchObject({ wasFollowing: false });
  expect(scene.snapshots).toEqual([before, before]);
  const [listed, now] = [scene.withSaved({}), await scene.keysOf(scene.serving)];
  expect(await rejoin()).toMatchObject({ wasFollowing: true });
  await scene.expectEqualAfterSwitchover();
  await scene.wait(scene.write(5));
  await scene.expectEqualAfterSwitchover();

  for (const [key, version] of Object.entries(listed)) expect([key, version]).not.toEqual([key, now[key]]);
  const { signal } = new AbortController();
  const catalogs = await scene.wait(repository.catalogs(signal));
  expect([catalogs.length, backup.stats.divergences]).toEqual([2, 0]);
  for (const catalog of catalogs) {
    expect([catalog.gaps, await scene.wait(verifyHistory(repository, catalog, () => {}, signal))]).toEqual([[], []]);
  }
}

/** `keeps` is the cluster whose data stays, by its role before the accident. */
export async function recoverFrom(
  scene: RejoinScene,
  accident: Accident,
  at: 'source' | 'standby',
  keeps: 'source' | 'standby',
): Promise<void> {
  const happen = await accident(scene, at === 'source' ? scene.serving : scene.other);
  await scene.wait(scene.write(15));
  await scene.expectEqual();
  await happen();
  await scene.wait(scene.write(8));
  if (at === 'source') {
    await scene.world.advance(15_000);
    expect((await scene.status()).obstacle).toContain('may hold data that the source has lost');
    await expect(scene.wait(scene.rejoin())).rejects.toThrow('--source');
  }
  if (keeps === 'standby') await scene.promote({ force: true, bumpRevision: 1e9, markCompacted: true });
  await expectWayBack(scene);
}
