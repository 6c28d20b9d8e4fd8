import { beforeEach, describe, expect, it } from 'vitest';
import { type FakePartition, FakePartitions } from '../../test/support/fakes/partitions.js';
import { WatchClient } from '../../test/support/fakes/watch-client.js';
import { limits } from '../limits.js';
import { WatchedKeys } from '../mvcc/read/watched-history.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import { retryPauses } from '../runtime/retry.js';
import type { FeedSource, SourceListener } from './feed-source.js';
import { createWatchHub, type WatchHub } from './hub.js';
import { MergedSource } from './merged-source.js';

const PROGRESS_MS = 1_000;

let cluster: FakePartitions;
let a: FakePartition;
let b: FakePartition;
let c: FakePartition;
let hub: WatchHub;
let client: WatchClient;

beforeEach(() => {
  cluster = new FakePartitions(3);
  [a, b, c] = cluster.partitions as [FakePartition, FakePartition, FakePartition];
  const { router, host } = cluster;
  hub = createWatchHub({ router, runtime: host.runtime, known: () => cluster.known, progressIntervalMs: PROGRESS_MS });
  client = new WatchClient(hub);
});

async function taken(from = client): Promise<string[]> {
  await cluster.scheduler.settle();
  return from.take();
}

const claims = (): number => a.claims + b.claims + c.claims;
const watchAll = (options: object = {}): void => client.create('a', { end: 'z', ...options });

describe('order', () => {
  it('follows revisions, whichever partition is faster', async () => {
    watchAll();
    expect(await taken()).toEqual(['0@1 created']);
    a.number([{ put: 'a' }]);
    b.put('b');
    c.put('c');
    b.put('b');
    expect(await taken()).toEqual([]);
    a.apply();
    expect(await taken()).toEqual(['0@5 +a= +b= +c= +b=']);
  });

  it('holds back events while a slow partition may still produce earlier ones', async () => {
    watchAll();
    b.put('b', '1');
    expect(await taken()).toEqual(['0@1 created', '0@2 +b=1']);
    c.number([{ put: 'c' }]);
    for (const value of ['2', '3']) b.put('b', value);
    a.put('a');
    expect(await taken()).toEqual([]);
    c.apply();
    expect(await taken()).toEqual(['0@6 +c= +b=2 +b=3 +a=']);
  });

  it('keeps the events of a revision together across partitions', async () => {
    watchAll();
    await taken();
    cluster.transaction([
      [a, [{ put: 'a1' }, { put: 'a2' }]],
      [c, [{ put: 'c' }]],
    ]);
    c.apply();
    expect(await taken()).toEqual([]);
    a.apply();
    expect(await taken()).toEqual(['0@2 +a1= +a2= +c=']);
  });

  it('within a transaction follows its operations, live and from history', async () => {
    watchAll();
    await taken();
    cluster.transaction([
      [c, [{ put: 'c1' }]],
      [a, [{ put: 'a1' }]],
      [c, [{ put: 'c2' }]],
      [b, [{ put: 'b1' }]],
      [a, [{ put: 'a2' }]],
    ]);
    for (const partition of [a, b, c]) partition.apply();
    expect(await taken()).toEqual(['0@2 +c1= +a1= +c2= +b1= +a2=']);
    watchAll({ startRevision: 2 });
    expect((await taken()).at(-1)).toBe('1@2 +c1= +a1= +c2= +b1= +a2=');
  });

  it('is the same for a watch inside the node', async () => {
    const seen: string[] = [];
    const listener = {
      event: (revision: number, { kv }: MvccEvent) => void seen.push(`${Buffer.from(kv.key)}@${revision}`),
      compacted: () => {},
    };
    const range = { key: Buffer.from('a'), rangeEnd: Buffer.from('z'), startRevision: 2 };
    const subscription = hub.subscribe(range, listener);
    a.number([{ put: 'a' }]);
    b.put('b');
    await cluster.scheduler.settle();
    expect(seen).toEqual([]);
    a.apply();
    await cluster.scheduler.settle();
    subscription.close();
    c.put('c');
    await cluster.scheduler.settle();
    expect(seen).toEqual(['a@2', 'b@3']);
  });

  it('resumes when a partition can again confirm that its events are complete', async () => {
    watchAll();
    await taken();
    c.failure = new Error('no leader');
    a.put('a');
    await cluster.scheduler.advance(10 * retryPauses.requestMs);
    expect([client.take(), c.claims < 15]).toEqual([[], true]);
    c.failure = undefined;
    await cluster.scheduler.advance(retryPauses.requestMs);
    expect(client.take()).toEqual(['0@2 +a=']);
  });
});

