import { beforeEach, describe, expect, it } from 'vitest';
import { FilterType } from '../../proto/gen/rpc.js';
import { FakeCluster } from '../../test/support/fakes/group.js';
import type { FakeStore } from '../../test/support/fakes/store.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { limits } from '../limits.js';
import { createWatchHub, type WatchHub } from './hub.js';

let cluster: FakeCluster;
let store: FakeStore;
let hub: WatchHub;
let client: WatchClient;

const PROGRESS_MS = 1_000;
const settle = (): Promise<void> => cluster.scheduler.settle();
async function taken(from = client): Promise<string[]> {
  await settle();
  return from.take();
}

beforeEach(() => {
  cluster = new FakeCluster();
  store = cluster.leader.store;
  const { router, host } = cluster.leader;
  hub = createWatchHub({ router, runtime: host.runtime, progressIntervalMs: PROGRESS_MS });
  client = new WatchClient(hub);
});

describe('watch IDs', () => {
  it('are assigned from 0 up, or chosen by the client', async () => {
    client.create('a');
    client.create('a');
    client.create('a', { watchId: 2 });
    client.create('a');
    client.create('a', { watchId: 77 });
    expect(await taken()).toEqual(['0@1 created', '1@1 created', '2@1 created', '3@1 created', '77@1 created']);
  });

  it('are refused if already in use', async () => {
    client.create('a', { watchId: 5 });
    client.create('b', { watchId: 5 });
    expect(await taken()).toEqual([
      '5@1 created',
      '-1@1 created canceled (mvcc: duplicate watch ID provided on the WatchStream)',
    ]);
    store.put('b');
    store.put('a');
    expect(await taken()).toEqual(['5@3 +a=']);
  });

  it('can be reused after a cancel', async () => {
    client.create('a', { watchId: 5 });
    client.cancel(5);
    client.create('b', { watchId: 5 });
    store.put('a');
    store.put('b');
    expect(await taken()).toEqual(['5@1 created', '5@1 canceled', '5@1 created', '5@3 +b=']);
  });

  it('are independent of other streams', async () => {
    const other = new WatchClient(hub);
    client.create('a');
    other.create('a');
    expect([await taken(), await taken(other)]).toEqual([['0@1 created'], ['0@1 created']]);
  });
});

describe('refusals and cancels', () => {
  it('refuses an empty range', async () => {
    client.create('b', { end: 'a' });
    client.create('b', { end: 'b' });
    const refusal = '-1@1 created canceled (mvcc: watcher range is empty)';
    expect(await taken()).toEqual([refusal, refusal]);
    expect(hub.watchers).toBe(0);
  });

  it('ignores unknown IDs, and every request after close', async () => {
    client.cancel(3);
    client.create('a');
    client.cancel(0);
    client.cancel(0);
    expect(await taken()).toEqual(['0@1 created', '0@1 canceled']);
    client.create('a');
    await settle();
    client.stream.close();
    client.stream.close();
    client.create('a');
    store.put('a');
    expect((await taken()).slice(1)).toEqual([]);
    expect([hub.streams, hub.watchers]).toEqual([0, 0]);
  });

  it('delivers events from before the cancel, and none after it', async () => {
    client.create('a');
    store.put('a', '1');
    client.cancel(0);
    store.put('a', '2');
    expect(await taken()).toEqual(['0@1 created', '0@2 +a=1', '0@2 canceled']);
  });

  it('has any number of watches, also if they are created and cancelled faster than the client reads', async () => {
    const count = limits.watchStreamControlsMax + 2_000;
    client.room = 1;
    for (let i = 0; i < count; i++) client.create(`cell/${i}`);
    await settle();
    expect([client.failure, hub.watchers]).toEqual([undefined, count]);
    for (let i = 0; i < count; i++) client.cancel(i);
    expect([client.failure, hub.streams, hub.watchers]).toEqual([undefined, 1, 0]);
  });

  it('ends a stream whose client sends requests without reading responses', async () => {
    client.room = 1;
    client.create('a');
    await settle();
    for (let i = 0; i <= limits.watchStreamControlsMax + 2; i++) client.create('b', { end: 'a' });
    expect(client.failure?.message).toBe('etcdserver: too many requests');
    expect([hub.streams, hub.watchers]).toEqual([0, 0]);
  });
});

