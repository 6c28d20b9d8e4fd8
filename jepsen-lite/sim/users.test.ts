// Once a change of rights is acknowledged, no member answers or delivers anything by the old ones (U1 to U4), whatever happens to
// members and to the network meanwhile.

import { expect, it } from 'vitest';
import { SimCluster } from './cluster.js';
import { as, runUsers, withUsers } from './users.js';

it('a member that is cut off, or stands still, answers nothing by rights that were taken away', {
  timeout: 60_000,
}, async () => {
  const cluster = new SimCluster(3, 3);
  const { world, network } = cluster;
  const root = await withUsers(cluster);
  await world.wait(root.kv.put('dir/a', '1'), 10_000);
  const leaderId = cluster.node('n1')?.services.router.system.leadership.leader;
  const far = cluster.names.find((name) => cluster.node(name)?.services.memberId !== leaderId) as string;
  const bob = cluster.client('bob', { ...as('bob'), endpoints: [`${far}:2379`], callTimeoutMs: 20_000 });
  const read = () => bob.kv.get('dir/a', { serializable: true });
  expect(await world.wait(read(), 10_000)).toBeDefined();

  for (const trouble of ['cut', 'frozen'] as const) {
    const others = cluster.names.filter((name) => name !== far);
    if (trouble === 'cut') for (const other of others) network.cut(far, other);
    else cluster.machine(far).freeze();
    const begunMs = world.nowMs;
    const late = trouble === 'frozen' ? read().then(() => 'read', String) : undefined;
    const admin = cluster.client('admin', { ...as('root'), endpoints: others.map((name) => `${name}:2379`) });
    await world.wait(admin.roles.revoke('r', { prefix: 'dir/' }, { timeoutMs: 20_000 }), 20_000);
    // It had to be waited for until it could not answer any more.
    expect(world.nowMs - begunMs).toBeGreaterThan(1_000);
    if (trouble === 'cut')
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

it.each([1, 4])('rights come and go while members are in trouble: seed %i', { timeout: 120_000 }, async (seed) => {
  const { anomalies, operations } = await runUsers(seed);
  expect(anomalies).toEqual([]);
  // It was put to the test.
  expect(Math.min(...Object.values(operations['users'] ?? { ok: 0 }))).toBeGreaterThan(2);
});
