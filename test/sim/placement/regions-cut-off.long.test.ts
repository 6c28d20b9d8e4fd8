// What the other regions can still do while the region of a placement rule is cut off.

import { expect } from 'vitest';
import type { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { Health } from '../../../src/server/health.js';
import { FIVE, regionsTest, VIENNA } from '../../support/harness/regions-test.js';

/** No region has a quorum of all members. */
const SEVEN = [...FIVE, 'us', 'ap'];

const outageAt = (scene: RegionsScene, name: string) => scene.wait(new Health(scene.services(name)).outage());

regionsTest('members stay healthy while another region is cut off', SEVEN, async (scene) => {
  const { placement } = scene.client('us');
  await scene.wait(placement.set(VIENNA, { regions: ['eu'] }));
  // Members in us hold replicas of this partition, but have no quorum without eu.
  await scene.wait(placement.set('cells/lisbon/', { regions: ['eu', 'us'] }));
  await scene.cluster.world.advance(15_000);
  scene.cutOff('eu');
  await scene.cluster.world.advance(6_000);
  expect((await scene.wait(placement.list())).map(({ state }) => state)).toEqual(['unreachable', 'unreachable']);
  for (const name of scene.cluster.names)
    expect((await outageAt(scene, name)) === undefined, name).toBe(scene.regionOf(name) !== 'eu');
  // The metrics still report the partitions.
  const leaders = await scene.wait(new Health(scene.services('n4')).leaders());
  expect([...leaders.keys()].filter((id) => leaders.get(id) === false)).toEqual([2, 3]);
});

regionsTest("a member is unhealthy while its own region's partition has no quorum", SEVEN, async (scene) => {
  await scene.wait(scene.client('us').placement.set(VIENNA, { regions: ['eu'] }));
  await scene.cluster.world.advance(15_000);
  scene.cluster.crash('n2');
  scene.cluster.crash('n3');
  await scene.cluster.world.advance(6_000);
  expect((await outageAt(scene, 'n1'))?.partitions).toEqual([2]);
  expect(await outageAt(scene, 'n4')).toBeUndefined();
});
