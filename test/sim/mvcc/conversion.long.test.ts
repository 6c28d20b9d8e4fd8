// The start of members with data of release 0.1.0, and its conversion to segments (docs/design/membership.md).

import { describe, expect, it, vi } from 'vitest';
import { writeDowngradedDirectory } from '../../../jepsen-lite/old-formats/downgraded-directory.js';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { Frame, type MemberAnswerInit } from '../../../proto/gen/peer.js';
import { UpgradeService } from '../../../proto/gen/upgrade.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import { restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { formatOf, readIdentity, writeIdentity } from '../../../src/data-directory/member-identity.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../../src/errors.js';
import { NEWEST_CLUSTER_VERSION as NEWEST, OLDEST_CLUSTER_VERSION as OLDEST } from '../../../src/features.js';
import { convertToRecords, hasRecords, hasSegments } from '../../../src/migrations/records/conversion.js';
import { openStateStore } from '../../../src/storage/shared-state.js';
import { writeOldDirectory } from '../../support/fakes/old-directory.js';
import { seeds } from '../../support/seeds.js';

const WAIT_MS = 60_000;
const KEYS = 12;
const WAITING = 'waiting for a quorum of members with this release before converting the data';
const ENDED = 'converted the data to segments';
const UNCHANGED = [5, 'records'];
const CONVERTED = [OLDEST, 'segments'];
/** A conversion takes many writes. */
const SLOW = { builtStateWriteRecords: 2, rangeBatchKeys: 2 };

class Scene {
  readonly cluster: SimCluster;
  /** Read whenever a member starts. */
  readonly config: { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };
  readonly client: Client;
  /** The log lines about conversions. */
  readonly lines: [member: string, message: string][] = [];

  constructor(size: number, config: Partial<NodeConfig>, seed = 1) {
    this.config = { ...config };
    const log = (name: string, _: string, message: string): void => {
      if (message.includes('convert')) this.lines.push([name, message]);
    };
    this.cluster = new SimCluster(seed, size, this.config, { log });
    this.client = this.cluster.client('c', { retryWrites: true, callTimeoutMs: 20_000 });
  }

  /** A stopped cluster whose members have records in this format, and what it contains. */
  static async old(size: number, { format = 5 as 5 | 7, partitions = 2, seed = 1 } = {}) {
    const scene = await new Scene(size, { partitions }, seed).fill();
    const before = await scene.contents();
    const { cluster } = scene;
    await cluster.world.advance(1_000);
    for (const name of cluster.names) await scene.stop(name);
    for (const name of cluster.names)
      await scene.wait(writeOldDirectory(`/${name}`, cluster.machine(name).runtime(), format));
    return { scene, cluster, before };
  }

  wait<T>(work: Promise<T>): Promise<T> {
    return this.cluster.world.wait(work, WAIT_MS);
  }

  async fill(): Promise<this> {
    await this.cluster.startAll();
    for (let i = 0; i < 2 * KEYS; i++) await this.wait(this.client.kv.put(`k${i % KEYS}`, String(i).repeat(50 * i)));
    await this.wait(this.client.kv.delete('k3'));
    return this;
  }

  /** A member's keys now and at an old revision. */
  contents(name = 'n1') {
    const { kv } = this.cluster.client('c', { endpoints: [`${name}:2379`] });
    return this.wait(Promise.all([0, KEYS].map(async (revision) => (await kv.prefix('k', { revision })).kvs)));
  }

  /** Resolves when they serve, which none may do at an old version. */
  async start(...names: string[]): Promise<void> {
    const { cluster } = this;
    for (const name of names) void cluster.start(name);
    await cluster.world.until(`${names} serve`, WAIT_MS, () => {
      const ready = names.filter((name) => cluster.isReady(name));
      for (const name of ready) expect(this.version(name)).toBeGreaterThanOrEqual(OLDEST);
      return ready.length === names.length;
    });
    expect(cluster.failures).toEqual([]);
  }

  /** Resolves to the error with which the member exits. */
  async refusal(name: string): Promise<string | undefined> {
    void this.cluster.start(name);
    await this.cluster.world.until(`${name} exits`, WAIT_MS, () => this.cluster.failures.length > 0);
    return this.cluster.failures.pop();
  }

  version(name: string): number | undefined {
    return this.cluster.node(name)?.services.router.system.store.clusterVersion;
  }

  async stop(name: string): Promise<void> {
    await this.wait(this.cluster.node(name)?.stop() ?? Promise.resolve());
    this.cluster.crash(name, false);
  }

