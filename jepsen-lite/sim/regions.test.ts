// Placement rules in a cluster whose regions are 80 ms apart (section L of docs/design/rules.md).

import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { op, textOf } from '../../src/client/index.js';
import { errors } from '../../src/errors.js';
import { MARK, RegionsScene, ROUND_TRIP_MS } from './regions-scene.js';
import { withLimits } from './tight-limits.js';

const SLOW = { timeout: 120_000 };
const VIENNA = 'cells/vienna/';
const EU = ['n1', 'n2', 'n3'];

function test(name: string, regions: readonly string[], body: (scene: RegionsScene) => Promise<void>): void {
  it(name, SLOW, () =>
    withLimits({ partitionsGrownMax: 4, movePageKeys: 4 }, async () => {
      const scene = await RegionsScene.start(regions);
      await body(scene);
      expect(scene.close()).toEqual([]);
    }),
  );
}

test('keys move live, and later values stay in the region', ['eu', 'eu', 'eu', 'us', 'ap'], async (scene) => {
  const [near, far] = [scene.client('eu'), scene.client('us')];
  const keys = Array.from({ length: 20 }, (_, i) => `${VIENNA}${i}`);
  await scene.wait(Promise.all(keys.map((key) => near.kv.put(key, 'earlier'))));

  const seen: string[] = [];
  const watcher = far.watch.key(`${VIENNA}count`);
  void (async () => {
    for await (const { events } of watcher) seen.push(...events.map(({ kv }) => textOf(kv?.value as Uint8Array)));
  })().catch(() => {});
  await scene.cluster.world.advance(500);
  let [count, isMoving] = [0, true];
  const writing = (async () => {
    while (isMoving) await far.kv.put(`${VIENNA}count`, String(count++));
  })();
  await scene.wait(near.placement.set(VIENNA, { regions: ['eu'] }));
  isMoving = false;
  await scene.wait(writing);
  await scene.until('the watch has every write', () => seen.length >= count);
  expect(seen).toEqual(Array.from({ length: count }, (_, i) => String(i)));
  expect((await scene.wait(far.kv.prefix(VIENNA))).count).toBe(keys.length + 1);
  const [rule] = await scene.wait(far.placement.list());
  expect(rule?.state).toBe('in effect');
  expect(rule?.replicas.map(({ name }) => name)).toEqual(EU);

  for (const client of [near, far]) {
    const { id } = await scene.wait(client.lease.grant(60));
    await scene.wait(client.kv.put(`${VIENNA}a`, MARK, { lease: id }));
    await scene.wait(client.kv.put(`${VIENNA}a`, MARK, { prevKv: true }));
    const inside = client.kv.txn().do(op.put(`${VIENNA}b`, MARK), op.get(`${VIENNA}a`));
    await scene.wait(inside.commit());
    const across = client.kv.txn().do(op.put(`${VIENNA}c`, MARK), op.put('other', 'x'));
    await expect(scene.wait(across.commit())).rejects.toThrow(errors.placedKeyAcrossPartitions().message);
    const reading = client.kv.txn().do(op.get(`${VIENNA}a`), op.put('other', 'x'));
    await scene.wait(reading.commit());
    await scene.wait(client.kv.deletePrefix('cells/', { prevKv: true }));
  }
  await scene.wait(near.kv.put(`${VIENNA}a`, MARK));
  expect((await scene.wait(buffer(far.maintenance.snapshot()))).includes(MARK)).toBe(true);
  await scene.cluster.world.advance(3_000);
  expect(scene.writers()).toEqual(EU);

  await scene.wait(far.placement.remove(VIENNA));
  expect(await scene.wait(far.kv.getText(`${VIENNA}a`))).toBe(MARK);
  expect(scene.writers()).toEqual(scene.cluster.names);
  await scene.until('the restriction is lifted', () => scene.store.placement.regions.size === 0);
});

test('keep-alives and bounded-staleness reads stay in the region', ['eu', 'eu', 'eu', 'us', 'ap'], async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await scene.moveSequencer('n4');
  const { id } = await scene.wait(client.lease.grant(60, { home: VIENNA }));
  await scene.wait(client.kv.put(`${VIENNA}a`, 'x', { lease: id }));
  const renewals = await scene.latencies(30, () => client.lease.keepAliveOnce(id));
  const reads = await scene.latencies(100, () => client.kv.get(`${VIENNA}a`, { maxStalenessMs: 1_000 }));
  const writes = await scene.latencies(10, () => client.kv.put(`${VIENNA}a`, 'x'));
  expect(renewals.at(-1)).toBeLessThan(5);
  expect(reads.at(-1)).toBeLessThan(5);
  expect(writes.at(-1)).toBeLessThan(2 * ROUND_TRIP_MS + 10);
});