describe('start revision', () => {
  beforeEach(() => {
    a.put('a', '1');
    b.put('b', '2');
    a.put('a', '3');
  });

  it('0: starts after the newest known revision', async () => {
    cluster.known = 9;
    watchAll();
    c.put('c', '10');
    expect(await taken()).toEqual(['0@9 created', '0@10 +c=10']);
  });

  it('0, inside the node: starts after the applied revision, which is what its services have read', async () => {
    const newest = new Map<string, number>();
    a.number([{ del: 'a' }]);
    cluster.known = 9;
    for (const rangeEnd of ['', 'z']) {
      const range = { key: Buffer.from('a'), rangeEnd: Buffer.from(rangeEnd), startRevision: 0 };
      hub.subscribe(range, { event: (revision) => void newest.set(rangeEnd, revision), compacted: () => {} });
    }
    a.apply();
    await cluster.scheduler.settle();
    expect([newest.get(''), newest.get('z')]).toEqual([5, 5]);
  });

  it('in the past: delivers all events since then, from every partition', async () => {
    for (const startRevision of [1, 2, 3, 4, 5]) watchAll({ startRevision });
    c.put('c', '5');
    const got = await taken();
    const of = (id: number): string[] => got.filter((s) => s.startsWith(`${id}@`) && !s.includes('created'));
    const events = (id: number): string =>
      of(id)
        .flatMap((s) => s.split(' ').slice(1))
        .join(' ');
    expect([0, 1, 2, 3, 4].map(events)).toEqual([
      '+a=1 +b=2 +a=3 +c=5',
      '+a=1 +b=2 +a=3 +c=5',
      '+b=2 +a=3 +c=5',
      '+a=3 +c=5',
      '+c=5',
    ]);
  });

  it('after a list at the newest known revision: no duplicates and no gaps', async () => {
    c.number([{ put: 'c', value: '5' }]);
    b.put('b', '6');
    watchAll({ startRevision: 6 });
    watchAll({ startRevision: 5 });
    await taken();
    c.apply();
    expect(await taken()).toEqual(['0@6 +b=6', '1@6 +c=5 +b=6']);
  });

  it('below the compaction: cancelled', async () => {
    for (const { store } of cluster.partitions) store.compact(3);
    watchAll({ startRevision: 2 });
    watchAll({ startRevision: 3 });
    expect(await taken()).toEqual(['0@4 created', '1@4 created', '0@0 canceled compacted:3', '1@4 +b=2 +a=3']);
  });

  it('a new watch after the last one was cancelled gets no events from in between', async () => {
    watchAll();
    await taken();
    client.cancel(0);
    await taken();
    const before = claims();
    for (let i = 0; i < 5; i++) a.put('a', 'x');
    expect([await taken(), claims()]).toEqual([[], before]);
    watchAll();
    watchAll({ startRevision: 9 });
    b.put('b', '10');
    expect(await taken()).toEqual(['1@9 created', '2@9 created', '1@10 +b=10', '2@10 +a=x +b=10']);
  });
});

describe('missed events', () => {
  it('are read from history after a snapshot', async () => {
    watchAll();
    await taken();
    a.number([{ put: 'a', value: '1' }]);
    b.put('b', '2');
    a.number([{ put: 'a', value: '3' }]);
    expect(await taken()).toEqual([]);
    a.installSnapshot();
    b.put('b', '4');
    expect(await taken()).toEqual(['0@5 +a=1 +b=2 +a=3 +b=4']);
  });

  it('cancel the watch if they have been compacted', async () => {
    watchAll();
    await taken();
    a.number([{ put: 'a', value: '1' }]);
    a.number([{ put: 'a', value: '2' }]);
    a.installSnapshot(3);
    expect(await taken()).toEqual(['0@0 canceled compacted:3']);
    expect(hub.watchers).toBe(0);
  });

  it('are read from history only after the merge buffer overflows', async () => {
    watchAll();
    await taken();
    const value = 'x'.repeat(limits.watchMergeBufferBytesMax / 4);
    for (let i = 0; i < 6; i++) await Promise.all([a.put(`a${i}`, value), taken()]);
    expect(a.store.historyReads).toBe(0);
    c.number([{ put: 'c', value: 'slow' }]);
    for (let i = 0; i < 6; i++) b.put('b', value);
    expect(await taken()).toEqual([]);
    c.apply();
    b.put('b', 'last');
    await cluster.scheduler.settle();
    expect(cluster.partitions.map(({ store }) => store.historyReads > 0)).toEqual([true, true, true]);
    const lengths = client.received.flatMap(({ events }) => events.map(({ kv }) => kv?.value.length));
    expect(lengths).toEqual([4, ...Array.from({ length: 6 }, () => value.length), 4]);
  });

  it('do not cancel watches that a compaction does not affect', async () => {
    watchAll();
    a.put('a');
    await taken();
    for (const { store } of cluster.partitions) store.compact(2);
    b.put('b');
    expect(await taken()).toEqual(['0@3 +b=']);
  });
});