  /** Responds to queries in place of a stopped member, as an earlier release that reports this cluster version. */
  async runEarlierRelease(name: string, clusterVersion: number | 'without lineage'): Promise<void> {
    const runtime = this.cluster.machine(name).runtime();
    const { clusterId, memberId, lineage } = await this.wait(readIdentity(`/${name}`, runtime.disk));
    const answer: MemberAnswerInit = { clusterId };
    if (clusterVersion !== 'without lineage')
      answer.lineage = { memberId, incarnationId: lineage?.incarnation, clusterVersion };
    await runtime.network.listen(`${name}:2380`, (link) => {
      link.onClose(() => {});
      link.onFrame((bytes) => (Frame.decode(bytes).query ? link.send(Frame.encode({ answer })) : link.close()));
    });
  }

  /** Call before the member starts. */
  limitSpace(name: string): { spareBytes: number } {
    const { disk } = this.cluster.machine(name);
    const space = { spareBytes: 0 };
    const reserve = { shortage: undefined, start() {}, async close() {}, spareBytes: async () => space.spareBytes };
    vi.spyOn(disk, 'openReserve').mockResolvedValue(reserve);
    return space;
  }

  /** The format of a stopped member's directory, and the layouts that its partitions have. */
  async stored(name: string): Promise<(number | string)[]> {
    const runtime = this.cluster.machine(name).runtime();
    const layouts = new Set<string>();
    const read = async (): Promise<void> => {
      const store = await openStateStore(runtime, `/${name}/member/state`);
      for await (const disk of store.activeGenerations()) {
        if (hasSegments(disk)) layouts.add('segments');
        if (await hasRecords(disk)) layouts.add('records');
      }
      await store.close();
    };
    await this.wait(read());
    return [formatOf(await this.wait(readIdentity(`/${name}`, runtime.disk))), ...[...layouts].sort()];
  }
}

it('a new cluster converts nothing', async () => {
  const scene = await new Scene(3, {}).fill();
  await scene.stop('n1');
  expect([scene.lines, await scene.stored('n1')]).toEqual([[], [NEWEST, 'segments']]);
});

describe('data of release 0.1.0', () => {
  it.each([1, 3])('opens on %i members, whose upgrade can then be finished', async (size) => {
    const { scene, cluster, before } = await Scene.old(size);
    await scene.start(...cluster.names);
    for (const name of cluster.names)
      expect([scene.version(name), await scene.contents(name)]).toEqual([OLDEST, before]);
    await scene.wait(scene.client.call(UpgradeService.finish, {}, 'read'));
    await cluster.world.advance(1_000);
    await scene.stop('n1');
    expect(await scene.stored('n1')).toEqual([NEWEST, 'segments']);
  });

  it('stays unchanged without a quorum, however long the others are silent', async () => {
    const { scene, cluster } = await Scene.old(5);
    for (const name of ['n1', 'n2']) void cluster.start(name);
    await cluster.world.advance(WAIT_MS);
    expect(scene.lines.map(([, message]) => message)).toEqual([WAITING, WAITING]);
    cluster.crash('n1');
    expect(await scene.stored('n1')).toEqual(UNCHANGED);
  });

  it.each([
    ['a release before 0.1.0', 'without lineage'],
    ['release 0.1.0', 0],
    ['release 0.3.0 with an unfinished upgrade', 5],
  ] as const)('stays unchanged beside a member of %s, even with a quorum', async (_, version) => {
    const { scene, cluster, before } = await Scene.old(3);
    void cluster.start('n1');
    await cluster.world.advance(5_000);
    await scene.runEarlierRelease('n3', version);
    await cluster.world.advance(5_000);
    const routes = /upgrade all members to 0.6.0 one at a time, .* stop all members/;
    expect([cluster.failures.pop(), await scene.refusal('n2')]).toEqual(Array(2).fill(expect.stringMatching(routes)));
    expect([await scene.stored('n1'), await scene.stored('n2')]).toEqual([UNCHANGED, UNCHANGED]);
    cluster.crash('n3');
    await scene.start(...cluster.names);
    expect(await scene.contents('n3')).toEqual(before);
  });

  it('opens while a minority stays down, which returns later with either release', async () => {
    const { scene, cluster } = await Scene.old(5);
    await scene.start('n1', 'n2', 'n3');
    await scene.wait(scene.client.kv.put('k0', 'later'));
    await scene.runEarlierRelease('n5', 0);
    await scene.stop('n1');
    await scene.start('n1', 'n4');
    expect(await scene.contents('n4')).toEqual(await scene.contents('n2'));
    cluster.crash('n5');
    await scene.start('n5');
    expect(await scene.contents('n5')).toEqual(await scene.contents('n2'));
  });

  it('gets the new format before a repair gives it segments, in which release 0.1.0 would see no keys', async () => {
    const { scene, cluster, before } = await Scene.old(3);
    await scene.start('n1', 'n2');
    const { disk } = cluster.machine('n3');
    const damage = new CorruptionError('/n3/member/state/000001.ldb', 0, 'a checksum does not match', DAMAGE_REMEDY);
    cluster.sick.add('n3');
    vi.spyOn(disk, 'openStore').mockImplementationOnce(() => Promise.reject(damage));
    const formats = new Set<number>();
    const moveStore = disk.moveStore.bind(disk);
    vi.spyOn(disk, 'moveStore').mockImplementation(async (from, to) => {
      formats.add(formatOf(await readIdentity('/n3', disk)));
      return moveStore(from, to);
    });
    await scene.start('n3');
    expect([[...formats], await scene.contents('n3')]).toEqual([[7], before]);
  });

  it('stays unchanged on a member without space for the conversion, which the others do not need', async () => {
    const { scene, before } = await Scene.old(3);
    const space = scene.limitSpace('n2');
    expect(await scene.refusal('n2')).toMatch(/second copy of partition \d: free another .* on its disk/);
    expect(await scene.stored('n2')).toEqual(UNCHANGED);
    await scene.start('n1', 'n3');
    space.spareBytes = 1e9;
    await scene.start('n2');
    expect(await scene.contents('n2')).toEqual(before);
  });

  it.each(seeds(6))('survives power failures at any step of the start (seed %i)', (seed) =>
    withLimits(SLOW, async () => {
      const { scene, cluster, before } = await Scene.old(3, { seed, partitions: 1 + (seed % 2) });
      const random = new SimRandom(seed);
      const states = new Set<string>();
      for (const name of cluster.names) cluster.machine(name).disk.slowness = 10;
      for (let round = 0; round < 30; round++) {
        for (const name of cluster.names) void cluster.start(name);
        await cluster.world.advance(random.below(1 + 40 * round));
        const name = cluster.names[random.below(3)] as string;
        cluster.crash(name);
        const stored = await scene.stored(name);
        if (stored[0] === 5) expect(stored).toEqual(UNCHANGED);
        states.add(stored.join());
      }
      expect(states.size).toBeGreaterThan(2);
      await scene.start(...cluster.names);
      for (const name of cluster.names) expect(await scene.contents(name)).toEqual(before);
      await scene.stop('n1');
      expect(await scene.stored('n1')).toEqual(CONVERTED);
    }),
  );
});

