// When the cluster version rises, and what that enables (docs/design/membership.md).

import { beforeEach, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { UpgradeService } from '../../../proto/gen/upgrade.js';
import { identityFileIn } from '../../../src/data-directory/member-identity.js';
import * as versions from '../../../src/features.js';
import { awaitFeature, type Feature, isEnabled, OLDEST_CLUSTER_VERSION as OLDEST } from '../../../src/features.js';
import type { NodeServices } from '../../../src/kv/node-services.js';

const WAIT_MS = 20_000;
const PERIOD_MS = 20_000;

/** The members run a future release, which has one more version. */
const NEWEST = versions.NEWEST_CLUSTER_VERSION + 1;

beforeEach(() => {
  const spy = vi.spyOn(versions, 'NEWEST_CLUSTER_VERSION', 'get').mockReturnValue(NEWEST);
  return () => spy.mockRestore();
});

/** The only thing that a new feature needs: its row. */
const invented: Feature = { since: NEWEST, name: 'time travel' };

class Scene {
  readonly cluster: SimCluster;
  /** Read whenever a member starts. */
  readonly config: { upgradeFinishAfterMs: number; firstClusterVersion?: number };

  constructor(upgradeFinishAfterMs: number) {
    this.config = { upgradeFinishAfterMs };
    this.cluster = new SimCluster(1, 3, this.config);
  }

  /** All members run this release on the data of an earlier one. */
  static async upgraded(upgradeFinishAfterMs: number): Promise<Scene> {
    const scene = new Scene(upgradeFinishAfterMs);
    scene.config.firstClusterVersion = OLDEST;
    await scene.start();
    return scene;
  }

  wait<T>(work: Promise<T>): Promise<T> {
    return this.cluster.world.wait(work, WAIT_MS);
  }

  async start(): Promise<void> {
    await this.cluster.startAll();
    await this.cluster.world.advance(1_000);
  }

  async stop(name: string): Promise<void> {
    await this.wait(this.cluster.node(name)?.stop() ?? Promise.resolve());
    this.cluster.crash(name, false);
  }

  services(name: string): NodeServices {
    return this.cluster.node(name)?.services as NodeServices;
  }

  finish(): Promise<unknown> {
    return this.wait(this.cluster.client('c1', { endpoints: ['n1:2379'] }).call(UpgradeService.finish, {}, 'read'));
  }

  /** For each member, whether it has the invented feature, and the format of its data directory. */
  async after(ms: number): Promise<[boolean, number][]> {
    await this.cluster.world.advance(ms);
    expect(this.cluster.failures).toEqual([]);
    const states = this.cluster.names.map(async (name): Promise<[boolean, number]> => {
      const { router, runtime } = this.services(name);
      const record = await runtime.disk.readFile(identityFileIn(`/${name}`));
      return [isEnabled(router.system.store, invented), JSON.parse(Buffer.from(record ?? []).toString()).format];
    });
    return this.wait(Promise.all(states));
  }
}

const UNFINISHED = Array(3).fill([false, OLDEST]);
const FINISHED = Array(3).fill([true, NEWEST]);

it('a new cluster starts at the newest version', async () => {
  const scene = new Scene(Number.POSITIVE_INFINITY);
  await scene.start();
  expect(await scene.after(0)).toEqual(FINISHED);
});

it('a feature is refused until an operator finishes the upgrade, and then works at once on every member', async () => {
  const scene = await Scene.upgraded(Number.POSITIVE_INFINITY);
  const use = (name: string): Promise<void> => scene.wait(awaitFeature(scene.services(name).router.system, invented));
  expect(await scene.after(2 * PERIOD_MS)).toEqual(UNFINISHED);
  await expect(use('n2')).rejects.toThrow(
    `time travel requires cluster version ${NEWEST}, and the cluster is at version ${OLDEST}: upgrade every member, then run "kvctl upgrade finish"`,
  );
  await scene.finish();
  await Promise.all([use('n2'), use('n3')]);
  await scene.finish();
  expect(await scene.after(1_000)).toEqual(FINISHED);
});

it('an upgrade finishes by itself one period after the latest start of a member, whoever leads', async () => {
  const scene = await Scene.upgraded(PERIOD_MS);
  expect(await scene.after(PERIOD_MS / 2)).toEqual(UNFINISHED);
  await scene.stop(scene.cluster.names.find((name) => scene.services(name).router.system.leadership.isLeader) ?? '');
  await scene.start();
  for (const name of scene.cluster.names)
    expect(scene.services(name).upgrade.status().finishesInMs).toBeGreaterThan(PERIOD_MS - 4_000);
  // No wall clock shortens the period.
  for (const name of scene.cluster.names) scene.cluster.machine(name).clock.wallOffsetMs = 100 * PERIOD_MS;
  expect(await scene.after(PERIOD_MS - 4_000)).toEqual(UNFINISHED);
  expect(await scene.after(PERIOD_MS)).toEqual(FINISHED);
});

it('the longest period of any member applies', async () => {
  const scene = await Scene.upgraded(PERIOD_MS);
  await scene.stop('n3');
  scene.config.upgradeFinishAfterMs = Number.POSITIVE_INFINITY;
  await scene.start();
  for (const name of scene.cluster.names)
    expect(scene.services(name).upgrade.status().finishesAutomatically).toBe(false);
  expect(await scene.after(2 * PERIOD_MS)).toEqual(UNFINISHED);
});

it('an upgrade is not finished while a member is stopped, or runs an earlier release', async () => {
  const scene = await Scene.upgraded(PERIOD_MS);
  const third = scene.services('n3').memberId;
  await scene.stop('n3');
  await scene.cluster.world.advance(2 * PERIOD_MS);
  await expect(scene.finish()).rejects.toThrow('member n3 is not connected: start it with this release, or remove it');
  await scene.start();
  for (const name of ['n1', 'n2'])
    Object.assign(scene.services(name).peer(third) ?? {}, { release: '0.6.0', clusterVersion: 10 });
  await expect(scene.finish()).rejects.toThrow(
    'member n3 runs release 0.6.0, which supports cluster versions up to 10',
  );
  expect(await scene.after(0)).toEqual(UNFINISHED);
});

it('the removal of a lost member lets the upgrade finish', async () => {
  const scene = await Scene.upgraded(Number.POSITIVE_INFINITY);
  const third = scene.services('n3').memberId;
  scene.cluster.retire('n3');
  scene.cluster.forget('n3');
  await scene.cluster.world.advance(10_000);
  await scene.wait(scene.cluster.client('c1').cluster.remove(third));
  await scene.finish();
  expect(await scene.after(1_000)).toEqual(FINISHED.slice(1));
});
