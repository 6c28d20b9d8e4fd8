// How a cache learns that it has reached a revision at which none of its keys changed.

import { afterEach, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Progress } from '../../../src/client/watch/progress.js';
import { Watcher } from '../../../src/client/watch/watcher.js';

let cluster: SimCluster;

afterEach(() => {
  vi.restoreAllMocks();
  cluster.closeClients();
});

async function start() {
  cluster = new SimCluster(1, 1, { partitions: 1 });
  await cluster.startAll();
  const { world } = cluster;
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 2_000);
  const requests = vi.spyOn(Progress.prototype, 'request');
  return { world, wait, requests, client: cluster.client('app') };
}

it('waiting caches share a few progress requests a second', async () => {
  const { world, wait, requests, client } = await start();
  const caches = await wait(Promise.all(Array.from({ length: 20 }, (_, i) => client.cache(`${i}/`))));
  const { revision } = await wait(client.kv.put('other', ''));
  const waiting = Promise.all(caches.map((cache) => cache.caughtUp(revision + 1)));
  await world.advance(1_000);
  requests.mockClear();
  await world.advance(2_000);
  expect(requests.mock.calls.length).toBeLessThan(20);
  await wait(client.kv.put('other', ''));
  await world.wait(waiting, 500);
});

// etcd 3.6 ignores progress requests while any watch of the stream starts after the current revision.
it.each(['nothing', 'put', 'delete'] as const)(
  'without progress, a cache checks its keys: %s missed',
  async (missed) => {
    const { wait, requests, client } = await start();
    requests.mockImplementation(() => {});
    for (const key of ['a/1', 'a/2']) await wait(client.kv.put(key, ''));
    const cache = await wait(client.cache('a/'));
    await wait(client.watch.key('a/1').ready);
    vi.spyOn(Watcher.prototype, 'receive').mockReturnValue(false);
    if (missed === 'put') await wait(client.kv.put('a/2', 'new'));
    if (missed === 'delete') await wait(client.kv.delete('a/2'));
    const { revision } = await wait(client.kv.put('other', ''));
    await wait(client.cache('b/'));
    const [outcome] = await wait(Promise.allSettled([cache.caughtUp(revision, { timeoutMs: 500 })]));
    expect(outcome.status).toBe(missed === 'nothing' ? 'fulfilled' : 'rejected');
  },
);
