// A key move creates the stubs of its keys' leases in the destination.

import { expect, it } from 'vitest';
import { KEYS, leavesInSplit, SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';

it('moves a key whose lease the destination accepted before it was revoked and granted again', async () => {
  const splitting = await SplittingCluster.start(4);
  const { cluster } = splitting;
  await splitting.split(1, 2);
  await splitting.place(2, ['n2', 'n3', 'n4']);
  await splitting.lead(0, 'n1');
  const { router } = splitting.services();
  const id = 7n;
  expect([router.forLease(id).id, splitting.group('n1', 2).isHere]).toEqual([1, false]);
  const { kv, lease } = cluster.client('c', { endpoints: ['n1:2379'] });
  const [inFirst, inSecond] = [KEYS.find((key) => !leavesInSplit(key)), KEYS.find(leavesInSplit)] as [string, string];
  await splitting.wait(lease.grant(1_000, { id }));
  await splitting.wait(kv.put(inSecond, 'old', { lease: id }));
  await splitting.wait(lease.revoke(id));
  await splitting.wait(lease.grant(1_000, { id }));
  await splitting.wait(kv.put(inFirst, 'new', { lease: id }));

  await splitting.wait(splitting.begin({ slots: { from: 1, to: 2, all: true } }));
  await splitting.until('the keys have moved', () => router.routes.view.owners.length === 1);
  await splitting.wait(lease.revoke(id));
  expect((await splitting.wait(kv.prefix('k', { countOnly: true }))).count).toBe(KEYS.length - 2);
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});
