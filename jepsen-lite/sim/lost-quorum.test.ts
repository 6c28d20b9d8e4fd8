// Recovers simulated clusters that have lost their quorum, by --force-new-cluster and from stopped members.

import { describe, expect, it } from 'vitest';
import { withStoppedMembers } from '../../src/backup/offline/stopped-members.js';
import { type Client, op } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import { SimCluster } from './cluster.js';

const CALL_MS = 60_000;
const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}`);
const LAYOUTS = [
  ['one partition', { partitions: 1 }],
  ['automatic partitioning', { partitions: 0, grows: true }],
  ['four partitions', { partitions: 4 }],
] as const;

class Scene {
  readonly config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
  readonly cluster: SimCluster;
  readonly client: Client;

  constructor(seed: number, layout: Partial<NodeConfig>, size = 3) {
    this.config = { ...layout, replicationFactor: 3 };
    this.cluster = new SimCluster(seed, size, this.config);
    this.client = this.cluster.client('c', { endpoints: ['n1:2379'], callTimeoutMs: 20_000 });
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  /** Sets all keys in one transaction. */
  write(value: string): Promise<unknown> {
    const puts = KEYS.map((key) => op.put(key, value, { lease: 7n }));
    return this.client.kv
      .txn()
      .do(...puts)
      .commit();
  }

  async fill(): Promise<this> {
    await this.cluster.startAll(CALL_MS);
    await this.wait(this.client.lease.grant(600, { id: 7n }));
    await this.wait(this.write('first'));
    await this.cluster.world.advance(500);
    return this;
  }

  async keys() {
    return (await this.wait(this.client.kv.prefix('k'))).kvs;
  }

  crashAll(): void {
    for (const name of this.cluster.names) this.cluster.crash(name);
  }

  async start(name: string, forceNewCluster: boolean): Promise<void> {
    this.config.forceNewCluster = forceNewCluster;
    await this.wait(this.cluster.start(name));
    await this.cluster.world.advance(5_000);
  }

  get members() {
    return this.cluster.node('n1')?.services.router.system.store.memberTable;
  }
}

describe.each(LAYOUTS)('--force-new-cluster with %s', { timeout: 60_000 }, (_, layout) => {
  it('keeps the data, rejects old members, and forces again only after a start without the flag', async () => {
    const scene = await new Scene(1, layout).fill();
    const { cluster, client } = scene;
    const [before, incarnation] = [await scene.keys(), scene.members?.incarnation];
    const { clusterId, memberId } = cluster.node('n1')!.services;
    scene.crashAll();
    await scene.start('n1', true);
    expect(await scene.keys()).toEqual(before);
    expect(cluster.node('n1')?.services.clusterId).toBe(clusterId);
    expect([...scene.members!.members.keys()]).toEqual([memberId]);
    expect(scene.members?.incarnation).not.toBe(incarnation);
    await scene.start('n2', false);
    await scene.wait(scene.write('second'));
    expect(cluster.node('n2')?.services.router.system.leadership.leader).toBe(0n);
    for (const name of ['n2', 'n3']) {
      cluster.retire(name);
      cluster.forget(name);
    }

    await scene.wait(client.cluster.add(['http://n4:2380']));
    cluster.addNode('n4');
    await scene.start('n4', true);
    await cluster.world.until('the new member has its replicas', CALL_MS, () => cluster.isPlaced);
    scene.crashAll();
    await scene.start('n1', true);
    await scene.start('n4', true);
    await scene.wait(scene.write('third'));
    expect(scene.members?.members.size).toBe(2);
    await cluster.world.advance(500);

    scene.crashAll();
    await scene.start('n1', false);
    cluster.crash('n1');
    await scene.start('n1', true);
    expect((await scene.keys()).map(({ value }) => String(value))).toEqual(KEYS.map(() => 'third'));
    await scene.wait(client.lease.revoke(7n));
    expect([await scene.keys(), cluster.failures]).toEqual([[], []]);
  });

  it('survives crashes while it runs, and keeps a transaction in flight atomic', async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const scene = await new Scene(seed, layout).fill();
      const { cluster } = scene;
      const lost = cluster.client('lost', { endpoints: ['n2:2379'] });
      lost.kv
        .txn()
        .do(...KEYS.map((key) => op.put(key, 'second')))
        .commit()
        .catch(() => {});
      await cluster.world.advance(5 * seed);
      scene.crashAll();
      lost.close();
      scene.config.forceNewCluster = true;
      for (let ms = 1; ms < 300; ms = Math.ceil(ms * 1.3) + seed) {
        void cluster.start('n1');
        await cluster.world.advance(ms);
        cluster.crash('n1');
      }
      await scene.start('n1', true);
      const values = (await scene.keys()).map(({ value }) => String(value));
      expect([values.length, new Set(values).size, cluster.failures]).toEqual([KEYS.length, 1, []]);
    }
  });
});

describe('a stopped member', { timeout: 60_000 }, () => {
  it.each([1, 4])('has every acknowledged write that reached its log, %i partitions', async (partitions) => {
    const scene = await new Scene(5, { partitions }).fill();
    const { cluster } = scene;
    const follower = cluster.names.findLast(
      (name) => !cluster.node(name)?.services.router.system.leadership.isLeader,
    ) as string;
    // With the third member down, every acknowledged entry is in the logs of the other two.
    cluster.crash(follower === 'n3' ? 'n2' : 'n3');
    await cluster.world.advance(10_000);
    await scene.wait(scene.write('last'));
    scene.crashAll();
    const copy = { dataDir: `/${follower}`, original: follower };
    const saving = withStoppedMembers([copy], undefined, cluster.machine(follower).runtime(), async (data) => {
      const values: string[] = [];
      for await (const { events } of data.blocks()) values.push(...events.map(({ kv }) => String(kv?.value)));
      return values;
    });
    expect(await scene.wait(saving)).toEqual([...KEYS.map(() => 'first'), ...KEYS.map(() => 'last')]);
  });

  it('is not forced into a new cluster if it lacks a partition', async () => {
    const scene = await new Scene(6, { partitions: 8 }, 5).fill();
    const { cluster } = scene;
    await cluster.world.until('the replicas are placed', CALL_MS, () => cluster.isPlaced);
    await cluster.world.advance(120_000);
    const before = await scene.keys();
    cluster.crash('n1');
    await scene.start('n1', true);
    expect(cluster.failures).toEqual([expect.stringContaining('has no replica of partition')]);
    await scene.start('n1', false);
    expect(await scene.keys()).toEqual(before);
  });
});
