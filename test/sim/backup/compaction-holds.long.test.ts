// Timed compactions wait for backups and standbys, but only while their history is in nobody's way.

import { describe, expect, it, onTestFinished } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ChangesService } from '../../../proto/gen/changes.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { AlarmType } from '../../../proto/gen/rpc.js';
import { BackupRunner } from '../../../src/backup/continuous/runner.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { limits } from '../../../src/limits.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { remoteSource } from '../../../src/remote-cluster/remote-source.js';
import { StoreError } from '../../../src/runtime/object-store.js';
import { seeds } from '../../support/seeds.js';
import { STANDBYS, StandbyScene } from './standby-scene.js';

const WAIT_MS = 120_000;
const QUOTA_BYTES = 1_000_000;
const TIMED = { autoCompaction: { mode: 'periodic', retentionMs: 2_000 } } satisfies Partial<NodeConfig>;
const NEVER = new AbortController().signal;

class Site {
  readonly cluster: SimCluster;
  readonly client;
  readonly store = new MemoryStore();
  readonly repository: Repository;
  isTargetDown = false;
  revision = 0;

  constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.client = cluster.client('writer', { retryWrites: true, callTimeoutMs: 60_000 });
    this.repository = new Repository(this.store, { random: cluster.world.randomOf('backup') });
    this.store.before = () => {
      if (this.isTargetDown) throw new StoreError('unreachable');
    };
  }

  static async started(size: number, config: Partial<NodeConfig> = {}): Promise<Site> {
    const site = new Site(new SimCluster(1, size, { ...TIMED, ...config }));
    await site.cluster.startAll();
    return site;
  }

  get members(): NodeServices[] {
    return this.cluster.names.flatMap((name) => this.cluster.node(name)?.services ?? []);
  }

  get compactRevision(): number {
    return Math.max(...this.members.map(({ router }) => router.system.store.compactRevision));
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, WAIT_MS);
  }

  async write(count: number, { pauseMs = 1_000, bytes = 1 } = {}): Promise<void> {
    for (let i = 0; i < count; i++) {
      ({ revision: this.revision } = await this.wait(this.client.kv.put(`app${i % 4}/x`, Buffer.alloc(bytes))));
      await this.cluster.world.advance(pauseMs);
    }
  }

  /** Reports once, as a backup that is then lost. */
  async hold(client = this.client): Promise<number> {
    await this.write(1, { pauseMs: 0 });
    await this.wait(client.call(ChangesService.status, { copied: { name: '/b', revision: this.revision } }, 'read'));
    return this.revision;
  }

  /** Starts `kvctl backup run`, and returns what kills it. */
  runBackup(endpoints?: string[]): () => void {
    const source = remoteSource(this.cluster.connectionOptions('backup', endpoints && { endpoints }));
    const runtime = this.cluster.machine('backup').runtime();
    const stop = new AbortController();
    void new BackupRunner({ source, repository: this.repository, runtime }).run(stop.signal);
    return () => {
      stop.abort();
      void source.close();
    };
  }

  async untilBackedUp(): Promise<void> {
    const hasAll = (key: string): boolean => key.includes('/log/') && Number(key.split('-').at(-3)) >= this.revision;
    await this.cluster.world.until('the backup is current', WAIT_MS, () => this.store.objects.keys().some(hasAll));
  }

  async findings(check: string): Promise<string[]> {
    const { findings } = await this.wait(this.client.call(DiagnosticsService.doctor, {}, 'read'));
    return findings.filter((one) => one.check === check).map(({ summary, cause }) => `${summary} ${cause}`);
  }

  untilCompacted(): Promise<void> {
    return this.cluster.world.until('all is compacted', WAIT_MS, () => this.compactRevision >= this.revision);
  }
}

