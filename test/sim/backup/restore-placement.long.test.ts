// Placement rules across a restore and --force-new-cluster.

import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { peerUrlOf } from '../../../jepsen-lite/sim/cluster.js';
import { MARK, RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { replay } from '../../../src/backup/changes/replay.js';
import { type Restored, type RestoreOptions, restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { SnapshotSource } from '../../../src/backup/snapshot-source.js';
import { limits } from '../../../src/limits.js';

const usual = { ...limits };
beforeEach(() => void Object.assign(limits, { partitionsGrownMax: 4 }));
afterEach(() => void Object.assign(limits, usual));

async function* each<T>(items: readonly T[]): AsyncGenerator<T, void, void> {
  yield* items;
}

/** Writes every member's directory and starts it. */
async function restoreAll(scene: RegionsScene, open: () => SnapshotSource, more: Partial<RestoreOptions> = {}) {
  const { cluster } = scene;
  const initialCluster = cluster.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
  const how = { clusterToken: 'sim', initialCluster, partitions: 0, bumpRevision: 0, markCompacted: false, ...more };
  const one = (name: string): Promise<Restored> =>
    restore(open(), { ...how, name, dataDir: `/${name}` }, cluster.machine(name).runtime());
  await scene.wait(Promise.all(cluster.names.map(one)));
  await cluster.startAll();
}

async function rulesOf(scene: RegionsScene, afterMs = 3_000): Promise<string[]> {
  await scene.cluster.world.advance(afterMs);
  const rules = await scene.wait(scene.client('eu').placement.list());
  return rules.map(({ prefix, state, replicas }) => `${prefix} ${state} ${replicas.map(({ name }) => name).sort()}`);
}

async function saved(placedValue = 'old'): Promise<() => SnapshotSource> {
  const old = await RegionsScene.start(['eu', 'us'], { replicationFactor: 1 });
  const client = old.client('eu');
  await old.wait(client.placement.set(['vienna/', 'graz/'], { regions: ['eu'] }));
  await old.wait(client.placement.set('boston/', { regions: ['us'] }));
  await old.wait(client.placement.pinSequencer('eu'));
  await old.wait(client.lease.grant(600, { id: 7n }));
  for (const key of ['boston/a', 'other', 'vienna/a'])
    await old.wait(client.kv.put(key, key === 'vienna/a' ? placedValue : 'old', { lease: 7n }));
  const file = await old.wait(buffer(client.maintenance.snapshot()));
  expect(old.close()).toEqual([]);
  return () => new SnapshotReader('file', each([file]));
}

it('a restore keeps the rules, and later values stay in their regions', async () => {
  const scene = new RegionsScene(['us', 'eu', 'ap'], {}, 2);
  await restoreAll(scene, await saved());
  const client = scene.client('eu');
  const { kv } = client;
  expect((await scene.wait(kv.prefix(''))).count).toBe(3);
  expect(await rulesOf(scene, 20_000)).toEqual(['boston/ in effect n1', 'graz/ in effect n2', 'vienna/ in effect n2']);
  await scene.wait(kv.put('vienna/b', MARK));
  await scene.wait(client.call(PartitionsService.split, { from: 1, to: 4 }, 'write'));
  await scene.cluster.world.advance(3_000);
  expect(scene.writers()).toEqual(['n2']);
  await scene.wait(client.lease.revoke(7n));
  await scene.wait(client.placement.remove('vienna/'));
  expect((await scene.wait(kv.prefix(''))).kvs.map(({ key }) => `${key}`)).toEqual(['vienna/b']);
  expect(scene.close()).toEqual([]);
});

it.each([
  ["the source's regions", ['eu', 'us', 'ap'], undefined, 'n1'],
  ['the given regions', ['us', 'ap', 'eu'], new Map(Object.entries({ n1: 'us', n2: 'ap', n3: 'eu' })), 'n3'],
])('a restore writes placed values only in %s', async (_, regions, memberRegions, holder) => {
  const open = await saved(MARK);
  const scene = new RegionsScene(regions, {}, 5);
  await expect(restoreAll(scene, open, { memberRegions: new Map([['n1', 'ap']]) })).rejects.toThrow(
    /no member may store .*"vienna\/" in eu/,
  );
  await restoreAll(scene, open, { memberRegions, replicationFactor: 3 });
  expect(await scene.wait(scene.client('us').kv.getText('vienna/a'))).toBe(MARK);
  expect(await rulesOf(scene)).toContainEqual(expect.stringMatching(`^vienna/ .* ${holder}$`));
  expect([scene.writers(), scene.store.placement.sequencerRegion]).toEqual([[holder], 'eu']);
  expect(scene.close()).toEqual([]);
});

it('a restore into fixed partitions is refused until it may drop the rules', async () => {
  const open = await saved();
  const scene = new RegionsScene(['eu'], { partitions: 2, grows: false }, 3);
  await expect(restoreAll(scene, open, { partitions: 2 })).rejects.toThrow(
    /"boston\/" in us; "graz\/", "vienna\/" in eu.*--drop-placement-rules/,
  );
  await restoreAll(scene, open, { partitions: 2, dropsPlacement: true });
  expect(await rulesOf(scene)).toEqual([]);
  expect((await scene.wait(scene.client('eu').kv.prefix(''))).count).toBe(3);
});

it('the change stream has a rule that is set after the snapshot, and a forced cluster keeps it', async () => {
  const old = await RegionsScene.start(['eu']);
  const source = memberSource(old.services());
  const { signal } = new AbortController();
  const blocks: SnapshotBlock[] = await old.wait(Readable.from(source.base(signal)).toArray());
  await old.wait(old.client('eu').placement.set('vienna/', { regions: ['eu'] }));
  await old.wait(old.client('eu').kv.put('vienna/a', 'x'));
  const stream = source.follow(blocks[0]?.head?.revision ?? 0, signal);
  const batches: ChangeBatch[] = [];
  while (batches.at(-1)?.routing === undefined)
    batches.push((await old.wait(stream.next())).value ?? expect.unreachable());
  await source.close();

  const scene = new RegionsScene(['eu'], {}, 4);
  await restoreAll(scene, () => replay({ blocks: () => each(blocks) }, () => each(batches), 'latest'));
  expect(await rulesOf(scene)).toEqual(['vienna/ in effect n1']);
  scene.cluster.crash('n1');
  scene.config.forceNewCluster = true;
  await scene.cluster.startAll();
  expect(await rulesOf(scene)).toEqual(['vienna/ in effect n1']);
  expect(await scene.wait(scene.client('eu').kv.getText('vienna/a'))).toBe('x');
  expect(scene.close()).toEqual([]);
});
