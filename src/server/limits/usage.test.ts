import { afterEach, expect, it } from 'vitest';
import { MovingCluster } from '../../../test/fakes/moving-cluster.js';
import { limits } from '../../limits.js';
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
