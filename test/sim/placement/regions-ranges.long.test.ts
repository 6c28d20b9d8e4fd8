// Reads, deletions and watches of ranges that span several partitions, in a cluster with placement rules.

import { expect } from 'vitest';
import type { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { type Client, op, textOf } from '../../../src/client/index.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { FIVE, regionsTest, VIENNA } from '../../support/harness/regions-test.js';

/** No region has a quorum of all members. */
const SEVEN = [...FIVE, 'us', 'ap'];
/** These keys have different slots. */
const KEYS = Array.from({ length: 8 }, (_, i) => `k${i}/x`);

/** Moves half of the slots of `from`, or all of them, to `to`. */
async function moveSlots(scene: RegionsScene, from: number, to: number, all = false): Promise<void> {
  const edit = RoutingEdit.encode({ slots: { from, to, all } });
  await scene.wait(scene.services().router.system.callLeader(PeerMethod.routingChange, edit));
  await scene.cluster.world.advance(200);
  await scene.until('the keys have moved', () => !scene.store.routing.table.pending);
}

/** Watches a prefix, and returns the growing list of its events. */
function follow(client: Client, prefix: string, startRevision?: number): string[] {
  const seen: string[] = [];
  void (async () => {
    for await (const { events } of client.watch.prefix(prefix, startRevision === undefined ? {} : { startRevision }))
      for (const { kv } of events) seen.push(`${textOf(kv?.key as Uint8Array)}=${textOf(kv?.value as Uint8Array)}`);
  })().catch((error: unknown) => seen.push(String(error)));
  return seen;
}

regionsTest('ranges without placed keys do not wait for a region that is cut off', SEVEN, async (scene) => {
  const { world } = scene.cluster;
  const client = scene.client('us');
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await moveSlots(scene, 1, 3);
  const { router } = scene.services();
  expect(new Set(KEYS.map((key) => router.forKey(Buffer.from(key)).id))).toEqual(new Set([1, 3]));
  const early = follow(client, 'k');
  await world.advance(15_000);
  scene.cutOff('eu');
  await world.advance(6_000);

  const late = follow(client, 'k');
  const everything = follow(client, '');
  await world.advance(1_000);
  for (const key of KEYS) await scene.wait(client.kv.put(key, 'x'));
  for (const options of [{}, { serializable: true }, { maxStalenessMs: 0 }]) {
    await world.advance(1_000);
    expect((await scene.wait(client.kv.prefix('k', options))).count).toBe(KEYS.length);
  }
  const both = client.kv.txn().do(op.put('a', 'x'), op.prefix('k'));
  await scene.wait(both.commit());
  expect((await scene.wait(client.kv.deletePrefix('k'))).deleted).toBe(KEYS.length);
  await world.advance(1_000);
  const expected = [...KEYS.map((key) => `${key}=x`), ...KEYS.map((key) => `${key}=`)];
  expect([early, late]).toEqual([expected, expected]);

  // A range that includes placed keys must wait, or it would miss them.
  await expect(scene.wait(client.kv.prefix('c', { timeoutMs: 2_000 }))).rejects.toThrow('Deadline exceeded');
  expect(everything).toEqual([]);
  scene.cluster.network.healAll();
  await scene.until('the watch of all keys has caught up', () => everything.length === expected.length + 1);
});

regionsTest('a watch of several partitions misses nothing while rules come and go', FIVE, async (scene) => {
  const { world } = scene.cluster;
  const [near, far] = [scene.client('eu'), scene.client('us')];
  await scene.wait(near.placement.set(VIENNA, { regions: ['eu'] }));
  await moveSlots(scene, 1, 3);
  const { revision } = await scene.wait(near.kv.put('a', 'x'));
  const watches = [follow(near, 'k', revision), follow(far, 'k', revision)];
  const written: string[] = [];
  let isChanging = true;
  const writing = (async () => {
    for (let i = 0; isChanging; i++) {
      const key = KEYS[i % 3] as string;
      await near.kv.put(key, String(i));
      written.push(`${key}=${i}`);
    }
  })();
  for (const change of [
    // The first rule shares the partition that the watches leave out, and the second gets a new one.
    () => scene.wait(near.placement.set('k0/', { regions: ['eu'] })),
    () => scene.wait(near.placement.remove('k0/')),
    () => scene.wait(near.placement.set('k1/', { regions: ['eu', 'ap'] })),
    () => scene.wait(near.placement.remove('k1/')),
    () => scene.wait(near.placement.remove(VIENNA)),
    // The partition of the removed rule gets slots, loses them, and gets a rule again.
    () => moveSlots(scene, 1, 2, true),
    () => moveSlots(scene, 2, 1, true),
    () => scene.wait(near.placement.set(VIENNA, { regions: ['eu'] })),
    () => scene.wait(near.placement.set('k2/', { regions: ['eu'] })),
    () => scene.wait(near.placement.remove('k2/')),
  ]) {
    await change();
    await world.advance(1_000);
    watches.push(follow(far, 'k', revision));
  }
  isChanging = false;
  await scene.wait(writing);
  await world.advance(5_000);
  for (const seen of watches) expect(seen).toEqual(written);
});
