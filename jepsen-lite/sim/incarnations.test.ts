// Two histories of a cluster never mix (docs/design/incarnations.md).

import { describe, expect, it } from 'vitest';
import { SimCluster } from './cluster.js';

const incarnationOf = (cluster: SimCluster, name: string): bigint | undefined =>
  cluster.node(name)?.services.router.system.store.memberTable.incarnation;

describe('a new cluster', () => {
  it.each([1, 4])('has an incarnation when a quorum of its founders serves (%i partitions)', async (partitions) => {
    const cluster = new SimCluster(1, 3, { partitions });
    const quorum = ['n1', 'n2'];
    for (const name of quorum) void cluster.start(name);
    await cluster.world.until('a quorum serves', 20_000, () => quorum.every((name) => cluster.serves(name)));
    const incarnation = incarnationOf(cluster, 'n1');
    expect(incarnation).toBeGreaterThan(0n);
    await cluster.startAll();
    for (const name of cluster.names) cluster.crash(name);
    await cluster.startAll();
    expect(cluster.names.map((name) => incarnationOf(cluster, name))).toEqual([incarnation, incarnation, incarnation]);
  });
});
