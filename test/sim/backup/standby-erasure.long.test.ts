// A source whose partitions split and merge, and its standby, both erase what the source has compacted.

import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import type { Node } from '../../../src/node/node.js';
import { occurrences, placesOn } from '../../support/disk-search.js';
import { seeds } from '../../support/seeds.js';
import { PartitionedScene } from './partitioned-standby-scene.js';
import { STANDBYS } from './standby-scene.js';

const WAIT_MS = 60_000;

it.each(seeds(4))('no member of either cluster keeps a moved key after its erasure, seed %i', async (seed) => {
  const scene = new PartitionedScene(seed, 3);
  const { source, writer } = scene;
  const secret = (text: string): string => createHash('sha256').update(text).digest('base64url').slice(0, 16);
  await source.startAll();
  await scene.startAll();
  const members = [
    ...source.names.map((name) => [name, source.node(name) as Node] as const),
    ...STANDBYS.map((name) => [name, scene.nodes.get(name) as Node] as const),
  ];
  for (let round = 0; round < 3; round++) {
    const pairs = [0, 1, 2, 3, 4, 5].map((i) => [secret(`key ${round} ${i}`), secret(`value ${round} ${i}`)] as const);
    for (const [key, value] of pairs) await scene.wait(writer.kv.put(`${key}/x`, value));
    await scene.reshape();
    await scene.hasLayout();
    for (const [key] of pairs) await scene.wait(writer.kv.delete(`${key}/x`));
    const revision = await scene.put('later');
    await scene.reaches(revision);
    await scene.hasLayout();
    await scene.wait(writer.kv.compact(revision));
    const isCompacted = ({ services }: Node): boolean => services.router.system.store.compactRevision >= revision;
    await source.world.until('the standby compacts', WAIT_MS, () => members.every(([, node]) => isCompacted(node)));
    for (const [name, { services }] of members) {
      const found = (): string[] => occurrences(placesOn(source.machine(name).disk), pairs.flat());
      expect(found()).not.toEqual([]);
      await scene.wait(services.defragment());
      expect(found(), name).toEqual([]);
    }
  }
  expect([...scene.failures, ...source.failures]).toEqual([]);
  source.closeClients();
});
