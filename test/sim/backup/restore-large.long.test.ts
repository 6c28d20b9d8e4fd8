// Restores seven members in three zones, with three replicas and 1.4 quotas of data, and compares them with their source.

import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { replay } from '../../../src/backup/changes/replay.js';
import { forceIfRequested } from '../../../src/backup/offline/force-new-cluster.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import { type Restored, type RestoreOptions, restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { repeatable, type SnapshotSource } from '../../../src/backup/snapshot-source.js';
import { type Client, op } from '../../../src/client/index.js';
import { readIdentity } from '../../../src/data-directory/member-identity.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { limits } from '../../../src/limits.js';
import { LockedDirectory } from '../../../src/storage/locked-directory.js';
import { seeds } from '../../support/seeds.js';
import { rescueRuntime } from './rescue-runtime.js';

const QUOTA = 400_000;
const KEYS = 280;
const VALUE_BYTES = 1_950;
const ZONES = new Map([...'abcabca'].map((zone, i) => [`n${i + 1}`, zone]));

const usual = { ...limits };
const small = { partitionsGrownMax: 6, snapshotBlockRecords: 10, snapshotPartAheadBytes: 5_000 };
beforeEach(() => void Object.assign(limits, small, { builtStateWriteBytes: 20_000, segmentBytes: 20_000 }));
afterEach(() => void Object.assign(limits, usual));

async function* each<T>(items: readonly T[]): AsyncGenerator<T, void, void> {
  yield* items;
}
const all = <T>(items: AsyncIterable<T>): Promise<T[]> => Readable.from(items).toArray();
const pipeOf = (blocks: readonly SnapshotBlock[]): SnapshotSource => ({
  blocks: () => each(blocks),
});
const fileOf = (blocks: readonly SnapshotBlock[]): SnapshotSource =>
  repeatable(pipeOf(blocks), async () => pipeOf(blocks));

class Scene {
  readonly cluster: SimCluster;
  readonly client: Client;
  readonly leases: bigint[] = [];

  constructor(seed: number, members = 7, quotaBytes = QUOTA) {
    this.cluster = new SimCluster(seed, members, { partitions: 0, grows: true, quotaBytes });
    for (const [name, zone] of ZONES) this.cluster.zones.set(name, zone);
    this.client = this.cluster.client('c', { callTimeoutMs: 20_000, retryWrites: true });
  }

