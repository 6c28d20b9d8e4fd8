// Clients that arrive together at one member, as after the failure of another.

import { expect, it, onTestFinished, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { op } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';

const [CLIENTS, KEYS] = [40, 100];

it.each([
  ['a follower', 3],
  ['a member without a replica', 1],
])('the long lists of a crowd at %s are served by a few scans at a time', async (_, replicationFactor) => {
  const usual = { ...limits };
  Object.assign(limits, { rangeFastPathKeysMax: 10, longScanKeys: 10, rangeEncodeSliceBytes: 500 });
  const cluster = new SimCluster(1, 3, { partitions: 2, replicationFactor });
  onTestFinished(() => {
    Object.assign(limits, usual);
    cluster.closeClients();
  });
  await cluster.startAll();
  const keys = Array.from({ length: KEYS }, (_, i) => `k/${KEYS + i}`);
  const filling = cluster.client('writer').kv.txn();
  await cluster.world.wait(filling.do(...keys.map((key) => op.put(key, key))).commit(), 10_000);
  const groupAt = (name: string) =>
    cluster.node(name)?.services.router.forKey(Buffer.from('k/')) ?? expect.unreachable();
  const follower = cluster.names.find((name) => !groupAt(name).leadership.isLeader) as string;
  const { store } = [follower, ...cluster.names].map(groupAt).find(({ isHere }) => isHere) ?? expect.unreachable();
  const range = store.range.bind(store);
  let [running, most] = [0, 0];
  vi.spyOn(store, 'range').mockImplementation((...args) => {
    most = Math.max(most, ++running);
    return range(...args).finally(() => running--);
  });

  const lists = Array.from({ length: CLIENTS }, (_, i) =>
    cluster.client(`c${i}`, { endpoints: [`${follower}:2379`] }).kv.range('k/', 'k0'),
  );
  for (const { kvs } of await cluster.world.wait(Promise.all(lists), 10_000))
    expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(keys);
  expect(most).toBe(limits.longScansMax);
});
