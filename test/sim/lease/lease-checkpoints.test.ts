// Lease checkpoints in whole clusters: restarts keep them, and a forced cluster drops them (rule F8).

import { expect, it } from 'vitest';
import { writeDowngradedDirectory } from '../../../jepsen-lite/old-formats/downgraded-directory.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { Scene } from '../backup/lost-quorum-scene.js';

const LIMITS = { leaseCheckpointIntervalMs: 1_000, leaseCheckpointGraceMs: 100 };
const ID = 99n;

it.each([
  ['a restart of all members keeps the remaining time', false, 85, 92],
  // The scene runs for 5 s after it has forced the cluster.
  ['--force-new-cluster gives a full TTL', true, 93, 95],
])('%s', (_, forces, least, most) =>
  withLimits(LIMITS, async () => {
    const scene = await new Scene(1, { partitions: 1 }).fill();
    const { cluster, client } = scene;
    await scene.wait(client.lease.grant(100, { id: ID }));
    await cluster.world.advance(10_000);
    scene.crashAll();
    // Time without a leader is not counted.
    await cluster.world.advance(200_000);
    await (forces ? scene.start('n1', true) : cluster.startAll());
    const { ttlSeconds } = await scene.wait(cluster.node('n1')!.services.lessor.timeToLive(ID, false));
    expect(ttlSeconds).toBeGreaterThanOrEqual(least);
    expect(ttlSeconds).toBeLessThanOrEqual(most);
    expect(await scene.wait(client.lease.keepAliveOnce(ID))).toBe(100);
    expect(cluster.failures).toEqual([]);
  }),
);

it('a keep-alive at a member whose data alone was downgraded clears the checkpoints of the others', () =>
  withLimits(LIMITS, async () => {
    const scene = await new Scene(1, { partitions: 1 }).fill();
    const { cluster, client } = scene;
    const servicesOf = (name: string) => cluster.node(name)!.services;
    const lead = async (name: string): Promise<void> => {
      const groups = cluster.names.map((one) => servicesOf(one).router.system);
      await scene.wait(
        groups.find(({ leadership }) => leadership.isLeader)!.transferLeadership(servicesOf(name).memberId),
      );
      await cluster.world.until('the new leader', 1_000, () => servicesOf(name).router.system.leadership.ready);
    };
    await scene.wait(client.lease.grant(100, { id: ID }));
    await cluster.world.advance(50_000);
    await scene.wait(cluster.node('n1')!.stop());
    cluster.crash('n1', false);
    // From here on no checkpoint is due, so none replaces the one that the downgrade removes.
    await withLimits({ leaseCheckpointIntervalMs: 90_000 }, async () => {
      await scene.wait(writeDowngradedDirectory('/n1', cluster.machine('n1').runtime(), 4));
      await scene.start('n1', false);
      await lead('n1');
      expect(await scene.wait(client.lease.keepAliveOnce(ID))).toBe(100);
      await lead('n2');
      expect((await scene.wait(servicesOf('n2').lessor.timeToLive(ID, false))).ttlSeconds).toBeGreaterThanOrEqual(99);
    });
    expect(cluster.failures).toEqual([]);
  }));