describe('start revisions', () => {
  beforeEach(() => {
    for (const value of ['1', '2', '3']) store.put('a', value);
  });

  it('0 starts at the next revision, and a negative one is refused', async () => {
    client.create('a');
    client.create('a', { startRevision: -4 });
    store.put('a', '4');
    expect(await taken()).toEqual([
      '0@4 created',
      '-1@4 created canceled (etcdserver: mvcc: required revision has been compacted)',
      '0@5 +a=4',
    ]);
  });

  it('in the past: reads history, with several revisions per response', async () => {
    client.create('a', { startRevision: 1 });
    client.create('a', { startRevision: 3 });
    client.create('a', { startRevision: 4 });
    expect(await taken()).toEqual([
      '0@4 created',
      '1@4 created',
      '2@4 created',
      '0@4 +a=1 +a=2 +a=3',
      '1@4 +a=2 +a=3',
      '2@4 +a=3',
    ]);
    store.put('a', '4');
    expect(await taken()).toEqual(['0@5 +a=4', '1@5 +a=4', '2@5 +a=4']);
    expect(hub.slowWatchers).toBe(0);
  });

  it('in the future: withholds earlier events', async () => {
    client.create('a', { startRevision: 7 });
    for (const value of ['4', '5', '6', '7']) store.put('a', value);
    expect(await taken()).toEqual(['0@4 created', '0@8 +a=6 +a=7']);
  });

  it('compacted: created, then canceled', async () => {
    store.put('a', '4');
    store.compact(4);
    client.create('a', { startRevision: 3 });
    client.create('a', { startRevision: 4 });
    expect(await taken()).toEqual(['0@5 created', '0@0 canceled compacted:4', '1@5 created', '1@5 +a=3 +a=4']);
    expect(hub.watchers).toBe(1);
  });

  it('at the compaction revision, if the store does not keep it: created, then canceled', async () => {
    store.compact(4);
    const real = store.history;
    store.history = (from, ...rest) => real.call(store, from - 1, ...rest);
    client.create('a', { startRevision: 4 });
    expect(await taken()).toEqual(['0@4 created', '0@0 canceled compacted:4']);
  });

  it('compacted while history is being read', async () => {
    let go: (() => void) | undefined;
    store.historyDelay = () =>
      new Promise((resolve) => {
        go = resolve;
      });
    client.create('a', { startRevision: 2 });
    client.create('a', { startRevision: 4 });
    await settle();
    store.compact(4);
    store.historyDelay = () => Promise.resolve();
    go!();
    expect(await taken()).toEqual(['0@4 created', '1@4 created', '0@0 canceled compacted:4', '1@4 +a=3']);
  });

  it('retries if history cannot be read', async () => {
    let failing = true;
    store.historyDelay = () => (failing ? Promise.reject(new Error('I/O')) : Promise.resolve());
    client.create('a', { startRevision: 4 });
    await cluster.scheduler.advance(1_000);
    failing = false;
    await cluster.scheduler.advance(200);
    expect(await taken()).toEqual(['0@4 created', '0@4 +a=3']);
  });
});

