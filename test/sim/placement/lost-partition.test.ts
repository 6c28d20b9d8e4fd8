// One partition is unreachable or lost for good, and the rest of the cluster continues.

import { expect } from 'vitest';
import { LOSABLE, loseEu, placeInEu } from '../../support/harness/lost-region.js';
import { regionsTest as test, VIENNA } from '../../support/harness/regions-test.js';

test('an expired lease loses its keys in every reachable partition, including its home', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  const { id } = await scene.wait(client.lease.grant(8, { home: 'boston' }));
  for (const key of ['boston', `${VIENNA}a`]) await scene.wait(client.kv.put(key, 'owner', { lease: id }));
  scene.cutOff('eu');
  await scene.cluster.world.advance(20_000);
  expect(await scene.wait(client.kv.get('boston'))).toBeUndefined();
  // F3: the record stays, so that the partition which is cut off still gets its cut.
  const records = () =>
    scene.cluster.names.flatMap((name) => scene.services(name).router.forLease(id).store.lease(id) ?? []);
  expect(records()).toMatchObject([{ revoking: true }]);
  scene.cluster.network.healAll();
  await scene.until('the lease is gone', () => records().length === 0);
  expect(await scene.wait(client.kv.get(`${VIENNA}a`))).toBeUndefined();
});

test('the reachable partitions are compacted, and the other follows when it returns', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  const keys = ['boston', `${VIENNA}a`] as const;
  for (const key of keys) await scene.wait(client.kv.put(key, 'old'));
  const { revision: old } = await scene.wait(client.kv.put(keys[0], 'old'));
  await loseEu(scene);
  const { revision } = await scene.wait(client.kv.put(keys[0], 'new'));
  await scene.wait(client.kv.compact(revision, { physical: true }));
  await expect(scene.wait(client.kv.get(keys[0], { revision: old }))).rejects.toThrow('compacted');
  await scene.wait(scene.cluster.start('n3'));
  await scene.cluster.world.advance(8_000);
  await expect(scene.wait(client.kv.get(keys[1], { revision: old }))).rejects.toThrow('compacted');
});
