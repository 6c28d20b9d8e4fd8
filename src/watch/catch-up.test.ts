import { afterEach, expect, it } from 'vitest';
import { FakeCluster } from '../../test/fakes/group.js';
import { WatchClient } from '../../test/fakes/watch-client.js';
import { limits } from '../limits.js';
import { createWatchHub } from './hub.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

it('watches that resume at many revisions read the history at most twice', async () => {
  const [chunks, chunkEvents] = [40, 5];
  Object.assign(limits, { watchCatchUpEvents: chunkEvents });
  const cluster = new FakeCluster();
  const { store, router, host } = cluster.leader;
  const hub = createWatchHub({ router, runtime: host.runtime });
  for (let i = 1; i < chunks * chunkEvents; i++) store.put('other');
  store.put('a');
  const client = new WatchClient(hub);
  for (let i = chunks - 1; i >= 0; i--) client.create('a', { startRevision: 2 + i * chunkEvents });
  await cluster.scheduler.settle();
  expect(client.take().filter((line) => line.includes('+a'))).toHaveLength(chunks);
  expect(store.historyReads).toBeLessThanOrEqual(2 * chunks);
});