describe('events', () => {
  it('are sent together, in the event-loop tick in which they are applied', async () => {
    client.create('a');
    await taken();
    store.put('a', '1');
    store.put('a', '2');
    expect(client.take()).toEqual([]);
    await Promise.resolve();
    expect(client.take()).toEqual(['0@3 +a=1 +a=2']);
  });

  it('of a transaction stay together and in order, for ranges and single keys', async () => {
    client.create('a');
    client.create('a', { end: 'c' });
    client.create('b', { end: '\0' });
    store.commit([{ put: 'a', value: '1' }, { put: 'b', value: '2' }, { del: 'zz' }, { put: 'c', value: '3' }]);
    store.del('b');
    expect((await taken()).slice(3)).toEqual(['0@2 +a=1', '1@3 +a=1 +b=2 -b', '2@3 +b=2 +c=3 -b']);
  });

  it('include the previous key-value only if it was requested and exists', async () => {
    client.create('a', { prevKv: true });
    client.create('a');
    store.put('a', '1');
    store.put('a', '2');
    store.del('a');
    expect((await taken()).slice(2)).toEqual(['0@4 +a=1 +a=2<1 -a<2', '1@4 +a=1 +a=2 -a']);
    const late = new WatchClient(hub);
    store.compact(3);
    late.create('a', { prevKv: true, startRevision: 3 });
    late.create('a', { startRevision: 3 });
    expect(await taken(late)).toEqual(['0@4 created', '1@4 created', '0@4 +a=2 -a<2', '1@4 +a=2 -a']);
  });

  it('include the previous key-value even if the watch joined a history read made without it', async () => {
    store.put('a', '1');
    store.put('a', '2');
    let go: (() => void) | undefined;
    store.historyDelay = () =>
      new Promise((resolve) => {
        go = resolve;
      });
    client.create('a', { startRevision: 2 });
    await settle();
    client.create('a', { startRevision: 2, prevKv: true });
    store.historyDelay = () => Promise.resolve();
    go!();
    expect((await taken()).slice(2)).toEqual(['0@3 +a=1 +a=2', '1@3 +a=1 +a=2<1']);
  });

  it('are dropped by filters', async () => {
    client.create('a', { filters: [FilterType.NOPUT] });
    client.create('a', { filters: [FilterType.NODELETE] });
    client.create('a', { filters: [FilterType.NOPUT, FilterType.NODELETE] });
    store.put('a', '1');
    store.del('a');
    expect((await taken()).slice(3)).toEqual(['1@2 +a=1', '0@3 -a']);
  });

  it('are fragmented only if the client accepts fragments', async () => {
    const value = Buffer.alloc(500 * 1024);
    client.create('', { end: '\0', fragment: true });
    const whole = new WatchClient(hub);
    whole.create('', { end: '\0' });
    store.commit(['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((key) => ({ put: key, value })));
    await settle();
    const shape = (c: WatchClient): [number, boolean, number][] =>
      c.received.slice(1).map((r) => [r.events.length, r.fragment, r.header!.revision]);
    expect(shape(client)).toEqual([
      [3, true, 2],
      [3, true, 2],
      [1, false, 2],
    ]);
    expect(shape(whole)).toEqual([[7, false, 2]]);
  });

  it('of different revisions are split when a response gets large', async () => {
    client.create('a');
    const value = Buffer.alloc(1024 * 1024);
    for (let i = 0; i < 3; i++) store.commit([{ put: 'a', value }]);
    await settle();
    expect(client.received.map((r) => [r.events.length, r.header!.revision])).toEqual([
      [0, 1],
      [2, 3],
      [1, 4],
    ]);
  });
});

describe('progress', () => {
  it('is sent after an idle interval, to watches that requested it', async () => {
    client.create('a', { progressNotify: true });
    client.create('a');
    store.put('b');
    await taken();
    await cluster.scheduler.advance(PROGRESS_MS * 0.9);
    expect(await taken()).toEqual([]);
    await cluster.scheduler.advance(PROGRESS_MS * 0.25);
    expect(await taken()).toEqual(['0@2']);
    await cluster.scheduler.advance(PROGRESS_MS * 0.5);
    store.put('a', '1');
    expect(await taken()).toEqual(['0@3 +a=1', '1@3 +a=1']);
    await cluster.scheduler.advance(PROGRESS_MS * 0.75);
    expect(await taken()).toEqual([]);
    await cluster.scheduler.advance(PROGRESS_MS * 0.5);
    expect(await taken()).toEqual(['0@3']);
  });

  it('is not sent for a lagging watch or a full stream', async () => {
    client.create('a', { progressNotify: true });
    await taken();
    client.room = 1;
    store.put('a', '1');
    await cluster.scheduler.advance(PROGRESS_MS * 3);
    expect(await taken()).toEqual(['0@2 +a=1']);
    store.put('a', '2');
    await cluster.scheduler.advance(PROGRESS_MS * 3);
    client.drain(Number.POSITIVE_INFINITY);
    expect(await taken()).toEqual(['0@3 +a=2']);
  });

  it('is sent on request, even without a watch', async () => {
    client.progress();
    expect(await taken()).toEqual(['-1@1']);
    client.create('a');
    store.put('b');
    client.progress();
    client.progress();
    expect(await taken()).toEqual(['0@1 created', '-1@2']);
  });

  it('waits for every watch to catch up, and does not overtake events', async () => {
    for (let i = 0; i < 3; i++) store.put('a', String(i));
    let go: (() => void) | undefined;
    store.historyDelay = () =>
      new Promise((resolve) => {
        go = resolve;
      });
    client.create('b');
    client.create('a', { startRevision: 2 });
    client.progress();
    expect(await taken()).toEqual(['0@4 created', '1@4 created']);
    store.put('b', 'x');
    store.historyDelay = () => Promise.resolve();
    go!();
    expect(await taken()).toEqual(['0@5 +b=x', '1@4 +a=0 +a=1 +a=2', '-1@5']);
  });

  // Another member has delivered revisions 2 to 4 to this client, and this member is behind.
  it('is not sent before the replica has reached the start of every watch', async () => {
    client.create('a', { startRevision: 5, progressNotify: true });
    client.progress();
    expect(await taken()).toEqual(['0@1 created']);
    for (const value of ['2', '3']) store.put('a', value);
    await cluster.scheduler.advance(2 * PROGRESS_MS);
    expect(await taken()).toEqual([]);
    store.put('a', '4');
    expect(await taken()).toEqual(['-1@4']);
    await cluster.scheduler.advance(0.5 * PROGRESS_MS);
    expect(await taken()).toEqual(['0@4']);
    store.put('a', '5');
    expect(await taken()).toEqual(['0@5 +a=5']);
  });

  it('on a full stream is consistent with events queued later', async () => {
    client.create('a');
    await taken();
    client.room = 1;
    store.put('a', '1');
    await taken();
    store.put('a', '2');
    client.progress();
    await settle();
    store.put('a', '3');
    client.drain(Number.POSITIVE_INFINITY);
    expect(await taken()).toEqual(['0@3 +a=2', '-1@3', '0@4 +a=3']);
  });

  it('is not blocked by a lagging watch that is cancelled', async () => {
    store.put('a', '1');
    store.historyDelay = () => new Promise(() => {});
    client.create('a', { startRevision: 1 });
    client.progress();
    await settle();
    client.cancel(0);
    expect(await taken()).toEqual(['0@2 created', '0@2 canceled', '-1@2']);
  });
});

describe('slow streams', () => {
  it('fall back to history, use little memory, and miss nothing', async () => {
    client.create('a');
    await taken();
    client.room = 1;
    const value = Buffer.alloc(64 * 1024);
    for (let i = 0; i < 200; i++) {
      store.commit([{ put: 'a', value }]);
      await settle();
    }
    expect(hub.slowWatchers).toBe(1);
    const reads = store.historyReads;
    await cluster.scheduler.advance(5_000);
    expect(store.historyReads).toBe(reads);
    client.drain(Number.POSITIVE_INFINITY);
    await settle();
    const revisions = client.received.flatMap((r) => r.events.map((e) => e.kv!.modRevision));
    expect(revisions).toEqual(Array.from({ length: 200 }, (_, i) => i + 2));
    expect(hub.slowWatchers).toBe(0);
  });

  it('take only as much history as their buffer holds', async () => {
    for (let i = 0; i < 200; i++) store.commit([{ put: 'a', value: Buffer.alloc(64 * 1024) }]);
    client.room = 1;
    client.create('a', { startRevision: 2 });
    await settle();
    expect(hub.slowWatchers).toBe(1);
    client.drain(1);
    await cluster.scheduler.advance(1_000);
    expect(hub.slowWatchers).toBe(1);
    expect(client.received.flatMap((r) => r.events).length).toBeLessThan(100);
    client.drain(Number.POSITIVE_INFINITY);
    await settle();
    expect(client.received.flatMap((r) => r.events).length).toBe(200);
    expect(hub.slowWatchers).toBe(0);
  });

  it('do not delay other streams', async () => {
    const other = new WatchClient(hub);
    client.create('a');
    other.create('a');
    await settle();
    client.room = 1;
    for (let i = 0; i < 1_000; i++) store.commit([{ put: 'a', value: Buffer.alloc(1_000) }]);
    await settle();
    expect(other.received.flatMap((r) => r.events).length).toBe(1_000);
  });

  it('are cancelled when the compaction passes them', async () => {
    client.create('a');
    await taken();
    client.room = 1;
    for (let i = 0; i < 10; i++) {
      store.commit([{ put: 'a', value: Buffer.alloc(limits.watchStreamBufferBytesMax / 4) }]);
      await settle();
    }
    const { revision } = store;
    store.put('a', 'last');
    store.compact(revision + 1);
    client.drain(Number.POSITIVE_INFINITY);
    await settle();
    const last = client.received.at(-1)!;
    expect([last.canceled, last.compactRevision, last.header!.revision]).toEqual([true, revision + 1, 0]);
    expect(hub.watchers).toBe(0);
  });

  it('share one history read', async () => {
    for (let i = 0; i < 500; i++) store.put('a', String(i));
    const others = Array.from({ length: 50 }, () => new WatchClient(hub));
    for (const [i, c] of others.entries()) c.create('a', { startRevision: 2 + i });
    await settle();
    // Watches that start later are inside the first chunk too.
    expect(store.historyReads).toBeLessThanOrEqual(3);
    for (const [i, c] of others.entries()) expect(c.received.flatMap((r) => r.events).length).toBe(500 - i);
  });

  it('catch up with a writer that never pauses', async () => {
    for (let i = 0; i < 3_000; i++) store.put('a', String(i));
    store.historyDelay = async () => {
      for (let i = 0; i < 20; i++) store.put('a', 'more');
    };
    client.create('a', { startRevision: 2 });
    await settle();
    expect(hub.slowWatchers).toBe(0);
    const revisions = client.received.flatMap((r) => r.events.map((e) => e.kv!.modRevision));
    expect(revisions).toEqual(Array.from({ length: store.revision - 1 }, (_, i) => i + 2));
  });

  it('that are far behind do not starve those slightly behind', async () => {
    for (let i = 0; i < 20_000; i++) store.put('a', '');
    const near = new WatchClient(hub);
    client.create('a', { startRevision: 2 });
    let reads = 0;
    let nearDone = 0;
    store.historyDelay = () => {
      reads++;
      if (nearDone === 0 && near.received.some((r) => r.events.length > 0)) nearDone = reads;
      return Promise.resolve();
    };
    near.create('a', { startRevision: store.revision - 10 });
    await settle();
    expect(nearDone).toBeGreaterThan(0);
    expect(nearDone).toBeLessThanOrEqual(4);
    expect(reads).toBeGreaterThan(15);
  });
});

describe('a snapshot from another node', () => {
  it('makes every watch read the skipped events from history, once', async () => {
    store.put('a', '1');
    client.create('a');
    client.create('a', { startRevision: 6 });
    client.create('a', { startRevision: 1 });
    await taken();
    store.installSnapshot(() => {
      for (const value of ['2', '3', '4', '5']) store.put('a', value);
    });
    store.put('a', '6');
    const got = await taken();
    expect(got.filter((r) => r.startsWith('0@')).join('')).toBe('0@7 +a=2 +a=3 +a=4 +a=5 +a=6');
    expect(got.filter((r) => r.startsWith('1@')).join('')).toBe('1@7 +a=5 +a=6');
    expect(got.filter((r) => r.startsWith('2@')).join('')).toBe('2@7 +a=2 +a=3 +a=4 +a=5 +a=6');
  });

  it('cancels a watch whose position it has compacted', async () => {
    client.create('a');
    client.create('a', { startRevision: 10 });
    await taken();
    store.installSnapshot(() => {
      for (let i = 0; i < 5; i++) store.put('a', String(i));
    }, 4);
    expect(await taken()).toEqual(['0@0 canceled compacted:4']);
    store.put('a');
    expect(hub.watchers).toBe(1);
  });

  it('invalidates a history read in progress', async () => {
    store.put('a', '1');
    let go: (() => void) | undefined;
    store.historyDelay = () =>
      new Promise((resolve) => {
        go = resolve;
      });
    client.create('a', { startRevision: 2 });
    await settle();
    store.historyDelay = () => Promise.resolve();
    store.installSnapshot(() => store.put('a', '2'));
    go!();
    expect(await taken()).toEqual(['0@2 created', '0@3 +a=1 +a=2']);
  });
});

describe('subscriptions inside the node', () => {
  it('get events synchronously with the write, until closed', () => {
    const got: string[] = [];
    const range = { key: Buffer.from('a'), rangeEnd: Buffer.from('c'), startRevision: 0 };
    const subscription = hub.subscribe(range, {
      event: (revision, e) => {
        got.push(`${revision}${e.type}`);
        if (revision === 4) subscription.close();
      },
      compacted: () => got.push('compacted'),
    });
    store.put('a');
    store.put('x');
    store.commit([{ del: 'a' }, { put: 'b' }]);
    store.put('b');
    expect(got).toEqual(['2put', '4delete']);
    subscription.close();
    expect(hub.watchers).toBe(0);
  });

  it('read history, and are notified if it is compacted', async () => {
    store.put('a');
    store.put('a');
    const got: string[] = [];
    const listener = {
      event: (revision: number) => void got.push(String(revision)),
      compacted: (revision: number) => void got.push(`compacted ${revision}`),
    };
    hub.subscribe({ key: Buffer.from('a'), rangeEnd: Buffer.alloc(0), startRevision: 2 }, listener);
    await settle();
    store.compact(3);
    hub.subscribe({ key: Buffer.from('a'), rangeEnd: Buffer.alloc(0), startRevision: 2 }, listener);
    expect(got).toEqual(['2', '3', 'compacted 3']);
    expect(hub.watchers).toBe(1);
  });

  it('refuse an empty range', () => {
    const range = { key: Buffer.from('b'), rangeEnd: Buffer.from('a'), startRevision: 0 };
    expect(() => hub.subscribe(range, { event() {}, compacted() {} })).toThrow('range is empty');
  });
});
