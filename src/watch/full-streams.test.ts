// What happens to the watches of a stream whose client does not read.

import { beforeEach, expect, it } from 'vitest';
import { FilterType } from '../../proto/gen/rpc.js';
import { FakeCluster } from '../../test/support/fakes/group.js';
import { seeded } from '../../test/support/fakes/scheduler.js';
import type { FakeStore } from '../../test/support/fakes/store.js';
import { short, WatchClient } from '../../test/support/fakes/watch-client.js';
import { seeds } from '../../test/support/seeds.js';
import { MiB } from '../constants/units.js';
import { limits } from '../limits.js';
import type { RevisionEvents } from '../mvcc/state-machine-types.js';
import { createWatchHub, type WatchHub } from './hub.js';

let cluster: FakeCluster;
let store: FakeStore;
let hub: WatchHub;
let client: WatchClient;

const settle = (): Promise<void> => cluster.scheduler.settle();

beforeEach(() => {
  cluster = new FakeCluster();
  store = cluster.leader.store;
  hub = createWatchHub({ router: cluster.leader.router, runtime: cluster.leader.host.runtime });
  client = new WatchClient(hub);
});

/** Puts `count` values of a MiB while the clients do not read. */
async function burst(count: number, clients = [client]): Promise<void> {
  await settle();
  for (const one of clients) one.room = 1;
  for (let i = 0; i < count; i++) {
    store.commit([{ put: 'busy', value: Buffer.alloc(MiB) }]);
    await settle();
  }
}

async function compactAndDrain(): Promise<string[]> {
  store.put('other', '');
  store.compact(store.revision);
  client.drain(Number.POSITIVE_INFINITY);
  await settle();
  return client.received.filter((r) => r.canceled).map((r) => `${r.watchId} canceled`);
}

it('a full stream keeps all watches through a pause in which the events fit in the buffer', async () => {
  client.create('busy');
  await burst(3);
  expect(await compactAndDrain()).toEqual([]);
  expect(client.received.flatMap((r) => r.events)).toHaveLength(3);
});

it('a full stream loses only the watches that have missed an event to a compaction', async () => {
  client.create('busy');
  client.create('quiet');
  client.create('busy', { filters: [FilterType.NOPUT] });
  await burst(10);
  expect(hub.slowWatchers).toBe(1);
  expect(await compactAndDrain()).toEqual(['0 canceled']);
  client.take();
  store.put('quiet', 'new');
  await settle();
  expect(client.take()).toEqual([`1@${store.revision} +quiet=new`]);
});

it('a resumed watch catches up without buffer space, as far as its next event', async () => {
  client.create('busy');
  await burst(10);
  store.put('late', '1');
  client.create('quiet', { startRevision: 2 });
  client.create('late', { startRevision: 2 });
  await settle();
  const reads = store.historyReads;
  await cluster.scheduler.advance(5_000);
  expect([hub.slowWatchers, store.historyReads]).toEqual([2, reads]);
  store.compact(store.revision);
  client.drain(Number.POSITIVE_INFINITY);
  await settle();
  expect(client.received.filter((r) => r.canceled).map((r) => r.watchId)).toEqual([0]);
  expect(client.received.filter((r) => r.watchId === 2).flatMap((r) => r.events)).toHaveLength(1);
});

it('streams buffer less each if many are blocked, and more again once those have ended', async () => {
  const others = Array.from({ length: limits.watchBlockedStreamsBytes / MiB }, () => new WatchClient(hub));
  for (const one of others) one.create('busy');
  await burst(3, others);
  expect(hub.slowWatchers).toBe(others.length);
  for (const one of others) one.stream.close();
  client.create('busy');
  await burst(3);
  expect(hub.slowWatchers).toBe(0);
});

it('a watch that starts in the future withholds earlier events even after a buffer overflow', async () => {
  for (const value of ['1', '2', '3']) store.put('a', value);
  client.create('a', { startRevision: 8 });
  client.create('b');
  client.room = 1;
  await settle();
  store.commit([{ put: 'b', value: Buffer.alloc(limits.watchStreamBufferBytesMax) }]);
  store.commit([
    { put: 'a', value: '6' },
    { put: 'b', value: '6' },
  ]);
  expect(hub.slowWatchers).toBe(1);
  client.drain(Number.POSITIVE_INFINITY);
  await settle();
  for (const value of ['7', '8']) store.put('a', value);
  await settle();
  expect(client.received.filter((r) => r.watchId === 0).map(short)).toEqual(['0@4 created', '0@8 +a=8']);
});

it.each(seeds(20))('lagging watches catch up while synced ones keep the transport full (seed %i)', async (seed) => {
  const random = seeded(seed);
  const busy = Array.from({ length: 2 + random.below(6) }, (_, i) => `busy${i}`);
  for (const key of busy) client.create(key);
  await settle();
  client.room = 1;
  const writeAll = async (): Promise<void> => {
    store.commit(busy.map((key) => ({ put: key, value: Buffer.of(1) })));
    await settle();
  };
  await writeAll();
  const late = Array.from({ length: 1 + random.below(3) }, (_, i) => `late${i}`);
  for (const key of late) {
    store.put(key, '1');
    client.create(key, { startRevision: store.revision });
  }
  await settle();
  expect(hub.slowWatchers).toBe(late.length);
  // The client reads fewer responses than there are busy watches, so the transport never has room.
  for (let i = 0; i < 30; i++) {
    await writeAll();
    client.drain(1 + random.below(busy.length - 1));
    await settle();
  }
  expect(hub.slowWatchers).toBe(0);
  expect(client.take().filter((line) => line.includes('+late'))).toHaveLength(late.length);
});

/** Commits a revision that history omits, so that it must be read in pages. */
function commitLarge(key: string, bytes: number): number {
  store.commit([{ put: key, value: Buffer.alloc(bytes) }]);
  const { revision, events } = store.log.at(-1) as RevisionEvents;
  const watchedHistory = store.watchedHistory.bind(store);
  Object.assign(store, {
    watchedHistory: async (...args: Parameters<typeof watchedHistory>) =>
      args[0] === revision
        ? { batches: [{ revision, events: [], isOmitted: true }], covered: revision }
        : watchedHistory(...args),
    revisionPage: async () => ({ events, nextSub: 0 }),
  });
  return revision;
}

it.each([
  ['takes a large revision that fits in its buffer', MiB, 0],
  ['leaves a larger revision in history until the transport has room', limits.watchStreamBufferBytesMax + 1, 1],
])('a stream whose client has stopped reading %s', async (_, bytes, lagging) => {
  for (const key of ['a', 'b']) client.create(key);
  await settle();
  client.room = 1;
  store.commit(['a', 'b'].map((key) => ({ put: key, value: '1' })));
  await settle();
  client.drain(1);
  client.create('large', { startRevision: commitLarge('large', bytes) });
  await settle();
  const reads = store.historyReads;
  await cluster.scheduler.advance(60_000);
  expect([hub.slowWatchers, store.historyReads]).toEqual([lagging, reads]);
  client.drain(Number.POSITIVE_INFINITY);
  await settle();
  expect(hub.slowWatchers).toBe(0);
  expect(client.received.filter((r) => r.watchId === 2).flatMap((r) => r.events)).toHaveLength(1);
});
