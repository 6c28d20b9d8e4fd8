import { afterEach, expect, it, vi } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { FakeCluster } from '../../test/support/fakes/group.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { limits } from '../limits.js';
import type { RevisionEvents } from '../mvcc/state-machine-types.js';
import type { FeedSource, SourceListener } from './feed-source.js';
import { GroupFeed } from './group-feed.js';
import { createWatchHub } from './hub.js';
import { type Receiver, Watcher } from './watcher.js';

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

it('watches that resume at one revision share the search for a sweep', async () => {
  const cluster = new FakeCluster();
  const { store, router, host } = cluster.leader;
  const client = new WatchClient(createWatchHub({ router, runtime: host.runtime }));
  store.put('a');
  const sweepAt = vi.spyOn(store, 'sweepAt');
  for (let i = 0; i < 50; i++) client.create('a', { startRevision: 2 });
  await cluster.scheduler.settle();
  expect(client.take().filter((line) => line.includes('+a'))).toHaveLength(50);
  expect(sweepAt).toHaveBeenCalledTimes(2);
});

it('a watch that waits for a sweep is left out of the reads for other keys', async () => {
  const cluster = new FakeCluster();
  const { store, router, host } = cluster.leader;
  const client = new WatchClient(createWatchHub({ router, runtime: host.runtime }));
  let endSweep = (): void => {};
  const sweep = new Promise<void>((resolve) => {
    endSweep = resolve;
  });
  const sweepAt = vi
    .spyOn(store as Required<Pick<FeedSource, 'sweepAt'>>, 'sweepAt')
    .mockImplementation((revision, { end }) => (revision === 2 && end > 'b' ? sweep : undefined));
  const keys = (): string[] => client.received.flatMap(({ events }) => events.map(({ kv }) => `${kv?.key}`));
  for (const key of ['b', 'a']) store.put(key);
  for (const key of ['b', 'a']) client.create(key, { startRevision: 2 });
  await cluster.scheduler.settle();
  expect(keys()).toEqual(['a']);
  sweepAt.mockRestore();
  endSweep();
  await cluster.scheduler.settle();
  expect(keys()).toEqual(['a', 'b']);
});

it('a watch that resumes loads the previous values of its own keys only, also if it starts during a read', async () => {
  const cluster = new FakeCluster();
  const { store, router, host } = cluster.leader;
  const client = new WatchClient(createWatchHub({ router, runtime: host.runtime }));
  for (const value of ['1', '2']) for (const key of ['a', 'other', 'b']) store.put(key, value);
  const loaded = vi.spyOn(store, 'keptPrev');
  const history = store.history.bind(store);
  vi.spyOn(store, 'history').mockImplementationOnce(async (...read) => {
    const batches = await history(...read);
    client.create('b', { startRevision: 5, prevKv: true });
    return batches;
  });
  client.create('a', { startRevision: 5, prevKv: true });
  await cluster.scheduler.settle();
  const events = client.received.flatMap((response) => response.events);
  expect(events.map(({ kv, prevKv }) => `${kv?.key}: ${prevKv?.value} ${kv?.value}`)).toEqual(['a: 1 2', 'b: 1 2']);
  expect(loaded.mock.calls.map(([, { kv }]) => `${kv.key}`)).toEqual(['a', 'b']);
});

it('a watch catches up with a constant writer although other partitions take every second revision', async () => {
  const cluster = new FakeCluster();
  const log: RevisionEvents[] = [];
  let listener: SourceListener | undefined;
  const write = (): void => {
    const kv = { ...KeyValue.empty(), key: Buffer.from('a') };
    const batch: RevisionEvents = {
      revision: source.revision + 1,
      events: [{ type: 'put', sub: 0, kv, prev: undefined }],
    };
    log.push(batch);
    source.revision += 2;
    listener?.events(batch);
    listener?.advanced(source.revision);
  };
  const source = {
    revision: 0,
    compactRevision: -1,
    listen: (one: SourceListener) => {
      listener = one;
    },
    begin: () => {},
    history: async (from: number, to: number) => {
      if (log.length < 50) write();
      return { batches: log.filter(({ revision }) => revision >= from && revision <= to), covered: to };
    },
  };
  const feed = new GroupFeed(source as unknown as FeedSource, cluster.leader.host.runtime);
  write();
  const seen: number[] = [];
  const event: Receiver['event'] = (_, revision) => void seen.push(revision);
  const receiver = { hasRoom: true, lagging: new Set(), event, caughtUp: () => {} } as unknown as Receiver;
  const options = {
    span: { key: 'a', end: undefined },
    startRevision: 1,
    prevKv: false,
    noPut: false,
    noDelete: false,
  };
  feed.add(new Watcher(0, feed, receiver, options));
  await cluster.scheduler.settle();
  expect([feed.lagging, seen]).toEqual([0, [1, 3]]);
});
