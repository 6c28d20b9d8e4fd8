// The continuous backup continues without an unreachable partition, and says what it lacks.

import { expect } from 'vitest';
import type { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { EventType } from '../../../proto/gen/kv.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { backupLimits } from '../../../src/backup/continuous/settings.js';
import { readPartitionFromBackup } from '../../../src/backup/partition-restore.js';
import { type Catalog, expired } from '../../../src/backup/repository/catalog.js';
import type { Repository } from '../../../src/backup/repository/repository.js';
import { openBackup } from '../../../src/backup/repository/restore-point.js';
import { verifyHistory } from '../../../src/backup/repository/verify.js';
import { sourceOver } from '../../../src/remote-cluster/remote-source.js';
import {
  LOSABLE,
  loseEu,
  placeInEu,
  recoverEu,
  startBackup,
  untilRecovered,
} from '../../support/harness/lost-region.js';
import { regionsTest as test, VIENNA } from '../../support/harness/regions-test.js';

const { signal } = new AbortController();
const RIDE = `${VIENNA}ride`;

async function catalogOf(scene: RegionsScene, repository: Repository): Promise<Catalog> {
  const catalogs = await scene.wait(repository.catalogs(signal));
  expect(catalogs).toHaveLength(1);
  expect(await scene.wait(verifyHistory(repository, catalogs[0] as Catalog, () => {}, signal))).toEqual([]);
  return catalogs[0] as Catalog;
}

async function restored(scene: RegionsScene, repository: Repository, revision?: number) {
  const values: Record<string, string> = {};
  const [missing, leases]: [[number, number][], bigint[]] = [[], []];
  const read = async (): Promise<void> => {
    for await (const block of (await openBackup(repository, { revision }, signal)).source.blocks()) {
      for (const { partition, after } of block.head?.missing ?? []) missing.push([partition, after]);
      leases.push(...block.leases.map(({ ID }) => ID));
      for (const { type, kv } of block.events) if (type === EventType.PUT) values[String(kv?.key)] = String(kv?.value);
    }
  };
  await scene.wait(read());
  return { values, missing, leases };
}

test(
  'the log continues, also with a new writer, and is complete again when the region returns',
  LOSABLE,
  async (scene) => {
    const client = await placeInEu(scene);
    const first = startBackup(scene);
    const { repository } = first;
    const { id } = await scene.wait(client.lease.grant(3_600, { home: VIENNA }));
    const { revision: before } = await scene.wait(client.kv.put(RIDE, 'before'));
    await scene.until('the backup is current', () => first.stats.revision >= before && first.stats.lastFullMs > 0);
    await loseEu(scene);
    const { revision: during } = await scene.wait(client.kv.put('boston', 'during'));
    await scene.until('the backup continues', () => first.stats.revision >= during);
    const strict = memberSource(scene.services()).follow(before, signal);
    await expect(scene.wait(strict.next())).rejects.toThrow('timed out');

    expect(first.stats.lagMs(scene.cluster.machine('backup').runtime().clock)).toBeGreaterThan(14_000);

    first.stop();
    const { stats } = startBackup(scene, repository);
    const { revision: later } = await scene.wait(client.kv.put('boston', 'later'));
    await scene.until('the new writer continues', () => stats.revision >= later);
    const partial = { values: { [RIDE]: 'before', boston: 'later' }, missing: [[2, before]], leases: [id] };
    expect(await restored(scene, repository)).toEqual(partial);
    expect((await restored(scene, repository, before)).missing).toEqual([]);
    expect((await catalogOf(scene, repository)).ranges).toMatchObject([{ missing: [{ partition: 2, after: before }] }]);

    const { lastFullMs } = stats;
    await scene.wait(scene.cluster.start('n3'));
    for (const value of ['returned', 'after']) await scene.wait(client.kv.put(RIDE, value));
    await scene.until('there is a new snapshot', () => stats.lastFullMs > lastFullMs);
    expect(await restored(scene, repository)).toEqual({
      ...partial,
      values: { [RIDE]: 'after', boston: 'later' },
      missing: [],
    });
    const { ranges, gaps } = await catalogOf(scene, repository);
    expect([ranges.at(-1)?.missing, gaps, stats.missingSinceMs, stats.divergences]).toEqual([[], [], undefined, 0]);
  },
);

test('after a gap, a snapshot without the region does not displace the last one with it', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  const first = startBackup(scene);
  const { repository } = first;
  const { revision: before } = await scene.wait(client.kv.put(RIDE, 'before'));
  await scene.until('the backup is current', () => first.stats.revision >= before && first.stats.lastFullMs > 0);
  first.stop();
  await loseEu(scene);
  await scene.wait(client.kv.put('boston', 'compacted'));
  await scene.wait(client.kv.put('boston', 'compacted'));
  await scene.wait(client.kv.compact((await scene.wait(client.kv.put('boston', 'during'))).revision));
  const { stats } = startBackup(scene, repository);
  await scene.until('there is a new snapshot', () => stats.lastFullMs > first.stats.lastFullMs);
  await scene.cluster.world.advance(20_000);
  expect(await restored(scene, repository)).toMatchObject({ values: { boston: 'during' }, missing: [[2, 0]] });
  const catalog = await catalogOf(scene, repository);
  expect(catalog.ranges).toHaveLength(2);
  expect(expired(catalog, 1)).toEqual([]);

  const wanted = { clusterId: scene.services().clusterId, history: undefined, partition: 2 };
  const belongs = (key: Uint8Array): boolean => String(key).startsWith(VIENNA);
  const contents = await scene.wait(readPartitionFromBackup(repository, wanted, belongs, signal));
  expect(contents).toMatchObject({ keys: 1, revision: before });

  const { lastFullMs } = stats;
  await recoverEu(scene, { confirm: (await recoverEu(scene)).plan });
  await untilRecovered(scene);
  await scene.until('there is a complete snapshot', () => stats.lastFullMs > lastFullMs);
  await scene.cluster.world.advance(20_000);
  expect((await restored(scene, repository)).missing).toEqual([]);
  const after = await catalogOf(scene, repository);
  const old = [...catalog.ranges.map(({ full }) => full), ...catalog.markers].map(({ key }) => key);
  expect(expired(after, 1).map(({ key }) => key)).toEqual(expect.arrayContaining(old));
  expect([after.ranges.length, stats.gaps]).toEqual([3, 1]);
});

