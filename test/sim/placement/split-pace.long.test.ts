// The pages of a split adapt to slow links and disks, so that other clients hardly notice them.

import { expect, it } from 'vitest';
import { allLinks, shapeLinks } from '../../../jepsen-lite/nemesis/partial.js';
import { Dice } from '../../../jepsen-lite/search/model/profile.js';
import { KEYS, leavesInSplit, SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { sleep } from '../../../src/runtime/sleep.js';

it.each([
  { name: 'narrow links', shape: { bytesPerSecond: 1_000_000, latencyMs: 5 }, putMsMax: 400, splitMsMax: 12_000 },
  { name: 'long links', shape: { latencyMs: 40 }, putMsMax: 900, splitMsMax: 12_000 },
  { name: 'slow disks', slowness: 100, putMsMax: 900, splitMsMax: 12_000 },
])('a split with $name causes no election, ends no session and delays puts only briefly', async (one) => {
  const splitting = await SplittingCluster.start(3);
  const { cluster } = splitting;
  const { kv, lease } = cluster.client('writer');
  const dice = new Dice(1);
  const value = Buffer.alloc(2_000).map(() => dice.below(256));
  await splitting.wait(Promise.all(Array.from({ length: 600 }, (_, i) => kv.put(`stored${i}/x`, value))));
  const session = await splitting.wait(lease.session(2));
  shapeLinks(cluster, allLinks(cluster), one.shape);
  for (const name of cluster.names) cluster.machine(name).disk.slowness = one.slowness ?? 1;
  await splitting.wait(splitting.begin({ slots: { from: 1, to: 2 } }));
  const elections = (): number =>
    [0, 1, 2].reduce((sum, id) => sum + splitting.group('n1', id).leadership.term, 0) -
    splitting.logged.filter((message) => message === 'received a leadership transfer').length;
  await splitting.until('the first page has moved', () => splitting.table.step > 0);
  const electionsBefore = elections();
  let putMsMax = 0;
  const write = async (): Promise<void> => {
    for (; splitting.table.pending; await sleep(cluster.world, 20)) {
      const sentMs = cluster.world.nowMs;
      await kv.put(KEYS.find((key) => !leavesInSplit(key)) as string, 'new');
      putMsMax = Math.max(putMsMax, cluster.world.nowMs - sentMs);
    }
  };
  await cluster.world.wait(write(), one.splitMsMax);
  expect(putMsMax).toBeLessThan(one.putMsMax);
  expect([elections(), session.alive, cluster.failures]).toEqual([electionsBefore, true, []]);
  cluster.closeClients();
});

it('a split moves large values at a steady rate while the latency of writes is high and erratic', async () => {
  const splitting = await SplittingCluster.start(3);
  const { cluster } = splitting;
  const { world } = cluster;
  const { kv } = cluster.client('writer');
  const dice = new Dice(1);
  const value = Buffer.alloc(100_000).map(() => dice.below(256));
  for (let i = 0; i < 60; i++) await splitting.wait(kv.put(`stored${i}/x`, value));
  await splitting.wait(splitting.begin({ slots: { from: 1, to: 2 } }));
  await splitting.until('the first page has moved', () => splitting.table.step > 0);
  const disturb = async (): Promise<void> => {
    for (; splitting.table.pending; await sleep(world, 50)) {
      for (const name of cluster.names) cluster.machine(name).disk.slowness = 5 + dice.below(15) ** 2;
      void kv.put(KEYS.find((key) => !leavesInSplit(key)) as string, 'new').catch(() => {});
    }
  };
  const beganMs = world.nowMs;
  await splitting.wait(disturb());
  expect(world.nowMs - beganMs).toBeLessThan(5_400);
  cluster.closeClients();
});
