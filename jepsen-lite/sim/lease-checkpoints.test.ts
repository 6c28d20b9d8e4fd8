// Lease checkpoints in whole clusters: restarts keep them, and a forced cluster drops them (rule F8).

import { expect, it } from 'vitest';
import { Scene } from './lost-quorum-scene.js';
import { withLimits } from './tight-limits.js';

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