  static async filled(seed: number): Promise<Scene> {
    const scene = new Scene(seed);
    const { cluster, client } = scene;
    cluster.reconfigure({ replicationFactor: 3 });
    await cluster.startAll();
    // These keys leave history behind when they move.
    await scene.write(0, 20);
    for (const [from, to] of [
      [1, 2],
      [1, 3],
      [2, 5],
    ]) {
      await scene.wait(client.call(PartitionsService.split, { from, to }, 'write'));
      await scene.settle();
    }
    for (let i = 0; i < 12; i++) scene.leases.push((await scene.wait(client.lease.grant(3_600))).id);
    await scene.write(15, KEYS);
    await scene.wait(client.lease.revoke(scene.leases.pop() as bigint));
    return scene;
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, 120_000);
  }

  services(name = 'n1'): NodeServices {
    return this.cluster.node(name)?.services ?? expect.unreachable();
  }

  get store(): NodeServices['router']['system']['store'] {
    return this.services().router.system.store;
  }

  async settle(): Promise<void> {
    await this.cluster.world.advance(2_000);
    await this.cluster.world.until(
      'the cluster settles',
      120_000,
      () => this.cluster.isPlaced && !this.store.routing.table.pending,
    );
  }

  /** Puts incompressible values, a third of them with a lease, and returns the last revision. */
  async write(from: number, to: number): Promise<number> {
    const { random } = this.cluster.world;
    const put = (n: number) => {
      const value = Buffer.from(Array.from({ length: VALUE_BYTES }, () => random.below(256)));
      return op.put(`key${n}`, value, { lease: this.leases[random.below(36)] ?? 0n });
    };
    let revision = 0;
    for (let n = from; n < to; n += 5) {
      const puts = [0, 1, 2, 3, 4].map((i) => put(n + i));
      revision =
        (
          await this.wait(
            this.client.kv
              .txn()
              .do(...puts)
              .commit(),
          )
        ).header?.revision ?? 0;
    }
    return revision;
  }

  async save(): Promise<SnapshotBlock[]> {
    const file = await this.wait(buffer(this.client.maintenance.snapshot()));
    return all(new SnapshotReader('file', each([file])).blocks());
  }

  async contents(revision = 0): Promise<string[]> {
    const { kvs } = await this.wait(this.client.kv.prefix('key', { revision }));
    return kvs.map((kv) =>
      [kv.key, kv.createRevision, kv.modRevision, kv.version, kv.lease, Buffer.from(kv.value).toString('hex')].join(),
    );
  }

  async restore(open: (member: number) => SnapshotSource, more: Partial<RestoreOptions> = {}): Promise<Restored[]> {
    const restored: Restored[] = [];
    for (const [i, name] of this.cluster.names.entries()) {
      const { dataDir, clusterToken, initialCluster } = this.cluster.copyOfConfig(name);
      const member = {
        name,
        dataDir,
        clusterToken,
        initialCluster: i % 2 ? initialCluster.toReversed() : initialCluster,
      };
      const options = { ...member, partitions: 0, bumpRevision: 0, markCompacted: false, warn: expect.unreachable };
      restored.push(await this.wait(restore(open(i), { ...options, ...more }, this.cluster.machine(name).runtime())));
    }
    return restored;
  }

  /** Starts the restored members, and checks that they have these contents, accept writes, and can end all leases. */
  async serves(contents: readonly string[]): Promise<void> {
    const { cluster, client } = this;
    for (const name of cluster.names.length > 1 ? cluster.names : [])
      expect(await this.wait(cluster.machine(name).runtime().disk.usedBytes(`/${name}`))).toBeLessThan(
        KEYS * VALUE_BYTES,
      );
    await cluster.startAll();
    expect(await this.contents()).toEqual(contents);
    for (const name of cluster.names)
      await this.wait(cluster.client(`at-${name}`, { endpoints: [`${name}:2379`] }).kv.put(name, ''));
    for (const id of await this.wait(client.lease.list())) await this.wait(client.lease.revoke(id));
    expect(await this.contents()).toEqual(contents.filter((line) => line.split(',')[4] === '0'));
    await this.settle();
    expect([this.store.alarms, this.store.placement.replicationFactor, cluster.failures]).toEqual([[], 3, []]);
  }
}

