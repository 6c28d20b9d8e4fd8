// The special values of --quota-backend-bytes.

import { expect, it, onTestFinished } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { limits } from '../../../src/limits.js';

it.each([
  [0, 'means the default', /database space exceeded/],
  [-1, 'disables the quota', /^written$/],
])('a quota of %i %s', async (quotaBytes, _, expected) => {
  Object.assign(limits, { quotaBytesDefault: 100_000 });
  const cluster = new SimCluster(1, 1, { quotaBytes });
  onTestFinished(() => cluster.closeClients());
  await cluster.startAll();
  const { kv } = cluster.client('c', { endpoints: ['n1:2379'] });
  const put = (bytes: number): Promise<string> =>
    cluster.world.wait(kv.put('key', Buffer.alloc(bytes)), 15_000).then(() => 'written', String);
  expect(await put(1_000)).toBe('written');
  expect(await put(200_000)).toMatch(expected);
});
