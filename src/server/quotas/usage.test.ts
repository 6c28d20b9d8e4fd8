import { afterEach, expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { PrefixUsage } from '../../../proto/gen/remote.js';
import { MovingCluster } from '../../../test/support/fakes/moving-cluster.js';
import { limits } from '../../limits.js';
import type { MvccEvent, RevisionEvents } from '../../mvcc/state-machine-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { Usage } from './usage.js';

const { movePageKeys } = limits;
let cluster: MovingCluster;
afterEach(() => {
  cluster.close();
  Object.assign(limits, { movePageKeys });
});

it('counts keys that move between partitions once, without reading them again', async () => {
  Object.assign(limits, { movePageKeys: 2 });
  cluster = await MovingCluster.start();
  const { router, scheduler, groups, system } = cluster;
  const usage = new Usage({ router, runtime: scheduler.host().runtime as Runtime });
  const prefix = Buffer.from('k');
  usage.follow(new Set(['k']));
  const count = 600;
  for (let i = 0; i < count; i++) await cluster.put(router.forKey(Buffer.from(`k${i}`)).id, `k${i}`);
  let scans = 0;
  for (const { store } of groups) {
    const { keys } = store;
    store.keys = (key, end, batchKeys) => {
      if (batchKeys === undefined) scans++;
      return keys.call(store, key, end, batchKeys);
    };
  }
  cluster.edit({ slots: { from: 1, to: 3 } });
  const counts = new Set<number>();
  while (system.store.routing.table.version === 0 || system.store.routing.table.pending) {
    await scheduler.advance(1);
    if (system.store.routing.table.step > 0) counts.add(usage.of(prefix).keys);
  }
  await scheduler.settle();
  expect([...counts]).toEqual([count]);
  expect(usage.of(prefix).keys).toBe(count);
  expect(scans).toBe(0);
});

it('keeps counting the history that a merge leaves behind, and does not count the move as history', async () => {
  cluster = await MovingCluster.start();
  const { router, scheduler } = cluster;
  await cluster.fill(20);
  const usage = new Usage({ router, runtime: scheduler.host().runtime as Runtime });
  const prefix = Buffer.from('k');
  usage.follow(new Set(['k']), new Set(['k']));
  await usage.refresh(prefix);
  const before = usage.of(prefix);
  expect(before.historyBytes).toBe(before.bytes + 20 * 29);
  cluster.edit({ slots: { from: 1, to: 3, all: true } });
  await scheduler.advance(10_000);
  expect(router.routes.view.owners).not.toContain(1);
  expect(usage.of(prefix)).toEqual(before);
});

it('asks the leader of a partition without a local replica', async () => {
  const historyBytes = 400;
  cluster = await MovingCluster.start();
  const { router, scheduler } = cluster;
  const callLeader = async () => PrefixUsage.encode({ keys: 2, sizeBytes: 30, leaseCount: 1, historyBytes });
  const group = cluster.partition(1);
  Object.defineProperties(group, {
    isHere: { value: false },
    leadership: { value: { ...group.leadership, isLeader: false } },
    callLeader: { value: callLeader },
  });
  const usage = new Usage({ router, runtime: scheduler.host().runtime as Runtime });
  const prefix = Buffer.from('k');
  usage.follow(new Set(['k']), new Set(['k']));
  expect(usage.isComplete(prefix)).toBe(false);
  await usage.refresh(prefix);
  expect(usage.of(prefix)).toEqual({ keys: 2, bytes: 30, leases: 1, historyBytes });
  expect(usage.isComplete(prefix)).toBe(true);
});

it.each([1, 3])(
  'counts every key once when a replica of partition %i arrives in the middle of a move',
  async (partition) => {
    Object.assign(limits, { movePageKeys: 2 });
    cluster = await MovingCluster.start();
    const { router, scheduler, system } = cluster;
    let arrive = (): void => {};
    Object.assign(cluster.partition(partition), {
      onMoved: (listener: () => void) => {
        arrive = listener;
      },
    });
    const usage = new Usage({ router, runtime: scheduler.host().runtime as Runtime });
    usage.follow(new Set(['k']));
    const { length } = await cluster.fill(100);
    cluster.edit({ slots: { from: 1, to: 3 } });
    while (system.store.routing.table.keysMoved < 10) await scheduler.advance(1);
    arrive();
    const counts = new Set<number>();
    while (system.store.routing.table.pending) {
      await scheduler.advance(1);
      counts.add(usage.of(Buffer.from('k')).keys);
    }
    expect([...counts]).toEqual([length]);
  },
);

it('counts the late parts of a mass deletion once, without their values, whether a scan precedes or follows it', async () => {
  cluster = await MovingCluster.start();
  const { router, scheduler } = cluster;
  const { store } = cluster.partition(1);
  const kvOf = (key: string, value = ''): KeyValue => ({
    ...KeyValue.empty(),
    key: Buffer.from(key),
    value: Buffer.from(value),
    lease: 7n,
  });
  let visible = [kvOf('ka', '12345'), kvOf('kb', '12345')];
  let announce = (_: RevisionEvents): void => {};
  store.onEvents = (listener) => {
    announce = listener;
  };
  store.keys = async function* () {
    yield visible;
  };
  const usage = new Usage({ router, runtime: scheduler.host().runtime as Runtime });
  const counts = async (prefix: string): Promise<number[]> => {
    await usage.refresh(Buffer.from(prefix));
    const { keys, bytes, leases } = usage.of(Buffer.from(prefix));
    return [keys, bytes, leases];
  };
  usage.follow(new Set(['']));
  expect(await counts('')).toEqual([2, 14, 1]);
  const revision = store.revision + 1;
  visible = [];
  Object.defineProperties(store, { revision: { value: revision }, massDeletion: { value: new Promise(() => {}) } });
  usage.follow(new Set(['', 'k']));
  const gone = (key: string): MvccEvent => ({ type: 'delete', sub: 0, kv: kvOf(key), prev: kvOf(key), prevBytes: 5 });
  announce({ revision, events: [gone('kb')], isPart: true });
  const again = { ...kvOf('kb', '1'), lease: 0n };
  announce({ revision: revision + 1, events: [{ type: 'put', sub: 0, kv: again, prev: undefined }] });
  announce({ revision, events: [gone('ka')], isPart: true });
  expect([await counts(''), await counts('k')]).toEqual([
    [1, 3, 0],
    [1, 3, 0],
  ]);
  // One transaction overwrites the key and deletes it.
  const replaced = kvOf('kb', 'longer');
  const overwritten: MvccEvent = { type: 'put', sub: 0, kv: replaced, prev: again };
  announce({
    revision: revision + 2,
    events: [overwritten, { type: 'delete', sub: 1, kv: again, prev: again, replaced }],
  });
  expect(await counts('k')).toEqual([0, 0, 0]);
});
