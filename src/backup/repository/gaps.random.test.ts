// Compares the gaps that `backup verify` reports with what a restore accepts, for every revision of a damaged backup.

import { expect, it } from 'vitest';
import { NEVER, scene } from '../../../test/support/fakes/backup-scene.js';
import { seeds } from '../../../test/support/seeds.js';
import { ConfigError, CorruptionError } from '../../errors.js';
import { Damage } from './damage.js';
import { fullId } from './names.js';
import { verifyHistory } from './verify.js';

/** A backup that has had outages and compactions, and has then lost some objects. */
async function troubledBackup(seed: number): Promise<ReturnType<typeof scene>> {
  const made = scene(4_000, seed);
  const { world, cluster, store, start } = made;
  const random = world.randomOf('faults');
  for (let runs = 1 + random.below(4); runs > 0; runs--) {
    const { stop } = start({ fullIntervalMs: 60_000, retentionMs: random.below(3) === 0 ? 60_000 : 0 });
    await world.advance(1_000 + random.below(120_000));
    stop();
    await world.advance(random.below(30_000));
    if (random.below(2) === 0) cluster.compacted = cluster.revision;
  }
  const { log } = await made.catalog();
  if (random.below(3) === 0)
    for (const { object } of log.slice(random.below(log.length + 1))) store.objects.delete(object.key);
  for (const [key, bytes] of store.objects) {
    const fate = random.below(key.includes('/full/') ? 10 : 20);
    // The first bytes name the format, and a newer one is refused instead of being reported.
    const at = 32 + random.below(Math.min(bytes.length, key.includes('/full/') ? 64 : bytes.length) - 32);
    if (fate === 0) store.objects.delete(key);
    else if (fate === 1) bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  }
  return made;
}

it('reports exactly the revisions that no restore accepts', async () => {
  for (const seed of seeds(60)) {
    const { repository, catalog: list, restore } = await troubledBackup(seed);
    const catalog = await list();
    const fulls = catalog.ranges.map(({ full }) => full);
    const [oldest] = fulls;
    if (oldest === undefined) continue;
    const damage = new Damage();
    await verifyHistory(repository, catalog, () => {}, NEVER, damage);
    const gaps = [...catalog.gaps, ...damage.gapsIn(catalog)];
    const isRefusal = (error: unknown): boolean => error instanceof ConfigError || error instanceof CorruptionError;
    const newest = Math.max(...[...fulls, ...catalog.logObjects].map(({ revision }) => revision));
    const [refused, reported]: [number[], number[]] = [[], []];
    for (let revision = oldest.revision; revision <= newest; revision++) {
      let isAccepted = false;
      for (const full of fulls.toReversed()) {
        isAccepted ||= await restore({ revision, snapshot: fullId(full) }).then(
          () => true,
          (error: unknown) => (isRefusal(error) ? false : Promise.reject(error)),
        );
      }
      if (!isAccepted) refused.push(revision);
      if (gaps.some((gap) => gap.firstRevision <= revision && revision <= gap.lastRevision)) reported.push(revision);
    }
    expect(reported).toEqual(refused);
  }
});
