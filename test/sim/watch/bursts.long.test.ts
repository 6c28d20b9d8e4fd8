// Watches whose buffer overflows in a burst of writes that a compaction follows.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { KiB } from '../../../src/constants/units.js';
import { limits } from '../../../src/limits.js';
import { WatchClient } from '../../support/fakes/watch-client.js';

const WAIT_MS = 30_000;
/** etcd buffers 128 responses of any size, so it would deliver these to any client. */
const PUTS = 100;
const VALUE = Buffer.alloc(128 * KiB);

/** A cluster with a watch of all keys on n3. */
async function scene(partitions: number, Sink = WatchClient) {
  const cluster = new SimCluster(1, 3, { partitions, snapshotCount: 10_000, catchUpEntries: 5_000 });
  const { world } = cluster;
  await cluster.startAll();
  await world.advance(6_000);
  const { watch, router } = cluster.node('n3')?.services ?? expect.unreachable();
  for (const { store } of router.groups) store.onReset(() => expect.fail('n3 must catch up from the log'));
  const watcher = new Sink(watch);
  watcher.create('\0', { end: '\0' });
  await world.advance(1_000);
  const { kv } = cluster.client('writer', { endpoints: ['n1:2379'] });
  const keys = Array.from({ length: PUTS }, (_, i) => `k${i}`);
  return {
    cluster,
    kv,
    keys,
    watcher,
    received: (): string[] => watcher.received.flatMap(({ events }) => events.map((event) => String(event.kv?.key))),
    isCancelled: (): boolean => watcher.received.some(({ canceled }) => canceled),
    /** Returns the last revision. */
    async burst(): Promise<number> {
      let revision = 0;
      for (const key of keys) ({ revision } = await world.wait(kv.put(key, VALUE), WAIT_MS));
      return revision;
    },
    acceptResponseEvery(intervalMs: number): void {
      const accept = (): void => {
        watcher.drain(1);
        world.after(intervalMs, accept);
      };
      accept();
    },
  };
}

describe.each([1, 4])('a burst and a compaction with %i partitions', (partitions) => {
  it('cancel no watch on a follower that applies both at once', async () => {
    const { cluster, kv, keys, received, isCancelled, burst, acceptResponseEvery } = await scene(partitions);
    const { world, network } = cluster;
    for (const other of ['n1', 'n2']) {
      network.cut('n3', other);
      network.cut(other, 'n3');
    }
    await world.advance(5_000);
    await world.wait(kv.compact(await burst()), WAIT_MS);
    acceptResponseEvery(20);
    network.healAll();
    await world.until('the watch has caught up or ended', WAIT_MS, () => isCancelled() || received().length >= PUTS);
    cluster.closeClients();
    expect({ isCancelled: isCancelled(), events: received().length }).toEqual({ isCancelled: false, events: PUTS });
    expect(received()).toEqual(keys);
    expect(cluster.failures).toEqual([]);
  });

  it('keep history only briefly for a client that reads too slowly', async () => {
    const { cluster, keys, watcher, received, isCancelled, burst, acceptResponseEvery } = await scene(partitions);
    const { world } = cluster;
    const { kv } = cluster.client('operator', { endpoints: ['n3:2379'] });
    acceptResponseEvery(limits.watchBurstKeptMs / 2);
    const revision = await burst();
    await world.wait(kv.compact(revision, { physical: true, timeoutMs: WAIT_MS }), limits.watchBurstKeptMs + 1_000);
    watcher.drain(Number.POSITIVE_INFINITY);
    await world.until('the watch is cancelled', WAIT_MS, isCancelled);
    cluster.closeClients();
    expect(watcher.received.at(-1)?.compactRevision).toBe(revision);
    expect(received()).toEqual(keys.slice(0, received().length));
    expect(cluster.failures).toEqual([]);
  });
});

it('a burst keeps no history for a stream that no client has opened', async () => {
  class InnerSink extends WatchClient {
    override readonly client = undefined;
  }
  const { cluster, watcher, isCancelled, burst } = await scene(1, InnerSink);
  const { kv } = cluster.client('operator', { endpoints: ['n3:2379'] });
  watcher.drain(1);
  await cluster.world.wait(kv.compact(await burst()), WAIT_MS);
  watcher.drain(Number.POSITIVE_INFINITY);
  await cluster.world.advance(1_000);
  cluster.closeClients();
  expect(isCancelled()).toBe(true);
});