it('records that release 0.2.0 or 0.3.0 has not converted are converted too', async () => {
  const { scene, cluster, before } = await Scene.old(3, { format: 7 });
  await scene.start(...cluster.names);
  expect(await scene.contents()).toEqual(before);
  await scene.stop('n1');
  expect(await scene.stored('n1')).toEqual(CONVERTED);
});

it('the records of an interrupted downgrade are converted, although the format is current', async () => {
  const scene = await new Scene(3, { partitions: 2 }).fill();
  const before = await scene.contents();
  await scene.stop('n1');
  await scene.wait(writeOldDirectory('/n1', scene.cluster.machine('n1').runtime(), NEWEST, true));
  expect(await scene.stored('n1')).toEqual([NEWEST, 'records']);
  await scene.start('n1');
  expect([await scene.contents(), scene.lines.at(-1)]).toEqual([before, ['n1', ENDED]]);
  await scene.stop('n1');
  expect(await scene.stored('n1')).toEqual([NEWEST, 'segments']);
});

describe('a log in a LevelDB', () => {
  async function downgraded() {
    const scene = await new Scene(3, { partitions: 2 }).fill();
    const before = await scene.contents();
    const { cluster } = scene;
    await cluster.world.advance(1_000);
    for (const name of cluster.names) await scene.stop(name);
    for (const name of cluster.names)
      await scene.wait(writeDowngradedDirectory(`/${name}`, cluster.machine(name).runtime(), 2));
    return { scene, cluster, before };
  }

  it('is neither migrated nor encrypted beside an old member, and is migrated after a stop of all', async () => {
    const { scene, cluster, before } = await downgraded();
    await scene.runEarlierRelease('n3', 'without lineage');
    expect(await scene.refusal('n1')).toMatch('No data was changed');
    scene.config.encryption = { keys: async () => [Buffer.alloc(32, 1)] };
    expect(await scene.refusal('n1')).toMatch('No data was changed');
    const { disk } = cluster.machine('n1');
    expect([await disk.hasStore('/n1/member/log'), await scene.stored('n1')]).toEqual([true, [2, 'records']]);
    cluster.crash('n3');
    await scene.start(...cluster.names);
    expect(await scene.contents()).toEqual(before);
  });

  it('is migrated by a forced cluster', async () => {
    const { scene, before } = await downgraded();
    Object.assign(scene.config, { forceNewCluster: true, forceBumpRevision: 0 });
    await scene.start('n1');
    expect((await scene.contents())[0]).toEqual(before[0]);
  });

  it('is migrated in the copy from which a snapshot is saved', async () => {
    const { scene, cluster } = await downgraded();
    const [copies, runtime] = [[{ dataDir: '/n1', original: 'n1' }], cluster.machine('n1').runtime()];
    const revision = withStoppedMembers(copies, undefined, runtime, async (data) => data.revision);
    expect(await scene.wait(revision)).toBeGreaterThan(2 * KEYS);
  });
});