describe('requests that a partition confirm its events up to a revision', () => {
  it('are sent only for watches over several partitions', async () => {
    client.create('a');
    for (const partition of cluster.partitions) partition.put('a');
    await cluster.scheduler.advance(10_000);
    expect(claims()).toBe(0);
  });

  it('are not sent while idle', async () => {
    watchAll();
    a.put('a');
    await taken();
    const before = claims();
    await cluster.scheduler.advance(10_000);
    expect(claims()).toBe(before);
  });

  it('are shared by the writes that arrive meanwhile', async () => {
    watchAll();
    await taken();
    b.number([{ put: 'b' }]);
    const before = b.claims;
    for (let i = 0; i < 50; i++) {
      a.put('a');
      await cluster.scheduler.settle();
    }
    expect(b.claims - before).toBe(1);
    b.apply();
    await taken();
    expect(b.claims - before).toBe(2);
  });

  it('stop with the last watch', async () => {
    watchAll();
    await taken();
    c.failure = new Error('no leader');
    a.put('a');
    await cluster.scheduler.advance(100);
    client.stream.close();
    const before = c.claims;
    await cluster.scheduler.advance(1_000);
    expect(c.claims).toBe(before);
  });
});

/** A fake partition. The test sets the revision up to which its events are complete. */
class Part implements FeedSource {
  async *pages(): AsyncIterable<never> {}
  readonly id: number;
  revision = 1;
  readonly compactRevision = 0;
  isOpen = false;
  requested = 0;
  #listener: SourceListener | undefined;

  constructor(id: number) {
    this.id = id;
  }
  get present(): number {
    return this.revision;
  }
  history = async (_from: number, to: number) => {
    this.requested++;
    return { batches: [], covered: to };
  };
  listen(listener: SourceListener): void {
    this.#listener = listener;
  }
  begin(): void {
    this.isOpen = true;
  }
  end(): void {
    this.isOpen = false;
  }
  demand(): void {}
  close(revision: number): void {
    this.revision = revision;
    this.#listener?.advanced(revision);
  }
}

it('H8: waits for partitions that own keys, and for former owners until their last events have arrived', async () => {
  const parts = [new Part(1), new Part(2)] as const;
  const [first, second] = parts;
  /** For each partition, the last revision at which it may have events. */
  let until = [Number.POSITIVE_INFINITY, 0];
  const { scheduler, host } = cluster;
  const merged = new MergedSource(
    parts,
    host.runtime.timers,
    () => 1,
    (id) => until[Number(id) - 1] ?? 0,
  );
  let resets = 0;
  merged.listen({
    events: () => {},
    advanced: () => {},
    compacted: () => {},
    reset: () => resets++,
    neededAfter: () => 0,
  });
  const closed = async (part: Part, revision: number): Promise<number> => {
    part.close(revision);
    await scheduler.settle();
    return merged.revision;
  };
  merged.begin();
  expect([await closed(first, 5), parts.map(({ isOpen }) => isOpen)]).toEqual([5, [true, false]]);

  // A snapshot delivered the routing change, together with the later events of the second partition.
  second.revision = 9;
  until = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  merged.follow();
  expect([await closed(first, 8), resets]).toEqual([5, 0]);
  expect([await closed(first, 9), resets]).toEqual([9, 1]);

  until = [12, Number.POSITIVE_INFINITY];
  merged.follow();
  expect([await closed(second, 20), await closed(first, 11), first.isOpen]).toEqual([9, 11, true]);
  expect([await closed(first, 12), first.isOpen]).toEqual([20, false]);
  await merged.history(13, 20, 10, new WatchedKeys([]));
  expect(parts.map(({ requested }) => requested)).toEqual([0, 1]);
  await merged.history(12, 20, 10, new WatchedKeys([]));
  expect(parts.map(({ requested }) => requested)).toEqual([1, 2]);
});