test('a snapshot follows a recovery without waiting for the next round', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  const { world } = scene.cluster;
  const startMs = world.nowMs;
  const { repository, stats } = startBackup(scene);
  const { revision } = await scene.wait(client.kv.put(RIDE, 'given up'));
  await scene.until('the backup is current', () => stats.revision >= revision && stats.lastFullMs > 0);
  await loseEu(scene);
  await scene.until('the backup continues', () => stats.missingSinceMs !== undefined);
  const { plan } = await recoverEu(scene);
  // Recover just after a round.
  await world.advance(backupLimits.roundMs - ((world.nowMs - startMs) % backupLimits.roundMs) + 1_000);
  await recoverEu(scene, { confirm: plan });
  await untilRecovered(scene);
  await scene.wait(client.kv.put(`${VIENNA}new`, 'after'));
  await world.advance(3_000);
  expect(await restored(scene, repository)).toEqual({ values: { [`${VIENNA}new`]: 'after' }, missing: [], leases: [] });
  await world.advance(backupLimits.roundMs);
  expect([(await catalogOf(scene, repository)).ranges.length, stats.gaps]).toEqual([2, 0]);
});

test('a writer outside the cluster continues without a region that is cut off', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  scene.locate('backup', 'us');
  const source = sourceOver(scene.cluster.connection('backup'), undefined, { skipsUnreachable: true });
  const { repository, stats } = startBackup(scene, undefined, source);
  await scene.until('there is a snapshot', () => stats.lastFullMs > 0);
  const { revision: before } = await scene.wait(client.kv.put(RIDE, 'before'));
  await scene.until('the backup is current', () => stats.revision >= before);
  scene.cutOff('eu');
  await scene.cluster.world.advance(5_000);
  const { revision: during } = await scene.wait(client.kv.put('boston', 'during'));
  await scene.until('the backup continues', () => stats.revision >= during);
  const values = { [RIDE]: 'before', boston: 'during' };
  expect(await restored(scene, repository)).toMatchObject({ values, missing: [[2, before]] });

  const { lastFullMs } = stats;
  scene.cluster.network.healAll();
  await scene.until('there is a new snapshot', () => stats.lastFullMs > lastFullMs);
  expect(await restored(scene, repository)).toMatchObject({ values, missing: [] });
  expect((await catalogOf(scene, repository)).gaps).toEqual([]);
});

test('a snapshot also names a prefix whose keys were moving to the missing partition', LOSABLE, async (scene) => {
  const client = await placeInEu(scene);
  await scene.wait(Promise.all(Array.from({ length: 30 }, (_, i) => client.kv.put(`graz/a${10 + i}`, 'x'))));
  client.placement.set('graz/', { regions: ['eu'] }).catch(() => {});
  await scene.until('some keys have moved', () => Buffer.from(scene.store.routing.table.moved).includes('graz/a'));
  await loseEu(scene);
  const blocks = memberSource(scene.services(), { skipsUnreachable: true }).base(signal);
  const { value } = await scene.wait(blocks.next());
  expect(value?.head?.missing.map(({ prefixes }) => prefixes.map(String))).toEqual([[VIENNA, 'graz/']]);
  await scene.wait(blocks.return());
});