describe.each(seeds(2))('with seed %i', (seed) => {
  it('a snapshot restores like its source, also without its layout and onto one member', async () => {
    const old = await Scene.filled(seed);
    const [blocks, contents] = [await old.save(), await old.contents()];
    const scene = new Scene(seed + 100);
    const members = await scene.restore((i) => (i % 2 ? fileOf : pipeOf)(blocks));
    await scene.serves(contents);
    const { slots, leaseRanges } = old.store.routing.table;
    expect(scene.store.routing.table).toMatchObject({ slots, leaseRanges });
    for (const revision of [3, 30]) expect(await scene.contents(revision)).toEqual(await old.contents(revision));
    // No replica has had to move.
    for (const { member, held } of members)
      expect(scene.services(member.name).router.inUse.flatMap(({ id, isHere }) => (isHere ? id : []))).toEqual(held);

    const bare = blocks.map((b) => ({
      ...b,
      head: b.head && { ...b.head, routing: undefined, sizes: [], quotaBytes: 0 },
    }));
    const cut = new Scene(seed + 200);
    await cut.restore(() => fileOf(bare), { quotaBytes: QUOTA, replicationFactor: 3, memberZones: ZONES });
    await cut.serves(contents);

    const one = new Scene(seed + 300, 1, 2 * QUOTA);
    const warnings: string[] = [];
    const warn = (message: string): number => warnings.push(message);
    await expect(one.restore(() => fileOf(blocks), { quotaBytes: QUOTA })).rejects.toThrow(
      'larger --quota-backend-bytes',
    );
    const full = { quotaBytes: -1, freeBytes: async () => QUOTA };
    await expect(one.restore(() => fileOf(blocks), full)).rejects.toThrow('use a larger volume');
    expect(await one.cluster.machine('n1').disk.exists('/n1')).toBe(false);
    await one.restore(() => fileOf(blocks), { warn });
    expect(warnings).toEqual([expect.stringContaining('would stop all writes')]);
    await one.serves(contents);
  });

  it('a backup restores without the history that its source has compacted', async () => {
    const old = await Scene.filled(seed + 10);
    const source = memberSource(old.services());
    const { signal } = new AbortController();
    const base = await old.wait(all(source.base(signal)));
    const stream = source.follow(base[0]?.head?.revision ?? 0, signal);
    const batches: ChangeBatch[] = [];
    let compacted = 0;
    for (let round = 0; round < 25; round++) {
      const from = old.cluster.world.random.below(KEYS - 20);
      const revision = await old.write(from, from + 20);
      while ((batches.at(-1)?.revision ?? 0) < revision)
        batches.push((await old.wait(stream.next())).value ?? expect.unreachable());
      if (round === 24) break;
      compacted = revision;
      await old.wait(old.client.kv.compact(revision));
    }
    await source.close();
    const blocks = await all(replay(pipeOf(base), () => each(batches), 'latest').blocks());
    const scene = new Scene(seed + 400);
    await scene.restore(() => fileOf(blocks), { quotaBytes: QUOTA });
    await scene.serves(await old.contents());
    expect(await scene.contents(compacted)).toEqual(await old.contents(compacted));
    await expect(scene.contents(compacted - 1)).rejects.toThrow('compacted');
  });

  it('a snapshot survives the loss of a leader, and the directories of one zone restore the cluster', async () => {
    const old = await Scene.filled(seed + 20);
    const { cluster } = old;
    const contents = await old.contents();
    const changesOf = (blocks: SnapshotBlock[]): string[] =>
      blocks.flatMap(({ events }) => events.map(({ kv, came }) => `${kv?.key} ${kv?.modRevision} ${came}`));
    const whole = changesOf(await old.save());
    const { inUse } = old.services().router;
    const remote = inUse.find(({ isHere }) => !isHere)?.id ?? expect.unreachable();
    const reading = memberSource(old.services()).base(new AbortController().signal);
    const blocks: SnapshotBlock[] = [];
    while (blocks.length < 12) blocks.push((await old.wait(reading.next())).value ?? expect.unreachable());
    await cluster.world.advance(2 * limits.requestTimeoutMs);
    cluster.crash(
      cluster.names.find((name) => old.services(name).router.groups[remote - 1]?.leadership.isLeader) as string,
    );
    expect(changesOf([...blocks, ...(await old.wait(all(reading)))])).toEqual(whole);

    for (const name of cluster.names) cluster.crash(name);
    const runtime = rescueRuntime(cluster);
    const identity = await old.wait(readIdentity('/n2', runtime.disk));
    const directory = await old.wait(LockedDirectory.lock({ dataDir: '/n2' }, runtime.disk));
    const closed = { directory, isEncrypted: false, runtime };
    await expect(old.wait(forceIfRequested(cluster.copyOfConfig('n2'), true, identity, closed))).rejects.toThrow(
      /Nothing was changed.*snapshot save/,
    );
    await old.wait(directory.release());
    const copies = ['n2', 'n5'].map((name) => ({ dataDir: `/${name}`, original: name }));
    const saved = await old.wait(withStoppedMembers(copies, undefined, runtime, (data) => all(data.blocks())));
    const scene = new Scene(seed + 500);
    await scene.restore(() => fileOf(saved));
    await scene.serves(contents);
  });
});
