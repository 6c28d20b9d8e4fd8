// Mass deletions in a simulated cluster, as clients and watchers see them.

import { afterEach, describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { KVService, LeaseService } from '../../../proto/gen/rpc.js';
import { EventQueue } from '../../../src/backup/changes/event-queue.js';
import { limits } from '../../../src/limits.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { WatchClient } from '../../support/fakes/watch-client.js';

const WAIT_MS = 60_000;
const KEYS = Array.from({ length: 40 }, (_, i) => `jobs/${String(i).padStart(2, '0')}`);
const JOBS = { key: Buffer.from('jobs/'), rangeEnd: Buffer.from('jobs0') };
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

async function scene(size: number, partitions: number) {
  Object.assign(limits, {
    massDeletionKeys: 5,
    massDeletionSliceKeys: 3,
    historyRevisionEventsMax: 8,
    rangeBatchKeys: 6,
    watchSliceEvents: 7,
  });
  const cluster = new SimCluster(1, size, { partitions, replicationFactor: 3 });
  await cluster.startAll();
  const { world } = cluster;
  await world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, WAIT_MS);
  const client = cluster.client('writer', { retryWrites: true, callTimeoutMs: 20_000 });
  const { ID } = await wait(client.call(LeaseService.leaseGrant, { TTL: 600 }, 'once'));
  const put = (key: string, lease = 0n) =>
    wait(client.call(KVService.put, { key: Buffer.from(key), value: Buffer.from('v'), lease }, 'once'));
  let filled = 0;
  for (const key of KEYS) filled = (await put(key, ID)).header?.revision ?? 0;
  /** On every member: a watch of all keys, one of the deleted range with previous values, and one of a single key. */
  const watch = () =>
    Array.from({ length: size }, (_, i) => {
      const watcher = new WatchClient((cluster.node(`n${i + 1}`) ?? expect.unreachable()).services.watch);
      const startRevision = filled + 1;
      watcher.create('\0', { end: '\0', startRevision });
      watcher.create('jobs/', { end: 'jobs0', prevKv: true, startRevision });
      watcher.create('jobs/07', { startRevision });
      return watcher;
    });
  /** Puts one of the keys again, and waits until the watch of that key has seen it on every member. */
  const finish = async (watchers: readonly WatchClient[]): Promise<string[][]> => {
    const last = (await put('jobs/07')).header?.revision;
    const isDone = (one: WatchClient, id: number): boolean =>
      one.received.some(
        ({ watchId, canceled, events }) => watchId === id && (canceled || events.at(-1)?.kv?.modRevision === last),
      );
    await world.until('the watches caught up', WAIT_MS, () =>
      watchers.every((one) => [0, 1, 2].every((id) => isDone(one, id))),
    );
    return watchers.map((one) => one.take().filter((line) => !line.endsWith('created')));
  };
  const stores = () =>
    ['n1', 'n2', 'n3'].flatMap((name) => cluster.node(name)?.services.router.groups.map(({ store }) => store) ?? []);
  return { cluster, world, put, filled, wait, client, stores, lease: ID, watch, finish };
}

const sizeOf = (stores: readonly { sizeBytes: number }[]): number =>
  stores.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

const eventsOf = (lines: readonly string[], id: number): string =>
  lines.flatMap((line) => (line.startsWith(`${id}@`) ? line.split(' ').slice(1) : [])).join(' ');

