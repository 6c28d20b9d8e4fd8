// Changes of placement rules and of members' regions that some member learns of late (rules L1, L2 and L4 of
// docs/design/rules.md).

import { expect } from 'vitest';
import { MARK, type RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { Frame } from '../../../proto/gen/peer.js';
import { SYSTEM_GROUP } from '../../../proto/slots.js';
import { EU, FIVE, regionsTest, VIENNA } from '../../support/harness/regions-test.js';

regionsTest(
  'a member that missed a rule for an existing group gets no values when it restarts in another region',
  FIVE,
  async (scene) => {
    const { cluster } = scene;
    const client = scene.client('eu', ['n1']);
    await scene.wait(client.placement.set('former/', { regions: ['eu'] }));
    await scene.wait(client.placement.remove('former/'));
    await scene.until('the restriction is lifted', () => scene.store.placement.regions.size === 0);
    await scene.moveSequencer('n5');
    await cluster.world.advance(10_000);
    cluster.crash('n3');
    await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
    await scene.wait(client.kv.put(`${VIENNA}a`, MARK));
    scene.locate('n3', 'us');
    // The partition's leader reaches the member before the system group's leader tells it of the rule.
    scene.delay('n5', 'n3', 1_000);
    await scene.wait(cluster.start('n3'));
    await expect(scene.wait(cluster.node('n3')?.ready as Promise<void>)).rejects.toThrow('start it with --region=eu');
    await cluster.world.advance(1_000);
    expect(cluster.failures.splice(0)).toEqual([expect.stringContaining('n3 stopped by itself: --region')]);
    expect(scene.writers()).toEqual(['n1', 'n2']);
  },
  { partitionsGrownMax: 2 },
);

regionsTest('a member may move between two regions of one rule', FIVE, async (scene) => {
  const { cluster } = scene;
  const client = scene.client('eu', ['n1']);
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu', 'us', 'ap'] }));
  await scene.wait(client.placement.set('cells/graz/', { regions: ['eu'] }));
  cluster.crash('n4');
  await scene.wait(client.kv.put(`${VIENNA}a`, 'x'));
  scene.locate('n4', 'ap');
  await scene.wait(cluster.start('n4'));
  await scene.until('the member is ready', () => cluster.isReady('n4') && cluster.isPlaced);
  expect(scene.store.memberTable.regions.get(scene.services('n4').memberId)).toBe('ap');
  await scene.until('its replica is in use', () => scene.services('n4').router.forKey(Buffer.from(VIENNA)).isHere);
  expect(await scene.wait(scene.client('ap', ['n4']).kv.getText(`${VIENNA}a`))).toBe('x');
});

/** Makes the entries of the system group's log reach `member` late. Its partitions are not affected. */
function delaySystemLog({ cluster: { network, names } }: RegionsScene, member: string, lateMs: number): void {
  const { mangle } = network;
  network.mangle = (from, to, bytes) => {
    if (to !== member || !names.includes(from)) return mangle?.(from, to, bytes);
    const frame = Frame.decode(bytes);
    const late = frame.raft.filter(({ group }) => group === SYSTEM_GROUP);
    const rest = Frame.encode({ ...frame, raft: frame.raft.filter((message) => !late.includes(message)) });
    const prompt = mangle?.(from, to, rest) ?? [{ frame: rest, lateMs: 0 }];
    return late.length === 0 ? prompt : [...prompt, { frame: Frame.encode({ raft: late }), lateMs }];
  };
}

regionsTest("a changed rule is not in effect before the partition's leader knows it", FIVE, async (scene) => {
  const { world } = scene.cluster;
  const client = scene.client('ap');
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await world.advance(10_000);
  await scene.moveSequencer('n5');
  const [rule] = await scene.wait(client.placement.list());
  delaySystemLog(scene, rule?.replicas.find(({ leads }) => leads)?.name as string, 5_000);
  // The leader will add a replica in us for this rule, before it learns that the rule has been changed back.
  const widened = client.placement.set(VIENNA, { regions: ['eu', 'us'], leaderRegion: 'us' });
  await world.advance(2_000);
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await scene.wait(client.kv.put(`${VIENNA}a`, MARK));
  await scene.wait(widened);
  await world.advance(15_000);
  expect(scene.writers()).toEqual(EU);
});
