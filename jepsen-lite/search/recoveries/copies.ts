// Test clusters that are made from the data of a pair. Copying data does not copy authority.

import type { Archive } from './archive.js';
import { FORCE, type Pair, promote } from './pair.js';
import { forceNewCluster, restore } from './recovery-guide.js';
import type { Site } from './site.js';
import { elsewhere, type Way } from './ways.js';

/** `copy` has one member at other addresses. It has the settings of the original, and may keep running afterwards. */
export function testCluster(pair: Pair, archive: Archive, copy: Site): Way {
  const { scene, active, other } = pair;
  const [machine] = copy.names as [string];
  const original = other.isUp && !other.isLoading && scene.chance(0.7) ? other : active;
  const isRestored = pair.shape !== 'small' || scene.chance(0.2);
  const saved = scene.pick(archive.data);
  const name = scene.pick(original.names);
  return elsewhere(`a test cluster from ${isRestored ? saved.name : `the volume of ${name}`}`, async () => {
    copy.switchOff();
    copy.credentials = original.credentials;
    copy.standbyPassword = original.standbyPassword;
    copy.standbyOf = scene.chance(0.3) ? original.standbyOf : undefined;
    copy.reconfigure({ dataDir: `/${name}` });
    copy.hasPartitionsFlag = false;
    if (isRestored) await restore(scene, copy, saved, copy.standbyOf);
    else {
      copy.machine(machine).disk.restore(original.machine(name).disk.snapshot());
      await forceNewCluster(scene, copy);
    }
    await scene.sleep(scene.random.below(300));
    if (copy.isPromotable) {
      const request = { ...FORCE, detach: pair.otherIs !== 'following' || scene.chance(0.2) };
      await promote(copy, request).catch((error: unknown) => scene.trace?.(`the copy refuses: ${error}`));
    }
    await copy.accepts('test');
    await scene.sleep(scene.random.below(1_500));
    if (scene.chance(0.5)) copy.switchOff();
  });
}