describe.each([
  ['one partition', 3, 1],
  ['partitions without a local replica', 4, 2],
])('a mass deletion with %s', (_, size, partitions) => {
  it.each(['range', 'lease'])('of a %s reaches every watcher once, in one response', async (kind) => {
    const { wait, client, lease, watch, finish } = await scene(size, partitions);
    const watchers = watch();
    if (kind === 'lease') await wait(client.call(LeaseService.leaseRevoke, { ID: lease }, 'once'));
    else expect((await wait(client.call(KVService.deleteRange, JOBS, 'once'))).deleted).toBe(KEYS.length);
    expect((await wait(client.call(KVService.range, JOBS, 'once'))).count).toBe(0);
    for (const lines of await finish(watchers)) {
      const all = KEYS.map((key) => `-${key}`).join(' ');
      expect(lines.filter((line) => line.includes(all))).toHaveLength(1);
      expect(eventsOf(lines, 0)).toBe(`${all} +jobs/07=v`);
      expect(eventsOf(lines, 1)).toBe(`${KEYS.map((key) => `-${key}<v`).join(' ')} +jobs/07=v`);
      expect(eventsOf(lines, 2)).toBe('-jobs/07 +jobs/07=v');
    }
  });

  it('is passed by the quiet watches of a stream that has no buffer space', async () => {
    const { cluster, world, wait, client, filled } = await scene(size, partitions);
    await wait(client.call(KVService.deleteRange, JOBS, 'once'));
    await world.advance(1_000);
    const watchers = cluster.names.map((name) => new WatchClient(cluster.node(name)!.services.watch));
    for (const watcher of watchers) {
      watcher.room = 1;
      watcher.create('jobs/', { end: 'jobs0', startRevision: filled + 1 });
      watcher.create('jobs/quiet', { startRevision: filled + 1 });
    }
    await world.advance(1_000);
    for (const watcher of watchers) {
      expect([...watcher.stream.watchers].map(({ state }) => state)).toEqual(['lagging', 'synced']);
      watcher.drain(Number.POSITIVE_INFINITY);
    }
    await world.advance(1_000);
    for (const watcher of watchers) expect(watcher.received.flatMap(({ events }) => events)).toHaveLength(KEYS.length);
  });

  /** Deletes the keys, and compacts the next revision before the deletion has been read. */
  async function deleteAndCompact({ wait, client, put }: Awaited<ReturnType<typeof scene>>): Promise<void> {
    await wait(client.call(KVService.deleteRange, JOBS, 'once'));
    const revision = (await put('other')).header?.revision ?? 0;
    await wait(client.call(KVService.compact, { revision }, 'once'));
  }

  it('reaches the watches and change streams that were up to date, although a compaction follows', async () => {
    const all = await scene(size, partitions);
    const { cluster, world, filled, stores, wait, watch, finish } = all;
    const watchers = watch();
    const nodes = watchers.map((_, i) => cluster.node(`n${i + 1}`)?.services ?? expect.unreachable());
    const queues = nodes.map(({ watch, runtime }) => new EventQueue(watch, runtime, { samples: [] }, filled, []));
    await wait(sleep(nodes[0]?.runtime.timers ?? expect.unreachable(), 500));
    let resumeReads = (): void => {};
    const compacted = new Promise<void>((resolve) => {
      resumeReads = resolve;
    });
    for (const { store } of nodes.flatMap(({ router }) => router.groups)) {
      const history = store.history.bind(store);
      store.history = (...args) => compacted.then(() => history(...args));
      const watched = store.watchedHistory.bind(store);
      store.watchedHistory = (...args) => compacted.then(() => watched(...args));
    }
    await deleteAndCompact(all);
    await world.until('all have compacted', WAIT_MS, () =>
      nodes.every(({ router }) =>
        router.groups.every(({ isHere, store }) => !isHere || store.compactRevision > filled),
      ),
    );
    const late = new WatchClient(nodes[0]?.watch ?? expect.unreachable());
    late.create('jobs/', { end: 'jobs0', startRevision: filled + 1 });
    const keptBytes = sizeOf(stores());
    resumeReads();
    for (const lines of await finish(watchers)) {
      expect(eventsOf(lines, 0)).toBe(`${KEYS.map((key) => `-${key}`).join(' ')} +other=v +jobs/07=v`);
      expect(eventsOf(lines, 1)).toBe(`${KEYS.map((key) => `-${key}<v`).join(' ')} +jobs/07=v`);
    }
    expect(late.received.at(-1)).toMatchObject({ canceled: true, events: [] });
    for (const queue of queues) {
      const keys: string[] = [];
      await world.until('the change stream is complete', WAIT_MS, () => {
        keys.push(...(queue.take(Number.MAX_SAFE_INTEGER)?.events.map(({ kv }) => String(kv?.key)) ?? []));
        return keys.length >= KEYS.length + 2;
      });
      expect(keys).toEqual([...KEYS, 'other', 'jobs/07']);
    }
    await world.until('the history is removed', 1_000, () => sizeOf(stores()) < keptBytes / 4);
  });

  it('keeps no history for a client that has stopped reading', async () => {
    const all = await scene(size, partitions);
    const { world, stores, watch } = all;
    const watchers = watch();
    for (const watcher of watchers) watcher.room = 1;
    await all.put('jobs/07');
    await world.until('the streams are full', WAIT_MS, () => watchers.every(({ room }) => room === 0));
    const filledBytes = sizeOf(stores());
    await deleteAndCompact(all);
    expect(sizeOf(stores())).toBeGreaterThan(filledBytes);
    await world.until('the history is removed', limits.watchStallMs + 1_000, () => sizeOf(stores()) < filledBytes / 4);
    for (const watcher of watchers) watcher.drain(Number.POSITIVE_INFINITY);
    await world.until('the watches are cancelled', WAIT_MS, () =>
      watchers.every(({ received }) => received.filter(({ compactRevision }) => compactRevision > 0).length === 3),
    );
  });

  it('serves in turns more watchers than fit in memory together, and reads once for equal ones', async () => {
    const { cluster, world, filled, wait, client } = await scene(size, partitions);
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 40_000 });
    const { watch } = cluster.node('n1')?.services ?? expect.unreachable();
    const [equal, distinct] = [new WatchClient(watch), new WatchClient(watch)];
    const create = (watcher: WatchClient, end: string) => watcher.create('jobs/', { end, startRevision: filled + 1 });
    const eventsIn = ({ received }: WatchClient) => received.filter(({ events }) => events.length > 0);
    for (let i = 0; i < 50; i++) create(equal, 'jobs0');
    await wait(client.call(KVService.deleteRange, JOBS, 'once'));
    await world.until('the equal watches are served', WAIT_MS, () => eventsIn(equal).length === 50);
    expect(new Set(eventsIn(equal).map(({ events }) => events)).size).toBe(1);
    for (let i = 0; i < 20; i++) create(distinct, `jobs/z${i}`);
    await world.until('the distinct watches are served', WAIT_MS, () => eventsIn(distinct).length === 20);
    for (const { events } of [...eventsIn(equal), ...eventsIn(distinct)])
      expect(events.map(({ kv }) => String(kv?.key))).toEqual(KEYS);
    // The watchers of one turn share the keys that it has read. Seven lists fit.
    expect(new Set(eventsIn(distinct).map(({ events }) => events[0]?.kv)).size).toBe(3);
  });

  it("charges a watch for its own events, and not for a neighbour's previous values", async () => {
    const { cluster, world, wait, client } = await scene(size, partitions);
    const value = Buffer.alloc(2_000, 'v');
    for (const key of KEYS) await wait(client.call(KVService.put, { key: Buffer.from(key), value }, 'once'));
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 40_000 });
    const { watch } = cluster.node('n1')?.services ?? expect.unreachable();
    const [wide, narrow, plain] = [new WatchClient(watch), new WatchClient(watch), new WatchClient(watch)];
    const { header } = await wait(client.call(KVService.deleteRange, JOBS, 'once'));
    const startRevision = header?.revision ?? 0;
    narrow.create('jobs/07', { startRevision, prevKv: true });
    plain.create('jobs/', { end: 'jobs0', startRevision });
    wide.create('jobs/', { end: 'jobs0', startRevision, prevKv: true });
    await world.until('the watches end', WAIT_MS, () => [wide, narrow, plain].every((one) => one.received.length > 1));
    expect(wide.received[1]?.cancelReason).toContain('too many events');
    expect(narrow.received[1]?.events.map(({ prevKv }) => prevKv?.value.length)).toEqual([2_000]);
    expect(plain.received[1]?.events.map(({ kv, prevKv }) => [String(kv?.key), prevKv])).toEqual(
      KEYS.map((key) => [key, undefined]),
    );
  });

  it('refuses previous keys and watchers that need more memory than there is, and serves the others', async () => {
    const { wait, client, watch, finish } = await scene(size, partitions);
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 5_000 });
    const watchers = watch();
    const { header, deleted } = await wait(client.call(KVService.deleteRange, JOBS, 'once'));
    expect(deleted).toBe(KEYS.length);
    const revision = header?.revision ?? 0;
    for (const lines of await finish(watchers)) {
      const refusal = `canceled compacted:${revision + 1} (revision ${revision} has too many events to send)`;
      expect([0, 1, 2].map((id) => eventsOf(lines, id))).toEqual([refusal, refusal, '-jobs/07 +jobs/07=v']);
    }
  });
});
