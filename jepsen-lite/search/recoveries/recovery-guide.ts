// The procedures of docs/guide/recovery.md that replace the data of one cluster.

import { buffer } from 'node:stream/consumers';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import { encodeSnapshot } from '../../../src/backup/snapshot-file.js';
import { combined } from '../../runtime/sim-disk.js';
import { BY_DEFAULT, restoreInPlace } from '../../sim/restore-in-place.js';
import { openFile } from '../../sim/saved-data.js';
import type { Scene } from '../library/scene.js';
import { difference } from '../model/difference.js';
import { RIDES } from './rides.js';
import { copyVolumes, type SavedData, type Volumes, wallMsAt } from './saved.js';
import type { Site } from './site.js';

/** `standbyOf`: the members start with that flag. */
export async function restore(scene: Scene, site: Site, saved: SavedData, standbyOf?: Site): Promise<void> {
  site.standbyOf = standbyOf;
  // The record of earlier restores is lost with the machines.
  await restoreInPlace(site, saved.open, BY_DEFAULT);
  await site.switchOn();
  scene.expect(standbyOf === undefined || !site.isWritable, `${site.names} serves after a restore with --standby-of`);
  scene.expect(site.epoch >= saved.epoch, `a restore has lowered the epoch from ${saved.epoch} to ${site.epoch}`);
  if (saved.rides === undefined) return;
  const { kvs } = await site.command(({ kv }) => kv.prefix(RIDES, { serializable: !site.isWritable }));
  const restored = kvs.filter(({ modRevision }) => modRevision <= saved.revision);
  const found = difference(restored, saved.rides);
  scene.expect(found === undefined, `the restored rides${found}`);
}

/** Stops the members, and saves a snapshot from all their directories. */
export async function rescue(site: Site): Promise<SavedData> {
  const { epoch } = site;
  site.switchOff();
  const volumes = [...copyVolumes(site).disks.values()];
  const machine = site.machine('rescuer');
  machine.disk.restore(combined(volumes));
  const copies = site.names.map((name) => ({ dataDir: `/${name}`, original: name }));
  return withStoppedMembers(copies, undefined, machine.runtime(), async (data) => {
    const open = openFile(await buffer(encodeSnapshot(data.blocks(), data.format)));
    return { name: 'the directories', open, revision: data.revision, epoch, timeMs: wallMsAt(site), rides: undefined };
  });
}

/** Leaves the members switched off. */
export function rollBack(site: Site, volumes: Volumes): void {
  site.switchOff();
  // A member refuses to start with that flag on data of its own.
  if (!volumes.hadStandbyOf) site.standbyOf = undefined;
  for (const [name, volume] of volumes.disks) site.machine(name).disk.restore(volume);
}

/** Continues with one member, which must have every partition, and then adds the others. */
export async function forceNewCluster(scene: Scene, site: Site): Promise<void> {
  const survivor = scene.pick(site.names);
  const lost = site.names.filter((name) => name !== survivor);
  site.switchOff();
  for (const name of lost) site.forget(name);
  site.reconfigure({ forceNewCluster: true });
  if (scene.chance(0.2)) {
    void site.start(survivor);
    await scene.sleep(scene.random.float() * 30);
    site.switchOff();
  }
  await site.switchOn();
  // Until the member has started without the flag, it treats the flag as forgotten and ignores it.
  site.reconfigure({ forceNewCluster: false });
  site.switchOff();
  await site.switchOn();
  for (const name of lost) await site.addAgain(name);
}
