// Once a permission change is acknowledged, no member serves a request or delivers an event under the old permissions
// (U1 to U4), whatever faults occur.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { as, runUsers, withUsers } from '../../../jepsen-lite/sim/users.js';
import { ALL_SEEDS, seeds } from '../../support/seeds.js';

it('an isolated or paused member serves no request under revoked permissions', async () => {
  const cluster = new SimCluster(3, 3);
  const { world, network } = cluster;
  const root = await withUsers(cluster);
  await world.wait(root.kv.put('dir/a', '1'), 10_000);
  const leaderId = cluster.node('n1')?.services.router.system.leadership.leader;
  const far = cluster.names.find((name) => cluster.node(name)?.services.memberId !== leaderId) as string;
  const bob = cluster.client('bob', { ...as('bob'), endpoints: [`${far}:2379`], callTimeoutMs: 20_000 });
  const read = () => bob.kv.get('dir/a', { serializable: true });
  expect(await world.wait(read(), 10_000)).toBeDefined();

  for (const fault of ['cut', 'frozen'] as const) {
    const others = cluster.names.filter((name) => name !== far);
    if (fault === 'cut') for (const other of others) network.cut(far, other);
    else cluster.machine(far).freeze();
    const begunMs = world.nowMs;
    const late = fault === 'frozen' ? read().then(() => 'read', String) : undefined;
    const admin = cluster.client('admin', { ...as('root'), endpoints: others.map((name) => `${name}:2379`) });
    await world.wait(admin.roles.revoke('r', { prefix: 'dir/' }, { timeoutMs: 20_000 }), 20_000);
    // The revocation had to wait until the unreachable member's authorization lease expired.
    expect(world.nowMs - begunMs).toBeGreaterThan(1_000);
    if (fault === 'cut')
      expect(
        await world.wait(
          read().then(() => 'read', String),
          30_000,
        ),
      ).not.toBe('read');
    else cluster.machine(far).thaw();
    network.healAll();
    if (late !== undefined) expect(await world.wait(late, 30_000)).not.toBe('read');
    await world.advance(5_000);
    await expect(world.wait(read(), 30_000)).rejects.toThrow('permission denied');
    await world.wait(admin.roles.grant('r', 'readwrite', { prefix: 'dir/' }, { timeoutMs: 20_000 }), 20_000);
    expect(await world.wait(read(), 30_000)).toBeDefined();
  }
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});

it.each(seeds([1, 5]))('permissions are enforced while they change under faults: seed %i', async (seed) => {
  const { anomalies, operations } = await runUsers(seed);
  expect(anomalies).toEqual([]);
  // Every kind of outcome occurred, so the run exercised the checks.
  if (ALL_SEEDS) expect(Math.min(...Object.values(operations['users'] ?? { ok: 0 }))).toBeGreaterThan(2);
});