/** The standby has no timed compaction, because it repeats those of its source. */
async function startedPair(
  config: Partial<NodeConfig> = {},
  partitions = 1,
): Promise<{ scene: StandbyScene; site: Site }> {
  const scene = new StandbyScene(1, { partitions: 1, ...config }, { ...TIMED, partitions });
  const site = new Site(scene.source);
  await site.cluster.startAll();
  await scene.startAll();
  await site.write(1);
  await scene.reaches(site.revision);
  return { scene, site };
}

it('no outage causes a gap in a backup or stops a standby, while the quota has room', async () => {
  for (const seed of seeds(6)) {
    const partitions = seed % 2 === 0 ? 1 : 2;
    const scene = new StandbyScene(seed, { partitions: partitions === 1 ? 1 : 0 }, { ...TIMED, partitions });
    const { source: cluster } = scene;
    const site = new Site(cluster);
    const random = cluster.world.randomOf('outages');
    const isByMembers = seed % 3 !== 0;
    const { startNode } = cluster;
    const backup = { repository: site.repository };
    if (isByMembers) cluster.startNode = (config, runtime, deps) => startNode(config, runtime, { ...deps, backup });
    await cluster.startAll();
    await scene.startAll();
    let killBackup = isByMembers ? undefined : site.runBackup();
    await site.write(2);
    await site.untilBackedUp();
    await scene.reaches(site.revision);
    for (let round = 0; round < 2; round++) {
      const outage = random.below(3);
      if (outage !== 0) scene.crash(...scene.nodes.keys());
      if (outage !== 1) site.isTargetDown = true;
      if (outage === 2) killBackup?.();
      for (let step = 0; step < 3; step++) {
        await site.write(4);
        const crashed = [[], [cluster.leader ?? 'n1'], cluster.names][random.below(3)] ?? [];
        for (const name of crashed) cluster.crash(name);
        await cluster.world.advance(random.below(3_000));
        await cluster.startAll(WAIT_MS);
      }
      await site.write(6);
      site.isTargetDown = false;
      if (outage === 2 && !isByMembers) killBackup = site.runBackup();
      if (outage !== 0) await scene.startAll();
      await site.untilBackedUp();
      await scene.reaches(site.revision);
    }
    await site.untilCompacted();
    expect(await site.wait(site.repository.catalogs(NEVER))).toMatchObject([{ gaps: [] }]);
    expect([...cluster.failures, ...scene.failures]).toEqual([]);
    killBackup?.();
  }
});

it("the source waits for a standby's own backup, and a forced promotion leaves no gap in that", async () => {
  const { scene, site } = await startedPair();
  const endpoints = [...scene.nodes.keys()].map((name) => `${name}:2379`);
  site.runBackup(endpoints);
  await site.untilBackedUp();
  site.isTargetDown = true;
  await site.write(25);
  site.isTargetDown = false;
  await site.untilBackedUp();
  await site.untilCompacted();
  await scene.promote({ force: true, quietMs: 0, bumpRevision: 1_000_000_000, markCompacted: true });
  site.revision = await scene.put('promoted', 0n, scene.reader);
  await site.untilBackedUp();
  expect(await site.wait(site.repository.catalogs(NEVER))).toMatchObject([{ gaps: [] }]);
});

it.each([
  [1, 'runs'],
  [1, 'is stopped'],
  [2, 'runs'],
  [2, 'is stopped'],
])('a forced promotion with %i partitions leaves no gap in a backup that %s', async (partitions, state) => {
  const { scene, site } = await startedPair({ partitions: partitions === 1 ? 1 : 0 }, partitions);
  const endpoints = STANDBYS.map((name) => `${name}:2379`);
  const kill = site.runBackup(endpoints);
  await site.untilBackedUp();
  await site.cluster.world.advance(2_000);
  if (state === 'is stopped') kill();
  await scene.promote({ force: true, quietMs: 0, bumpRevision: 10 ** 13 });
  for (const key of ['a', 'b']) site.revision = await scene.put(key, 0n, scene.reader);
  if (state === 'is stopped') site.runBackup(endpoints);
  await site.untilBackedUp();
  await site.cluster.world.advance(2_000);
  expect(await site.wait(site.repository.catalogs(NEVER))).toMatchObject([{ gaps: [], ranges: [{}] }]);
});

