// Leases that expire together get a revision each, so that no watch response has the keys of all of them.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

const LEASES = 12;
const CALL_MS = 10_000;

it.each([
  ['one partition', 1, ['a/', 'b/']],
  ['one of several partitions', 4, ['a/', 'a/again/']],
  ['several partitions', 4, ['a/', 'b/', 'c/', 'd/', 'e/']],
])('leases with keys in %s expire in a revision each', async (_, partitions, folders) => {
  const cluster = new SimCluster(1, 1, { partitions });
  await cluster.startAll();
  const { world } = cluster;
  const { kv, lease, watch } = cluster.client('c');
  const ids = Array.from({ length: LEASES }, (_, i) => BigInt(i + 1));
  await world.wait(Promise.all(ids.map((id) => lease.grant(3, { id }))), CALL_MS);
  const puts = ids.flatMap((id) => folders.map((folder) => kv.put(`${folder}${id}`, `${id}`, { lease: id })));
  const written = Math.max(...(await world.wait(Promise.all(puts), CALL_MS)).map(({ revision }) => revision));
  const deleted = new Map<number, string[]>();
  const read = async (): Promise<void> => {
    let left = puts.length;
    for await (const { events } of watch.prefix('', { startRevision: written + 1, prevKv: true })) {
      for (const event of events)
        deleted.getOrInsertComputed(event.kv!.modRevision, () => []).push(`${event.prevKv?.value}`);
      left -= events.length;
      if (left === 0) return;
    }
  };
  await world.wait(read(), CALL_MS);
  expect([...deleted.values()].map(String).sort()).toEqual(ids.map((id) => String(folders.map(() => id))).sort());
  expect(cluster.failures).toEqual([]);
});