describe('offline tools', () => {
  const OPTIONS = { partitions: 0, bumpRevision: 0, markCompacted: false };

  it.each([{ partitions: 2 }, { partitions: 0, grows: true }])(
    'a restore of %j writes segments and format 7, which a downgrade undoes',
    async (config) => {
      const source = await new Scene(1, config).fill();
      const pieces: Uint8Array[] = [];
      const save = async (): Promise<void> => {
        for await (const piece of source.client.maintenance.snapshot()) pieces.push(piece);
      };
      await source.wait(save());
      async function* file(): AsyncGenerator<Uint8Array> {
        yield* pieces;
      }
      for (const isDowngraded of [false, true]) {
        const scene = new Scene(1, config);
        const runtime = scene.cluster.machine('n1').runtime();
        const { name, dataDir, clusterToken, initialCluster } = scene.cluster.copyOfConfig('n1');
        const options = { name, dataDir, clusterToken, initialCluster, ...OPTIONS };
        await scene.wait(restore(new SnapshotReader('file', file()), options, runtime));
        if (isDowngraded) await scene.wait(writeDowngradedDirectory(dataDir, runtime, 4));
        expect(await scene.stored('n1')).toEqual(isDowngraded ? [4, 'records'] : [7, 'segments']);
        await scene.start('n1');
        expect([await scene.contents(), scene.lines.length > 0]).toEqual([await source.contents(), isDowngraded]);
        expect(scene.version('n1')).toBe(NEWEST);
      }
    },
  );

  it.each([1, 2])('a forced cluster converts the records of %i partitions alone', async (partitions) => {
    const { scene, before } = await Scene.old(3, { partitions });
    await scene.runEarlierRelease('n3', 0);
    Object.assign(scene.config, { forceNewCluster: true, forceBumpRevision: 1_000 });
    await scene.start('n1');
    expect(await scene.contents()).toEqual(before);
    // This line follows the compaction that frees the space of the records.
    expect(scene.lines.at(-1)).toEqual(['n1', ENDED]);
    await scene.stop('n1');
    expect(await scene.stored('n1')).toEqual(CONVERTED);
  });

  it('a forced cluster whose partitions release 0.1.0 has rebuilt, but not installed, keeps its keys', async () => {
    const { scene, cluster, before } = await Scene.old(3);
    const { disk } = cluster.machine('n1');
    const writeFile = disk.writeFile.bind(disk);
    const spy = vi.spyOn(disk, 'writeFile').mockImplementation(async (path, data) => {
      await writeFile(path, data);
      if (Buffer.from(data).includes('"installing"')) throw new Error('interrupted');
    });
    scene.config.forceNewCluster = true;
    expect(await scene.refusal('n1')).toMatch('interrupted');
    spy.mockRestore();
    const runtime = cluster.machine('n1').runtime();
    const rewrite = async (): Promise<void> => {
      const store = await openStateStore(runtime, '/n1/member/state');
      for await (const state of store.activeGenerations()) await convertToRecords(state).then(state.sync);
      await store.close();
      const identity = await readIdentity('/n1', runtime.disk);
      const lineage = identity.lineage && { ...identity.lineage, clusterVersion: 5 };
      await writeIdentity({ dataDir: '/n1' }, runtime, { ...identity, lineage, hasOldRecords: undefined });
    };
    await scene.wait(rewrite());
    expect(await scene.stored('n1')).toEqual(UNCHANGED);
    await scene.start('n1');
    expect(await scene.contents()).toEqual(before);
  });

  it.each([1, 2])('a snapshot is saved from the records of %i partitions', async (partitions) => {
    const { scene } = await Scene.old(3, { partitions });
    const runtime = scene.cluster.machine('n1').runtime();
    const events = withStoppedMembers([{ dataDir: '/n1', original: 'n1' }], undefined, runtime, async (data) => {
      let count = 0;
      for await (const block of data.blocks()) count += block.events.length;
      return count;
    });
    expect(await scene.wait(events)).toBe(2 * KEYS + 1);
  });
});