it('waits for a first load that was interrupted', async () => {
  const scene = new StandbyScene(1, { partitions: 1 }, { ...TIMED, partitions: 1 });
  const site = new Site(scene.source);
  await site.cluster.startAll();
  let isInterrupted = true;
  scene.wrap = (source) => {
    const base = source.base.bind(source);
    source.base = async function* (signal) {
      for await (const block of base(signal)) {
        yield block;
        if (!isInterrupted || block.events.length === 0) continue;
        await new Promise<void>((resolve) => site.cluster.world.after(1_000, resolve));
        throw errors.timeout();
      }
    };
    return source;
  };
  await site.write(6, { pauseMs: 0 });
  for (const name of STANDBYS) await scene.start(name);
  await site.write(30);
  expect(await scene.status()).toMatchObject({ state: 'loading' });
  isInterrupted = false;
  await scene.reaches(site.revision);
  await site.untilCompacted();
});

it('stops waiting for a standby that was detached', async () => {
  const { scene, site } = await startedPair();
  await scene.promote({ force: true, detach: true, quietMs: 0 });
  await site.write(3);
  await site.untilCompacted();
});

it('waits for an outage that begins just after a compaction by a client', async () => {
  const site = await Site.started(1);
  site.runBackup();
  await site.write(4, { pauseMs: 500 });
  await site.untilBackedUp();
  await site.wait(site.client.kv.compact(site.revision));
  site.isTargetDown = true;
  await site.write(10);
  site.isTargetDown = false;
  await site.untilBackedUp();
  expect(await site.wait(site.repository.catalogs(NEVER))).toMatchObject([{ gaps: [] }]);
});

it('does not wait for a backup that has never stored anything', async () => {
  const site = await Site.started(1);
  site.store.before = (operation) => {
    if (operation === 'put') throw new StoreError('permission denied');
  };
  const kill = site.runBackup();
  await site.write(2);
  kill();
  await site.write(2);
  await site.untilCompacted();
});

it('neither the doctor nor the log blames a healthy backup whose report is not due yet', async () => {
  const site = await Site.started(1);
  const messages: string[] = [];
  site.cluster.onLog = (message) => void messages.push(message);
  const warnings = (): string[] => messages.filter((message) => message.includes('has stopped waiting'));
  const kill = site.runBackup();
  for (let i = 0; i < 4; i++) {
    await site.write(7);
    expect(await site.findings('compaction')).toEqual([]);
  }
  await site.cluster.world.until('a compaction waits', WAIT_MS, () => site.members[0]?.holds?.waitedFor.length === 1);
  await site.wait(site.client.kv.compact(site.revision));
  await site.cluster.world.advance(60_000);
  expect(warnings()).toEqual([]);
  kill();
  await site.write(7);
  await site.wait(site.client.kv.compact(site.revision));
  await site.cluster.world.until('the warning', WAIT_MS, () => warnings().length === 1);
});

it('the doctor names a backup that keeps reporting an old position', async () => {
  const site = await Site.started(1);
  const revision = await site.hold();
  await site.write(7);
  await site.wait(site.client.call(ChangesService.status, { copied: { name: '/b', revision } }, 'read'));
  expect(await site.findings('compaction')).toEqual([expect.stringContaining('waits for the backup /b')]);
});

it('the doctor reports a gap from the compaction that cuts it, also after a restart, until retention removes it', async () => {
  const site = new Site(new SimCluster(1, 1, {}));
  const { cluster, repository } = site;
  const { startNode } = cluster;
  const backup = { repository, fullIntervalMs: 120_000, retentionMs: 300_000 };
  cluster.startNode = (config, runtime, deps) => startNode(config, runtime, { ...deps, backup });
  await cluster.startAll();
  await site.write(2);
  await site.untilBackedUp();
  const copied = site.revision;
  site.isTargetDown = true;
  await site.write(3);
  expect(await site.findings('backup-gap')).toEqual([]);
  await site.wait(site.client.kv.compact(site.revision));
  const gap = [expect.stringContaining(`after revision ${copied},`)];
  expect(await site.findings('backup-gap')).toEqual(gap);
  site.isTargetDown = false;
  await site.write(1);
  await site.untilBackedUp();
  expect(await site.findings('backup-gap')).toEqual(gap);
  cluster.crash('n1');
  await cluster.startAll();
  await site.write(3);
  expect(await site.findings('backup-gap')).toEqual(gap);
  await site.write(10, { pauseMs: 60_000 });
  expect(await site.findings('backup-gap')).toEqual([]);
});

