// Restores snapshots of simulated clusters into new clusters with other sizes and partition counts.

import { describe, expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { SnapshotBlock, type SnapshotHead } from '../../../proto/gen/snapshot.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { type Restored, type RestoreOptions, restore } from '../../../src/backup/restore.js';
import { encodeSnapshot, SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { type Client, type Event, type KeyValue, op } from '../../../src/client/index.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { StandbyScene } from './standby-scene.js';

const CALL_MS = 20_000;
const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}`);
/**
 * TTLs in seconds, by lease ID: a lease with keys in all partitions, one with one key, one with none, and one that gets
 * revoked.
 */
const LEASES: ReadonlyMap<bigint, number> = new Map([
  [11n, 20],
  [-12n, 600],
  [13n, 700],
  [14n, 800],
]);

class Scene {
  readonly cluster: SimCluster;
  readonly client: Client;
  readonly #grows: boolean;

  /** `partitions` is 0 for a cluster that starts with one partition and grows. */
  constructor(seed: number, nodes: number, partitions: number) {
    this.#grows = partitions === 0;
    this.cluster = new SimCluster(seed, nodes, { partitions, grows: this.#grows, replicationFactor: 3 });
    this.client = this.cluster.client('c', { callTimeoutMs: 8_000 });
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  async start(): Promise<this> {
    await this.cluster.startAll(CALL_MS);
    return this;
  }

  /** Makes changes of all kinds, and compacts some of them. */
  async fill(): Promise<void> {
    const { kv, lease } = this.client;
    for (const [id, ttl] of LEASES) await this.wait(lease.grant(ttl, { id }));
    for (const value of ['1', '2', '3']) {
      await this.wait(
        kv
          .txn()
          .do(...KEYS.map((key) => op.put(key, value, { lease: 11n })))
          .commit(),
      );
      const { revision } = await this.wait(kv.put('single', value, { lease: -12n }));
      await this.wait(kv.put('revoked', value, { lease: 14n }));
      if (value === '1') await this.wait(kv.compact(revision));
    }
    await this.wait(kv.txn().do(op.delete('k3'), op.delete('k7')).commit());
    await this.wait(kv.put('k7', 'again'));
    await this.wait(lease.revoke(14n));
  }

  async save(client = this.client): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    const saving = async (): Promise<void> => {
      for await (const piece of client.maintenance.snapshot()) pieces.push(piece);
    };
    await this.wait(saving());
    return Buffer.concat(pieces);
  }

  /** Restores this cluster, which must not have started, from a snapshot file. */
  async restore(file: Uint8Array, options: Partial<RestoreOptions> = {}): Promise<Restored[]> {
    const { cluster } = this;
    const initialCluster = cluster.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
    const how = {
      clusterToken: 'sim',
      initialCluster,
      partitions: this.#grows ? 0 : cluster.partitions,
      grows: this.#grows,
      bumpRevision: 0,
      markCompacted: false,
    };
    const one = (name: string): Promise<Restored> =>
      restore(reader(file), { name, dataDir: `/${name}`, ...how, ...options }, cluster.machine(name).runtime());
    return this.wait(Promise.all(cluster.names.map(one)));
  }

  async at(revision: number): Promise<KeyValue[]> {
    return (await this.wait(this.client.kv.prefix('', { revision }))).kvs;
  }

  /** The events of all keys between two revisions, sorted by key within each revision. */
  async watched(from: number, to: number): Promise<Event[]> {
    const seen: Event[] = [];
    const reading = async (): Promise<void> => {
      for await (const { events, revision } of this.client.watch.prefix('', { startRevision: from, prevKv: true })) {
        seen.push(...events.filter(({ kv }) => (kv?.modRevision ?? 0) <= to));
        if (revision > to) return;
      }
    };
    await this.wait(this.client.kv.put('end', ''));
    await this.wait(reading());
    return seen.sort((a, b) => revisionOf(a) - revisionOf(b) || Buffer.compare(keyOf(a), keyOf(b)));
  }
}

const revisionOf = ({ kv }: Event): number => kv?.modRevision ?? 0;
const keyOf = ({ kv }: Event): Uint8Array => kv?.key ?? Buffer.alloc(0);

async function* each<T>(...items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}
const reader = (file: Uint8Array): SnapshotReader => new SnapshotReader('file', each(file));

async function blocksOf(file: Uint8Array): Promise<SnapshotBlock[]> {
  const blocks: SnapshotBlock[] = [];
  for await (const block of reader(file).blocks()) blocks.push(block);
  return blocks;
}

const shown = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);

const revisionIn = (blocks: readonly SnapshotBlock[]): number =>
  (blocks[0]?.head as SnapshotHead | undefined)?.revision ?? 0;

describe('a cluster restored from a snapshot', () => {
  it.each([
    [3, 4, 3, 4],
    [3, 4, 1, 1],
    [1, 1, 3, 5],
    [3, 8, 5, 3],
    [3, 4, 3, 0],
    [1, 0, 3, 0],
  ])(
    'of %i nodes and %i partitions has the same contents with %i nodes and %i partitions',
    async (nodes, partitions, newNodes, newPartitions) => {
      const old = await new Scene(7, nodes, partitions).start();
      await old.fill();
      const file = await old.save();
      const [{ head } = SnapshotBlock.empty()] = await blocksOf(file);
      const { revision, compactRevision } = head as SnapshotHead;
      await old.wait(old.client.kv.put('k0', 'later'));

      const scene = new Scene(8, newNodes, newPartitions);
      const members = await scene.restore(file);
      const old1 = old.cluster.node('n1')?.services;
      expect(members[0]).toMatchObject({ revision, leases: 3 });
      expect(members.reduce((sum, { keys }) => sum + keys, 0)).toBe(12 * Math.min(3, newNodes));
      expect(members[0]?.identity.clusterId).not.toBe(old1?.clusterId);
      expect(members[0]?.identity.memberId).not.toBe(old1?.memberId);
      await scene.start();
      expect(compactRevision).toBeGreaterThan(1);
      for (let at = compactRevision; at <= revision; at++)
        expect(await scene.at(at), `revision ${at}`).toEqual(await old.at(at));
      await expect(scene.at(compactRevision - 1)).rejects.toThrow('compacted');
      expect(await scene.watched(compactRevision + 1, revision)).toEqual(
        await old.watched(compactRevision + 1, revision),
      );

      // The same leases exist, with their full TTL.
      const { lease, kv } = scene.client;
      expect((await scene.wait(lease.list())).sort()).toEqual([-12n, 11n, 13n]);
      const times = await scene.wait(lease.timeToLive(11n, { keys: true }));
      expect([times.grantedTtlSeconds, times.keys.map(String).sort()]).toEqual([
        20,
        KEYS.filter((key) => key !== 'k3' && key !== 'k7').sort(),
      ]);
      expect((await scene.wait(kv.put('new', ''))).revision).toBeGreaterThan(revision);
      // Wait for leadership to settle, because each new leader resets the TTL.
      await scene.cluster.world.advance(15_000);
      const { ttlSeconds } = await scene.wait(lease.timeToLive(11n));
      expect(ttlSeconds).toBeGreaterThan(0);
      // The lease expires with its keys in all partitions; the other leases stay alive.
      await scene.cluster.world.advance(1_000 * (ttlSeconds + 2));
      const left = (await scene.wait(kv.prefix(''))).kvs.map(({ key }) => String(key));
      expect(left).toEqual(['end', 'k7', 'new', 'single']);
      expect(await scene.wait(lease.keepAliveOnce(13n))).toBe(700);
      old.client.close();
      scene.client.close();
    },
  );

  it.each([1, 3])(
    'revokes leases whose revocation was in progress or completed during the snapshot, %i partitions',
    async (partitions) => {
      const old = await new Scene(9, 1, 3).start();
      await old.fill();
      const blocks = await blocksOf(await old.save());
      const changed = blocks.map((block) => ({
        ...block,
        leases: block.leases.filter(({ ID }) => ID !== -12n).map((lease) => ({ ...lease, ending: lease.ID === 11n })),
      }));
      const pieces: Uint8Array[] = [];
      for await (const piece of encodeSnapshot(each(...changed))) pieces.push(piece);
      const scene = new Scene(10, 3, partitions);
      await scene.restore(Buffer.concat(pieces));
      await scene.start();
      await scene.cluster.world.advance(2_000);
      expect((await scene.wait(scene.client.kv.prefix(''))).kvs.map(({ key }) => String(key))).toEqual(['k7']);
      expect(await scene.wait(scene.client.lease.list())).toEqual([13n]);
    },
  );

  it('continues at a higher revision with its history compacted, on request', async () => {
    const old = await new Scene(11, 1, 2).start();
    await old.fill();
    const file = await old.save();
    const revision = revisionIn(await blocksOf(file));
    const scene = new Scene(12, 3, 3);
    const [restored] = await scene.restore(file, { bumpRevision: 1_000_000, markCompacted: true });
    expect(restored).toMatchObject({ revision, continuesAt: revision + 1_000_000 });
    await scene.start();
    const { kv } = scene.client;
    expect((await scene.wait(kv.prefix(''))).kvs).toEqual(await old.at(revision));
    await expect(scene.watched(revision + 5, revision + 6)).rejects.toThrow('compacted');
    expect((await scene.wait(kv.put('a', ''))).revision).toBeGreaterThan(revision + 1_000_000);
  });

  /** Restores a filled cluster so that it continues at 1,000,000, and returns the revision that it went back to. */
  async function continued(partitions: number): Promise<{ old: Scene; scene: Scene; after: number }> {
    const old = await new Scene(21, 1, 2).start();
    await old.fill();
    const file = await old.save();
    const scene = new Scene(22, 3, partitions);
    await scene.restore(file, { continueAt: 1_000_000 });
    return { old, scene: await scene.start(), after: revisionIn(await blocksOf(file)) };
  }

  it.each([1, 3, 0])('refuses abandoned revisions and serves older ones (partitions: %i)', async (partitions) => {
    const { old, scene, after } = await continued(partitions);
    const { kv, maintenance } = scene.client;
    expect((await scene.wait(kv.put('a', ''))).revision).toBe(1_000_001);
    for (const revision of [after + 1, after + 2, 999_999]) {
      const read = op.get('k1', { revision });
      await expect(scene.at(revision)).rejects.toThrow('compacted');
      await expect(scene.wait(kv.get('k1', { revision, serializable: true }))).rejects.toThrow('compacted');
      await expect(scene.wait(kv.txn().do(read).commit())).rejects.toThrow('compacted');
      await expect(scene.wait(kv.txn().do(read, op.put('b', '')).commit())).rejects.toThrow('compacted');
      await expect(scene.wait(maintenance.hashKv(revision))).rejects.toThrow('compacted');
      await expect(scene.watched(revision, revision)).rejects.toMatchObject({ compactRevision: 1_000_000 });
    }
    expect(await scene.wait(kv.get('b'))).toBeUndefined();
    expect(await scene.at(after - 1)).toEqual(await old.at(after - 1));
    for (const revision of [after, 1_000_000]) expect(await scene.at(revision)).toEqual(await old.at(after));
    const events = await scene.watched(after, 1_000_001);
    expect([...new Set(events.map(revisionOf))]).toEqual([after, 1_000_001]);
    await scene.wait(kv.compact(after + 5));
    await expect(scene.watched(after, after)).rejects.toMatchObject({ compactRevision: 1_000_000 });
  });

  it('keeps abandoned revisions through a split and another restore, until they are compacted', async () => {
    const { old, scene, after } = await continued(0);
    await scene.wait(scene.client.call(PartitionsService.split, { from: 1, to: 2 }, 'write'));
    await expect(scene.at(after + 1)).rejects.toThrow('compacted');
    const file = await scene.save();
    const next = new Scene(23, 1, 2);
    await next.restore(file, { continueAt: 2_000_000 });
    await next.start();
    for (const revision of [after + 1, 1_999_999]) await expect(next.at(revision)).rejects.toThrow('compacted');
    for (const revision of [after, 1_000_000]) expect(await next.at(revision)).toEqual(await old.at(after));
    await next.wait(next.client.kv.compact(1_000_000));
    const last = new Scene(24, 1, 1);
    await last.restore(await next.save());
    const [first] = await blocksOf(await (await last.start()).save());
    expect(first?.head?.abandoned).toEqual([{ after: revisionIn(await blocksOf(file)), until: 2_000_000 }]);
    await expect(new Scene(25, 1, 1).restore(file, { continueAt: 5 })).rejects.toThrow('below the restored revision');
    const withoutSpace = { continueAt: Number.MAX_SAFE_INTEGER };
    await expect(new Scene(25, 1, 1).restore(file, withoutSpace)).rejects.toThrow('is too large');
  });

  it.each([0, 1])('gives its abandoned revisions to a standby and to a backup (partitions: %i)', async (partitions) => {
    const old = await new Scene(26, 1, 1).start();
    const { revision } = await old.wait(old.client.kv.put('a', ''));
    const file = await old.save();
    const scene = new StandbyScene(27, { partitions });
    const { source, reader: client } = scene;
    const initialCluster = source.names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
    const how = { clusterToken: 'sim', initialCluster, partitions: 0, grows: true, continueAt: 500 };
    for (const name of source.names) {
      const options = { ...how, name, dataDir: `/${name}`, bumpRevision: 0, markCompacted: false };
      await scene.wait(restore(reader(file), options, source.machine(name).runtime()));
    }
    await source.startAll();
    await scene.startAll();
    await scene.reaches(await scene.put('b'));
    await scene.promote();
    await expect(scene.keysAt(client, revision + 1)).rejects.toThrow('compacted');
    expect(await scene.keysAt(client, revision)).toMatchObject([{ key: 'a' }]);
    const base = memberSource(scene.nodes.get('s1')?.services as NodeServices).base(new AbortController().signal);
    expect((await scene.wait(base.next())).value?.head?.abandoned).toEqual([{ after: revision, until: 500 }]);
    await scene.wait(base.return());
  });

  it.each([3, 0])('keeps the slots of a source whose first partition has none (partitions: %i)', async (partitions) => {
    const old = await new Scene(28, 1, partitions).start();
    await old.fill();
    if (partitions === 0) await old.wait(old.client.call(PartitionsService.split, { from: 1, to: 3 }, 'write'));
    await old.cluster.world.advance(2_000);
    await old.wait(old.client.call(PartitionsService.merge, { from: 1, into: 3 }, 'write'));
    const scene = new Scene(29, 2, partitions);
    await scene.restore(await old.save(), { replicationFactor: 1 });
    await scene.start();
    expect(scene.cluster.node('n1')?.services.router.routes.view.owners).toEqual(partitions === 0 ? [3] : [2, 3]);
    expect(await scene.at(0)).toEqual(await old.at(0));
    await scene.wait(scene.client.call(PartitionsService.split, { from: 3, to: 1 }, 'write'));
    await scene.wait(scene.client.lease.revoke(11n));
    expect((await scene.at(0)).map(({ key }) => String(key))).toEqual(['k7', 'single']);
    expect(scene.cluster.failures).toEqual([]);
  });

  it('may have routing rules that the old cluster did not have', async () => {
    const old = await new Scene(19, 1, 2).start();
    const keys = Array.from({ length: 16 }, (_, i) => `cells/${i}/x`);
    for (const key of keys) await old.wait(old.client.kv.put(key, key));
    const scene = new Scene(20, 3, 4);
    await scene.restore(await old.save(), { routingRules: ['cells/ +1'] });
    await scene.start();
    const { kv } = scene.client;
    expect((await scene.wait(kv.prefix('cells/'))).kvs).toEqual((await old.wait(old.client.kv.prefix('cells/'))).kvs);
    for (const key of keys) expect((await scene.wait(kv.get(key)))?.value.toString()).toBe(key);
    const { router } = scene.cluster.node('n2')!.services as NodeServices;
    expect(new Set(keys.map((key) => router.forKey(Buffer.from(key)).id)).size).toBe(4);
    expect(router.groups.map(({ store }) => store.routing.table.rules.length)).toEqual([1, 1, 1, 1]);
    await scene.wait(kv.put('cells/3/x', 'new'));
    expect((await scene.wait(kv.get('cells/3/x')))?.value.toString()).toBe('new');
  });

  it('keeps apart members that were restored from different files or with different options', async () => {
    const old = await new Scene(13, 1, 2).start();
    const first = await old.save();
    await old.wait(old.client.kv.put('a', ''));
    const second = await old.save();
    const idOf = async (file: Uint8Array, options: Partial<RestoreOptions> = {}): Promise<bigint | undefined> =>
      (await new Scene(14, 1, 2).restore(file, options))[0]?.identity.clusterId;
    const ids = [
      await idOf(first),
      await idOf(second),
      await idOf(first, { partitions: 3 }),
      await idOf(first, { routingRules: ['k/ +1'] }),
      await idOf(first, { bumpRevision: 1, markCompacted: true }),
      await idOf(first, { continueAt: 100 }),
      await idOf(first, { continueAt: 200 }),
      await idOf(first, { clusterToken: 'other' }),
    ];
    expect(new Set(ids).size).toBe(ids.length);
    expect(await idOf(first)).toBe(ids[0]);
  });

  it('can use the snapshot of any member, even one without a replica of some partitions', async () => {
    const old = await new Scene(17, 5, 8).start();
    await old.fill();
    const { cluster } = old;
    await cluster.world.until('the replicas are placed', 60_000, () => cluster.isPlaced);
    const contents = new Set<string>();
    for (const name of cluster.names) {
      const groups = cluster.node(name)?.services.router.groups ?? [];
      expect(groups.filter((group) => !group.isHere).length).toBeGreaterThan(0);
      const client = cluster.client(`of-${name}`, { endpoints: [`${name}:2379`] });
      const blocks = await blocksOf(await old.save(client));
      contents.add(
        JSON.stringify(
          blocks.flatMap(({ leases, events }) => [...leases, ...events]),
          shown,
        ),
      );
    }
    expect(contents.size).toBe(1);
    const scene = new Scene(18, 1, 1);
    await scene.restore(await old.save());
    await scene.start();
    expect((await scene.wait(scene.client.kv.prefix(''))).kvs).toEqual((await old.wait(old.client.kv.prefix(''))).kvs);
  });

  it('keeps users and roles, but not tokens', async () => {
    const old = await new Scene(19, 1, 1).start();
    const credentials = { username: 'root', password: 'r00t' };
    const { users, roles } = old.client;
    await old.wait(users.add('root', 'r00t'));
    await old.wait(users.grantRole('root', 'root'));
    await old.wait(roles.add('r'));
    await old.wait(roles.grant('r', 'read', { prefix: 'a/' }));
    await old.wait(users.enable());
    const token = old.cluster.node('n1')?.services.router.system.store.users.secret as Uint8Array;
    const file = await old.save(old.cluster.client('root', { credentials }));
    expect([file.readUInt32LE(16), file.includes(Buffer.from(token))]).toEqual([3, false]);
    const scene = new Scene(20, 3, 2);
    await scene.restore(file);
    await scene.start();
    await expect(scene.wait(scene.client.kv.get('a'))).rejects.toThrow('user name is empty');
    const root = scene.cluster.client('root', { credentials });
    expect(await scene.wait(root.users.list())).toEqual(['root']);
    expect((await scene.wait(root.roles.permissions('r'))).map(({ key }) => String(key))).toEqual(['a/']);
    expect(scene.cluster.failures).toEqual([]);
  });

  it('has the routing rules of the snapshot, unless others are given', async () => {
    const old = new Scene(21, 1, 2);
    await old.restore(await (await new Scene(21, 1, 1).start()).save(), { routingRules: ['cells/ +1'] });
    const file = await (await old.start()).save();
    expect((await blocksOf(file))[0]?.head?.timeMs).toBeGreaterThan(0);
    const prefixes = async (options: Partial<RestoreOptions>): Promise<string[] | undefined> => {
      const scene = new Scene(22, 1, 2);
      await scene.restore(file, options);
      await scene.start();
      const table = scene.cluster.node('n1')?.services.router.system.store.routing.table;
      return table?.rules.map(({ prefix }) => Buffer.from(prefix).toString());
    };
    expect(await prefixes({})).toEqual(['cells/']);
    expect(await prefixes({ routingRules: ['k/ +1'] })).toEqual(['k/']);
    expect(await prefixes({ routingRules: [] })).toEqual([]);
  });

  it('can have a new root password, with the same hash on every member', async () => {
    const old = await new Scene(23, 1, 1).start();
    const scene = new Scene(24, 3, 1);
    await expect(scene.restore(await old.save(), { rootPassword: 'new' })).rejects.toThrow('has no user root');
    await old.wait(old.client.users.add('root', 'old'));
    await old.wait(old.client.users.grantRole('root', 'root'));
    await old.wait(old.client.users.enable());
    const as = ({ cluster }: Scene, password: string): Client =>
      cluster.client(password, { credentials: { username: 'root', password } });
    const file = await old.save(as(old, 'old'));
    const [member] = await scene.restore(file, { rootPassword: 'new' });
    const [other] = await new Scene(25, 3, 1).restore(file, { rootPassword: 'other' });
    expect(other?.identity.clusterId).not.toBe(member?.identity.clusterId);
    await scene.start();
    const hashOn = (name: string): string | undefined =>
      scene.cluster.node(name)?.services.router.system.store.users.users.get('root')?.password;
    expect(new Set(scene.cluster.names.map(hashOn)).size).toBe(1);
    expect(await scene.wait(as(scene, 'new').users.list())).toEqual(['root']);
    await expect(scene.wait(as(scene, 'old').users.list())).rejects.toThrow('authentication failed');
  });

  it('leaves nothing behind when it is interrupted, and can be restored again after a crash', async () => {
    const old = await new Scene(26, 1, 2).start();
    await old.fill();
    const file = await old.save();
    const scene = new Scene(27, 1, 2);
    const { disk } = scene.cluster.machine('n1').runtime();
    const interrupt = new AbortController();
    const options = { signal: interrupt.signal, onProgress: () => interrupt.abort(new Error('interrupted')) };
    await expect(scene.restore(file, options)).rejects.toThrow('interrupted');
    expect(await disk.exists('/n1')).toBe(false);
    // This is what a crash just before the last step leaves.
    await scene.restore(file);
    await scene.wait(disk.remove('/n1/member/identity.json'));
    await expect(scene.restore(file)).rejects.toThrow('is not empty');
    await scene.wait(disk.writeFile('/n1/member/restoring', Buffer.alloc(0)));
    await expect(scene.restore(file, { walDir: '/wal' })).rejects.toThrow('run it again without --wal-dir');
    await scene.restore(file);
    await scene.start();
    expect((await scene.wait(scene.client.kv.prefix(''))).kvs).toEqual((await old.wait(old.client.kv.prefix(''))).kvs);
  });

  it('is not created from a damaged file or over existing data, and leaves nothing behind', async () => {
    const old = await new Scene(15, 1, 2).start();
    await old.fill();
    const file = await old.save();
    const scene = new Scene(16, 1, 2);
    const { disk } = scene.cluster.machine('n1').runtime();
    const damaged = Buffer.from(file);
    damaged[file.length - 1] = (damaged[file.length - 1] as number) ^ 1;
    for (const bad of [damaged, file.subarray(0, 700)]) {
      await expect(scene.restore(bad)).rejects.toThrow(
        /^file at offset \d+: (the SHA-256 checksum does not match|the file is truncated)/,
      );
      expect(await disk.exists('/n1')).toBe(false);
    }
    await scene.restore(file);
    await expect(scene.restore(file)).rejects.toThrow('data-dir "/n1" is not empty: choose another --data-dir');
    expect(await disk.exists('/n1/member/identity.json')).toBe(true);
  });
});
