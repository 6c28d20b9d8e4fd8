// Authorization leases under slow disks and bad links (docs/design/access.md).

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withUsers } from '../../../jepsen-lite/sim/users.js';

async function start() {
  const lines: string[] = [];
  const cluster = new SimCluster(
    1,
    3,
    { partitions: 3 },
    {
      log(node, level, message) {
        if (message.includes('authorization lease')) lines.push(`${node} ${level}`);
      },
    },
  );
  return { cluster, lines, root: await withUsers(cluster) };
}

it('an isolated member logs that its authorization lease has expired, and then its renewal', async () => {
  const { cluster, lines } = await start();
  const isolated = cluster.names.find((name) => name !== cluster.leader) as string;
  for (const name of cluster.names) if (name !== isolated) cluster.network.cut(isolated, name);
  await cluster.world.advance(9_000);
  expect(lines).toEqual([`${isolated} warn`]);
  cluster.network.healAll();
  await cluster.world.advance(5_000);
  expect(lines).toEqual([`${isolated} warn`, `${isolated} info`]);
});

it.each(['slow disk', 'narrow network'])('no authorization lease expires because of a %s', async (fault) => {
  const { cluster, lines, root } = await start();
  const { names, network, world } = cluster;
  const narrow = { bytesPerSecond: 300e3, latencyMs: 1, bufferBytes: 8e6 };
  if (fault === 'slow disk') cluster.machine(cluster.leader as string).disk.syncDelayMs = 1_500;
  else for (const from of names) for (const to of names) network.shape(from, to, narrow);
  for (let i = 0; i < 30; i++) {
    root.kv.put(`${i}/key`, Buffer.alloc(i < 5 ? 1e6 : 1)).catch(() => {});
    await world.advance(500);
  }
  expect([lines, cluster.failures]).toEqual([[], []]);
});
