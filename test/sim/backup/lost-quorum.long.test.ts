// Recovers simulated clusters that have lost their quorum, by --force-new-cluster and from stopped members.

import { describe, expect, it } from 'vitest';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import { StandbyRole } from '../../../proto/gen/standby_log.js';
import { withStoppedMembers } from '../../../src/backup/offline/stopped-members.js';
import { op } from '../../../src/client/index.js';
import { NEWEST_CLUSTER_VERSION } from '../../../src/features.js';
import { encodeSource } from '../../../src/mvcc/format/standby-commands.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { StandbyPhase } from '../../../src/mvcc/tables/standby-table.js';
import { seeds } from '../../support/seeds.js';
import { CALL_MS, KEYS, Scene } from './lost-quorum-scene.js';

const LAYOUTS = [
  ['one partition', { partitions: 1 }],
  ['automatic partitioning', { partitions: 0, grows: true }],
  ['four partitions', { partitions: 4 }],
  ['two encrypted partitions', { partitions: 2, encryption: { keys: async () => [Buffer.alloc(32, 1)] } }],
] as const;

describe.each(LAYOUTS)('--force-new-cluster with %s', (_, layout) => {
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
    expect(scene.members).toMatchObject({ clusterVersion: NEWEST_CLUSTER_VERSION });
    // Two old members are a quorum of the old cluster, and must not disturb the new one.
    for (const name of ['n2', 'n3']) await scene.start(name, false);
    await scene.wait(scene.write('second'));
    const old = cluster.node('n2')!.services.router;
    expect(old.system.leadership.leader).not.toBe(memberId);
    expect(String(old.forKey(Buffer.from('k0')).store.current('k0')?.kv.value)).toBe('first');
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

  it('skips revisions on request, also if a start without the flags completes it', async () => {
    const scene = await new Scene(1, layout).fill();
    const { cluster, client } = scene;
    const before = await scene.keys();
    const revision = before[0]?.modRevision ?? 0;
    scene.crashAll();
    Object.assign(scene.config, { forceNewCluster: true, forceBumpRevision: 1_000_000 });
    const { disk } = cluster.machine('n1');
    let isRecorded = false;
    disk.onData = (path) => {
      isRecorded ||= path.endsWith('identity.json');
    };
    void cluster.start('n1');
    await cluster.world.until('the run is recorded', CALL_MS, () => isRecorded);
    let writes = 0;
    disk.stop = { isAt: () => ++writes === 3, when: 'before', end: () => cluster.crash('n1') };
    await cluster.world.until('the member crashes', CALL_MS, () => writes >= 3);
    scene.config.forceBumpRevision = 0;
    await scene.start('n1', false);
    expect((await scene.wait(client.kv.put('next', ''))).revision).toBeGreaterThan(revision + 1_000_000);
    expect((await scene.wait(client.kv.prefix('k', { revision }))).kvs).toEqual(before);
    await expect(scene.wait(client.kv.get('k0', { revision: 999_999 }))).rejects.toThrow('compacted');
    expect(cluster.failures).toEqual([]);
  });

  it('survives crashes while it runs, and keeps a transaction in flight atomic', async () => {
    for (const seed of seeds(4)) {
      const scene = await new Scene(seed, layout).fill();
      const { cluster } = scene;
      const lost = cluster.client('lost', { endpoints: ['n2:2379'] });
      lost.kv
        .txn()
        .do(...KEYS.map((key) => op.put(key, 'second')))
        .commit()
        .catch(() => {});
      const delayMs = seed % 4 || 4;
      await cluster.world.advance(5 * delayMs);
      scene.crashAll();
      lost.close();
      scene.config.forceNewCluster = true;
      for (let ms = 1; ms < 300; ms = Math.ceil(ms * 1.3) + delayMs) {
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

describe('--force-new-cluster', () => {
  it.each(['crash', 'full disk'])('completes after a %s at any write, and leaves no staged state', async (fault) => {
    for (let write = 1, isHit = true; isHit; write++) {
      const scene = await new Scene(2, { partitions: 2 }, 1).fill();
      const { cluster } = scene;
      const { disk } = cluster.machine('n1');
      const before = await scene.keys();
      scene.crashAll();
      let writes = 0;
      const isAt = (): boolean => ++writes === write;
      if (fault === 'crash') disk.stop = { isAt, when: 'before', end: () => cluster.crash('n1') };
      else {
        cluster.sick.add('n1');
        disk.onWrite = () => {
          if (isAt()) disk.failure = new Error('ENOSPC: no space left on device');
        };
      }
      scene.config.forceNewCluster = true;
      let hasEnded = false;
      void cluster.start('n1').then(() => {
        hasEnded = true;
      });
      const hasCrashed = (): boolean => fault === 'crash' && writes >= write;
      await cluster.world.until('the start ends', CALL_MS, () => hasEnded || hasCrashed(), 1);
      isHit = writes >= write;
      cluster.crash('n1');
      Object.assign(disk, { stop: undefined, onWrite: undefined, failure: undefined });
      cluster.sick.clear();
      await scene.start('n1', true);
      expect([await scene.keys(), cluster.failures], `write ${write}`).toEqual([before, []]);
      scene.crashAll();
      // A stored key starts with its group's number.
      const stored = [...disk.contents('/n1/member/state')].filter(([, value]) => Buffer.from(value).includes('first'));
      const groups = new Set(stored.map(([key]) => key.slice(0, 4)));
      expect(groups.size, `write ${write}`).toBe(2);
    }
  });

  it.each(LAYOUTS.slice(0, 2))('leaves a standby read-only at its position, with %s', async (_, layout) => {
    const scene = new Scene(3, layout);
    const { cluster } = scene;
    const partition = () => cluster.node('n1')!.services.router.groups[0]!;
    await cluster.startAll(CALL_MS);
    await scene.wait(partition().propose(CommandKind.standbyBegin, encodeSource(9n)));
    await cluster.world.advance(500);
    scene.crashAll();
    await scene.start('n1', true);
    expect(partition().store.standby).toMatchObject({ phase: StandbyPhase.loading, source: 9n, isReadOnly: true });
    scene.crashAll();
    const copy = { dataDir: '/n1', original: 'n1' };
    const runtime = cluster.machine('n1').runtime();
    const report = await scene.wait(withStoppedMembers([copy], undefined, runtime, async (data) => data.report()));
    expect(report.find(({ group }) => group === 1)?.mayBeLost).toContain('has not completed its first load');
  });

  it('lets users log in to a standby whose partitions it has rebuilt', async () => {
    const scene = await new Scene(3, { partitions: 2 }, 1).fill();
    const { cluster, client } = scene;
    const router = () => cluster.node('n1')!.services.router;
    await scene.wait(client.users.add('root', 'secret'));
    await scene.wait(client.users.grantRole('root', 'root'));
    await scene.wait(client.users.enable());
    const role = StandbyRole.encode({ number: 1, since: 1, phase: StandbyPhase.following, sourceClusterId: 9n });
    await scene.wait(router().groups[0]!.propose(CommandKind.standbyRole, role));
    await cluster.world.advance(500);
    scene.crashAll();
    await scene.start('n1', true);
    expect(router().system.store.standby.isReadOnly).toBe(true);
    const root = cluster.client('root', { credentials: { username: 'root', password: 'secret' } });
    expect((await scene.wait(root.kv.prefix('k', { serializable: true }))).kvs).toHaveLength(KEYS.length);
  });

  it('remembers the promotion of a former standby when it rebuilds the partitions', async () => {
    const scene = new Scene(3, { partitions: 0, grows: true });
    const { cluster } = scene;
    const partition = () => cluster.node('n1')!.services.router.groups[0]!;
    await cluster.startAll(CALL_MS);
    const source = { sourceClusterId: 9n, sourceIncarnationId: 5n };
    const role = { number: 1, since: 1, phase: StandbyPhase.promoted, failover: { epoch: 3 }, ...source };
    await scene.wait(partition().propose(CommandKind.standbyRole, StandbyRole.encode(role)));
    await cluster.world.advance(5_000);
    await scene.fill();
    await scene.wait(scene.client.call(PartitionsService.split, { from: 1, to: 2 }, 'write'));
    const before = await scene.keys();
    scene.crashAll();
    await scene.start('n1', true);
    expect(partition().store.standby).toMatchObject({ phase: StandbyPhase.promoted, source: 9n, incarnation: 5n });
    expect(partition().store.standby.failover.epoch).toBe(3);
    expect(await scene.keys()).toEqual(before);
  });
});

describe('a stopped member', () => {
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
