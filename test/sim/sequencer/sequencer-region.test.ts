// Pins the sequencer of a cluster whose regions are 80 ms apart.

import { expect } from 'vitest';
import type { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { FIVE, regionsTest as test, VIENNA } from '../../support/harness/regions-test.js';

async function untilIn(scene: RegionsScene, region: string): Promise<void> {
  await scene.until(`the sequencer is in ${region}`, () => scene.regionOf(scene.cluster.leader ?? '') === region);
  await scene.cluster.world.advance(5_000);
}

test('a pinned sequencer moves to its region, leaves it in an outage, and returns', FIVE, async (scene) => {
  const { placement, kv } = scene.client('eu');
  await expect(scene.wait(placement.pinSequencer('mars'))).rejects.toThrow('no voting member is in region "mars"');

  // With one partition, its leader assigns the revisions.
  await scene.wait(placement.pinSequencer('us'));
  await untilIn(scene, 'us');
  expect(await scene.wait(placement.sequencer())).toEqual({ pinnedRegion: 'us', member: { name: 'n4', region: 'us' } });

  await scene.wait(placement.set(VIENNA, { regions: ['eu'] }));
  scene.cutOff('us');
  await scene.cluster.world.advance(5_000);
  await scene.wait(kv.put(`${VIENNA}a`, ''));
  scene.cluster.network.healAll();
  await untilIn(scene, 'us');

  await scene.wait(placement.pinSequencer('eu'));
  await untilIn(scene, 'eu');
  await scene.moveSequencer('n5');
  await untilIn(scene, 'eu');

  await scene.wait(placement.pinSequencer(''));
  expect((await scene.wait(placement.sequencer())).pinnedRegion).toBe('');
});