describe('a backup that never returns', () => {
  it('is named by the doctor, and does not delay a compaction by a client', async () => {
    const site = await Site.started(1);
    const held = await site.hold();
    await site.write(7, { pauseMs: 10_000 });
    expect(site.compactRevision).toBe(held);
    const { findings } = await site.wait(site.client.call(DiagnosticsService.doctor, {}, 'read'));
    expect(findings).toContainEqual(
      expect.objectContaining({ summary: 'Automatic compaction waits for the backup /b.' }),
    );
    await site.wait(site.client.kv.compact(held + 2));
    await site.untilCompacted();
    expect(site.members[0]?.holds?.all).toEqual([]);
  });

  it('also holds a compaction by revision', async () => {
    const site = await Site.started(1, { autoCompaction: { mode: 'revision', retention: 1 } });
    const held = await site.hold();
    await site.write(6, { pauseMs: 55_000 });
    expect(site.compactRevision).toBe(held);
  });

  it('is forgotten after a week', async () => {
    const site = await Site.started(1);
    const held = await site.hold();
    await site.write(6);
    const { checkedClock } = site.members[0] ?? expect.unreachable();
    const wallMs = checkedClock.wallMs.bind(checkedClock);
    checkedClock.wallMs = () => wallMs() + limits.holdMsMax - 20_000;
    await site.write(6);
    expect(site.compactRevision).toBe(held);
    await site.untilCompacted();
  });

  it.each([1, 3])('gives way to a burst of writes, without NOSPACE (%i partitions)', async (partitions) => {
    const site = await Site.started(3, { partitions, quotaBytes: QUOTA_BYTES });
    const held = await site.hold();
    await site.write(14, { bytes: QUOTA_BYTES / 20 });
    await site.cluster.world.advance(5_000);
    expect(site.compactRevision).toBe(held);
    await site.write(12, { pauseMs: 0, bytes: QUOTA_BYTES / 20 });
    expect(site.members.some(({ router }) => router.system.store.hasAlarm(AlarmType.NOSPACE))).toBe(false);
    // The burst itself is younger than the retention.
    expect(site.compactRevision).toBeLessThan(site.revision - 11);
    await site.untilCompacted();
  });

  it('is forgotten although a clock was years ahead at its last report', async () => {
    const site = await Site.started(1);
    const { checkedClock } = site.members[0] ?? expect.unreachable();
    const wallMs = checkedClock.wallMs.bind(checkedClock);
    checkedClock.wallMs = () => wallMs() + 100 * limits.holdMsMax;
    await site.hold();
    checkedClock.wallMs = wallMs;
    await site.write(3);
    await site.untilCompacted();
  });

  it('is waited for after a restart, but not in a cluster that is forced from the same directory', async () => {
    const site = await Site.started(1);
    const held = await site.hold();
    for (const forceNewCluster of [false, true]) {
      await site.write(6);
      expect(site.compactRevision).toBe(held);
      site.cluster.crash('n1');
      site.cluster.reconfigure({ forceNewCluster });
      await site.cluster.startAll();
    }
    await site.cluster.world.advance(1_000);
    expect(site.members[0]?.holds).toMatchObject({ all: [], overdueRevision: 0 });
  });

  it('is waited for by a member whose record is damaged', async () => {
    const site = await Site.started(3);
    const held = await site.hold();
    await site.write(4);
    const { config, runtime } = site.members[0] ?? expect.unreachable();
    await site.cluster.world.advance(5_000);
    await site.wait(runtime.disk.writeFile(`${config.dataDir}/member/holds.json`, Buffer.from('{"crc')));
    site.cluster.crash(config.name);
    await site.cluster.startAll();
    await site.write(8);
    expect(site.members.map(({ holds }) => holds?.all.length)).toEqual([1, 1, 1]);
    expect([site.compactRevision, site.cluster.failures]).toEqual([held, []]);
  });

  it.each([1, 3])('gives way when the disk of one of %i members is half full', async (size) => {
    const site = await Site.started(size);
    const held = await site.hold();
    await site.write(8, { bytes: 10_000 });
    expect(site.compactRevision).toBe(held);
    const isChosen = ({ config }: NodeServices): boolean => size === 1 || config.name !== site.cluster.leader;
    const { config, jobs } = site.members.find(isChosen) ?? expect.unreachable();
    // Like a member of 0.6.0, it leaves the decision to the others.
    if (size > 1) jobs.close();
    site.cluster.machine(config.name).disk.holdups.spareBytes = () => 50_000;
    await site.untilCompacted();
  });

  it('gives way without a quota when its history reaches the default quota', async () => {
    const site = await Site.started(1, { quotaBytes: -1 });
    const held = await site.hold();
    await site.write(12, { bytes: 10_000 });
    expect(site.compactRevision).toBe(held);
    const { quotaBytesDefault } = limits;
    onTestFinished(() => void Object.assign(limits, { quotaBytesDefault }));
    Object.assign(limits, { quotaBytesDefault: 50_000 });
    await site.cluster.world.advance(2_000);
    expect(site.compactRevision).toBeGreaterThan(held);
  });

  it('gives way before its history fills a standby that has less space than the source', async () => {
    const { site } = await startedPair({ quotaBytes: QUOTA_BYTES });
    const held = await site.hold();
    await site.write(14, { bytes: QUOTA_BYTES / 20 });
    await site.cluster.world.advance(15_000);
    expect(site.compactRevision).toBe(held);
    await site.write(3, { bytes: QUOTA_BYTES / 20 });
    await site.untilCompacted();
  });

  it('gives way before the history of a prefix reaches its limit', async () => {
    const site = await Site.started(1);
    const limit = { name: 'app', prefix: Buffer.from('app'), historyBytes: 20_000 };
    await site.wait(site.client.call(LimitsService.set, { limit }, 'write'));
    const held = await site.hold();
    await site.write(10, { bytes: 1_000 });
    expect(site.compactRevision).toBe(held);
    await site.write(30, { bytes: 1_000 });
  });

  it('is waited for although other members know nothing of that, like those of 0.6.0', async () => {
    const site = await Site.started(3);
    const leader = site.cluster.leader ?? expect.unreachable();
    const refuse = (): never => {
      throw errors.notLeaderOfTerm();
    };
    for (const { config, router } of site.members)
      if (config.name !== leader) router.system.setLeaderHandler(PeerMethod.compactionHolds, refuse, () => true);
    const held = await site.hold(site.cluster.client('backup', { endpoints: [`${leader}:2379`] }));
    await site.write(8);
    expect([site.compactRevision, site.cluster.failures]).toEqual([held, []]);
  });
});

it('a user who may not read the change stream holds nothing', async () => {
  const site = await Site.started(1);
  const { users } = site.client;
  await site.write(3, { pauseMs: 0 });
  for (const name of ['root', 'eve']) await site.wait(users.add(name, 'secret'));
  await site.wait(users.grantRole('root', 'root'));
  await site.wait(users.enable());
  const eve = site.cluster.client('eve', { credentials: { username: 'eve', password: 'secret' } });
  const request = eve.call(ChangesService.status, { copied: { name: '/b', revision: 2 } }, 'read');
  await expect(site.wait(request)).rejects.toSatisfy(errors.permissionDenied.is);
  await site.untilCompacted();
});
