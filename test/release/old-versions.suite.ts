// The start of this release beside the code of earlier releases, in the simulator (docs/design/membership.md).

import { beforeAll, describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { loadStartNode } from '../../jepsen-lite/search/scale/previous-release.js';
import { peerUrlOf } from '../../jepsen-lite/sim/cluster.js';
import { AlarmAction, AlarmType, MaintenanceService, SpaceReserve, TxnRequest } from '../../proto/gen/rpc.js';
import { op } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import { OLDEST_CLUSTER_VERSION as OLDEST } from '../../src/features.js';
import { proposeVersion } from '../../src/membership/version-proposer.js';
import type { GroupHandle } from '../../src/multiraft/group-handle.js';
import { CommandKind } from '../../src/mvcc/state-machine-types.js';
import { type Release, ROUTES, THIS_RELEASE, UpgradeScene } from '../support/fakes/upgrade-scene.js';
import {
  cachedBuild,
  hasRelease,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
} from '../support/harness/release.js';
import { seeds } from '../support/seeds.js';

const ALL = ['n1', 'n2', 'n3'];
const COMMITS = [RELEASE_0_2, RELEASE_0_3, RELEASE_0_4, RELEASE_0_5, RELEASE_0_6];
const builds = new Map<string, Release>();

const build = (commit: string): Release => builds.get(commit) as Release;

/** Release 0.6.0, in a cluster whose upgrade from 0.5.0 is not finished. */
const unfinished: Release = (config, ...rest) => build(RELEASE_0_6)({ ...config, firstClusterVersion: 9 }, ...rest);

async function running(release: Release, size = 3, config: Partial<NodeConfig> = {}, seed = 1): Promise<UpgradeScene> {
  const scene = new UpgradeScene(size, { partitions: 2, ...config }, seed);
  await scene.start(release, ...scene.cluster.names);
  await scene.write();
  return scene;
}

/** Runs `work` on the machine of the system group's leader. */
function onLeader<T>(scene: UpgradeScene, work: (system: GroupHandle) => Promise<T>): Promise<T> {
  const { cluster } = scene;
  const name = cluster.leader as string;
  const system = cluster.node(name)?.services.router.system as GroupHandle;
  return scene.wait(new Promise<T>((resolve) => cluster.machine(name).run(() => resolve(work(system)))));
}

describe.skipIf(!hasRelease(RELEASE_0_2))('this release', () => {
  beforeAll(async () => {
    for (const commit of COMMITS) builds.set(commit, await loadStartNode(await cachedBuild(commit)));
  }, 600_000);

  describe.each([
    { name: '0.2.0', version: 7, release: () => build(RELEASE_0_2) },
    { name: '0.3.0', version: 8, release: () => build(RELEASE_0_3) },
    { name: '0.4.0', version: 9, release: () => build(RELEASE_0_4) },
    { name: '0.5.0', version: 9, release: () => build(RELEASE_0_5) },
    { name: 'an unfinished upgrade to 0.6.0', version: 9, release: () => unfinished },
  ])('in a cluster of $name', ({ version, release }) => {
    it('exits at each restart beside one running member, even with a quorum, and harms nothing', async () => {
      const scene = await running(release());
      await scene.stop('n1');
      for (let restarts = 0; restarts < 3; restarts++) await scene.expectRefused('n1');
      await scene.write();
      await scene.stop('n2');
      scene.launch(THIS_RELEASE, 'n1', 'n2');
      expect([await scene.exit(), await scene.exit()]).toEqual(Array(2).fill(expect.stringMatching(ROUTES)));
      await scene.start(release(), 'n1', 'n2');
      await scene.expectWrites(...ALL);
      for (const name of ALL) expect([scene.version(name), await scene.format(name)]).toEqual([version, version]);
    });

    it('waits while the others are unreachable, and exits when they can be reached', async () => {
      const scene = await running(release());
      await scene.stop(...ALL);
      scene.launch(THIS_RELEASE, 'n1');
      await scene.cluster.world.advance(30_000);
      scene.launch(release(), 'n2', 'n3');
      expect(await scene.exit()).toMatch(ROUTES);
      await scene.start(release(), ...ALL);
      await scene.expectWrites(...ALL);
      expect(ALL.map((name) => scene.version(name))).toEqual(Array(3).fill(version));
    });

    it('opens the data after a power failure of all members, of which one returns later', async () => {
      const scene = await running(release());
      for (const name of ALL) scene.cluster.crash(name);
      await scene.start(THIS_RELEASE, 'n1', 'n2');
      await scene.write();
      await scene.start(THIS_RELEASE, 'n3');
      await scene.expectWrites(...ALL);
      for (const name of ALL) expect(await scene.format(name)).toBe(OLDEST);
      await scene.stop('n1');
      await scene.start(build(RELEASE_0_6), 'n1');
      await scene.expectWrites('n1');
    });

    it('does not join as a new member, and writes no identity', async () => {
      const scene = await running(release());
      const { cluster } = scene;
      // The members refuse an addition until they have been connected for a while.
      await cluster.world.advance(10_000);
      await scene.wait(scene.client.cluster.add([peerUrlOf('n4')]));
      const runtime = cluster.machine('n4').runtime();
      const config = { ...cluster.copyOfConfig('n4'), dataDir: '/n4' };
      const started = THIS_RELEASE(config, runtime, { createFront: () => Promise.reject(new Error('it listens')) });
      await expect(scene.wait(started)).rejects.toThrow(ROUTES);
      expect(await scene.wait(runtime.disk.exists(identityFileIn('/n4')))).toBe(false);
    });

    it.each(['before', 'after'])(
      'exits as a founder that starts %s the others, whose release then opens its directory',
      async (when) => {
        const scene = new UpgradeScene(3, { partitions: 2 });
        const { world } = scene.cluster;
        if (when === 'before') scene.launch(THIS_RELEASE, 'n1');
        await world.advance(5_000);
        // A founder of 0.6.0 would be admitted, and the leader would choose the version.
        const others = release() === unfinished ? build(RELEASE_0_5) : release();
        scene.launch(others, 'n2', 'n3');
        if (when === 'after') {
          await scene.start(others, 'n2', 'n3');
          scene.launch(THIS_RELEASE, 'n1');
        }
        expect(await scene.exit()).toMatch(ROUTES);
        await scene.start(release(), ...ALL);
        await scene.write();
        await scene.expectWrites(...ALL);
        expect(ALL.map((name) => scene.version(name))).toEqual(Array(3).fill(version));
      },
    );

    it('forces a new cluster beside the running members, which keep their version', async () => {
      const scene = await running(release());
      await scene.cluster.world.advance(1_000);
      await scene.stop('n1');
      await scene.start((config, ...rest) => THIS_RELEASE({ ...config, forceNewCluster: true }, ...rest), 'n1');
      await scene.cluster.world.advance(10_000);
      await scene.expectWrites(...ALL);
      expect(ALL.map((name) => scene.version(name))).toEqual([OLDEST, version, version]);
      expect([await scene.format('n2'), await scene.format('n3')]).toEqual([version, version]);
    });

    it('raises a single member at once', async () => {
      const scene = await running(release(), 1);
      scene.cluster.crash('n1');
      await scene.start(THIS_RELEASE, 'n1');
      await scene.expectWrites('n1');
    });
  });

  it('shuts out a member of 0.5.0 that returns after the raise, until it is upgraded', async () => {
    const scene = await running(build(RELEASE_0_5));
    await scene.stop(...ALL);
    await scene.start(THIS_RELEASE, 'n1', 'n2');
    scene.launch(build(RELEASE_0_5), 'n3');
    await scene.write();
    await scene.stop('n1');
    await scene.start(THIS_RELEASE, 'n1');
    expect([scene.cluster.isReady('n3'), await scene.format('n3')]).toEqual([false, 9]);
    scene.cluster.crash('n3');
    await scene.start(THIS_RELEASE, 'n3');
    await scene.expectWrites(...ALL);
  });

  it.each([
    ['this release', () => THIS_RELEASE],
    ['0.6.0', () => build(RELEASE_0_6)],
  ])('lets a member that has missed the end of the upgrade to 0.6.0 return with %s', async (_, release) => {
    const scene = await running(unfinished);
    await scene.stop('n3');
    await scene.write();
    await onLeader(scene, (system) => proposeVersion(system, OLDEST, system.store.memberTable.incarnation));
    await scene.cluster.world.advance(1_000);
    await scene.stop('n1');
    await scene.start(THIS_RELEASE, 'n1');
    expect(await scene.format('n3')).toBe(9);
    await scene.start(release(), 'n3');
    await scene.expectWrites(...ALL);
    expect(await scene.format('n3')).toBe(OLDEST);
  });

  it.each([
    ['beside a founder of 0.6.0', () => build(RELEASE_0_6)],
    ['alone', () => THIS_RELEASE],
  ])('founds a cluster on a directory that 0.6.0 has made, %s', async (_, other) => {
    const scene = new UpgradeScene(3);
    for (const name of ['n1', 'n2']) {
      scene.launch(build(RELEASE_0_6), name);
      await scene.cluster.world.advance(5_000);
      await scene.stop(name);
      expect(await scene.format(name)).toBe(7);
    }
    scene.launch(other(), 'n2');
    await scene.cluster.world.advance(5_000);
    await scene.start(THIS_RELEASE, 'n1');
    await scene.write();
    await scene.expectWrites('n1', 'n2');
  });

  it.each(seeds(8))('exits as a founder if the others choose version 9, or else founds 10 (seed %i)', async (seed) => {
    const scene = new UpgradeScene(3, {}, seed);
    scene.launch(THIS_RELEASE, ALL[seed % 3] as string);
    const [own, ...others] = [0, 1, 2].map((at) => ALL[(seed + at) % 3]) as [string, string, string];
    await scene.start(unfinished, ...others).catch(() => {});
    await scene.cluster.world.advance(10_000);
    const version = scene.version(others[0]);
    if (version === 9) {
      expect(await scene.exit()).toMatch(ROUTES);
      await scene.start(build(RELEASE_0_5), own);
    }
    await scene.write();
    await scene.expectWrites(...ALL);
    for (const name of ALL) expect([scene.version(name), await scene.format(name)]).toEqual([version, version]);
  });

  it('refuses a rolling upgrade with a login and plain peers, and raises the cluster after a stop', async () => {
    const scene = await running(build(RELEASE_0_5));
    const { users } = scene.client;
    await scene.wait(users.add('root', 'pw').then(() => users.grantRole('root', 'root')));
    await scene.wait(users.enable());
    scene.cluster.credentials = { username: 'root', password: 'pw' };
    await scene.stop('n1');
    await scene.expectRefused('n1');
    await scene.stop('n2', 'n3');
    await scene.start(THIS_RELEASE, 'n1', 'n2');
    await scene.start(build(RELEASE_0_6), 'n3');
    await scene.expectWrites(...ALL);
  });

  it('replays an old log with its old rules, and raises the cluster during an alarm', async () => {
    const scene = await running(unfinished, 3, { partitions: 1 });
    const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE };
    await scene.wait(scene.client.call(MaintenanceService.alarm, alarm, 'write'));
    // Version 10 would apply this entry.
    const entry = TxnRequest.encode({ success: [op.put('k', '')], reserve: SpaceReserve.FULL_RESERVE });
    const propose = () => onLeader(scene, (system) => system.propose(CommandKind.txn, entry, 10_000));
    expect((await propose()).error).toBeDefined();
    for (const name of ALL) scene.cluster.crash(name);
    await scene.start(THIS_RELEASE, ...ALL);
    await scene.expectWrites(...ALL);
    expect((await propose()).error).toBeUndefined();
  });

  it.each(seeds(6))('survives power failures at any step after a stop of 0.5.0 (seed %i)', async (seed) => {
    const scene = await running(build(RELEASE_0_5), 3, { partitions: 1 + (seed % 2) }, seed);
    const { cluster } = scene;
    const random = new SimRandom(seed);
    for (const name of ALL) cluster.crash(name);
    for (const name of ALL) cluster.machine(name).disk.slowness = 10;
    for (let round = 0; round < 25; round++) {
      scene.launch(THIS_RELEASE, ...ALL);
      await cluster.world.advance(random.below(1 + 80 * round));
      cluster.crash(ALL[random.below(3)] as string);
    }
    await scene.start(THIS_RELEASE, ...ALL);
    await scene.expectWrites(...ALL);
  });
});
