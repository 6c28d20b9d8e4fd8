import { expect, it } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { type RejoinRequestInit, StandbyService } from '../../../proto/gen/standby.js';
import { WatchCompactedError } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';
import { RejoinScene, type Site, urlsOf } from './rejoin-scene.js';
import { ACCIDENTS } from './way-back-cases.js';

async function started(): Promise<RejoinScene> {
  const scene = new RejoinScene(1, 1, { partitions: 1 });
  await scene.start();
  return scene;
}

it('discards nothing before it is saved, and replaces a version whose revision both clusters have used', async () => {
  const scene = await started();
  scene.crash(scene.other);
  await scene.wait(scene.serving.client.kv.put('fare', 'lost'));
  scene.crash(scene.serving);
  await scene.other.cluster.startAll();
  await scene.promote({ force: true });
  await scene.wait(scene.serving.client.kv.put('fare', 'kept'));
  await scene.other.cluster.startAll();

  await expect(scene.wait(scene.rejoin(scene.serving))).rejects.toThrow('this cluster serves');
  await expect(scene.wait(scene.rejoin(scene.other, () => expect.fail('disk full')))).rejects.toThrow('disk full');
  expect(await scene.status()).toMatchObject({ state: 'superseded' });
  expect(await scene.wait(scene.rejoin())).toMatchObject({ wasFollowing: false });
  expect(scene.withSaved({})).toEqual({ fare: expect.stringMatching(/^lost,/) });
  expect(await scene.wait(scene.rejoin())).toMatchObject({ wasFollowing: true });
  await scene.expectEqualAfterSwitchover();
});

it('applies the retry of a lost write after a failback', async () => {
  const scene = await started();
  const add = () => scene.wait(scene.serving.client.kv.add('fare', 12, { idempotencyKey: 'ride-7' }));
  scene.crash(scene.other);
  await add();
  scene.crash(scene.serving);
  await scene.other.cluster.startAll();
  await scene.promote({ force: true, bumpByClock: true });
  await scene.other.cluster.startAll();
  await scene.wait(scene.rejoin());
  await scene.promote({ switchover: true });
  await add();
  expect(await scene.wait(scene.serving.client.kv.getText('fare'))).toBe('12');
});

it('keeps the returned cluster complete if the promoted one fails before the reload', async () => {
  const scene = await started();
  await scene.promote({ force: true, bumpByClock: true });
  await expect(scene.wait(scene.rejoin(scene.other, () => scene.crash(scene.serving)))).rejects.toThrow('not rejoined');
  expect(await scene.status()).toMatchObject({ state: 'superseded' });
});

it('makes a source that is behind skip revisions', async () => {
  const scene = await started();
  scene.crash(scene.other);
  await scene.wait(scene.write(10));
  scene.crash(scene.serving);
  await scene.other.cluster.startAll();
  await scene.promote({ force: true });
  await scene.other.cluster.startAll();
  const { revision } = await scene.wait(scene.rejoin());
  expect(revision).toBeGreaterThan(limits.reloadSpareRevisions);
  await scene.expectEqual();
});

it('removes the fence of a promotion', async () => {
  const scene = await started();
  await scene.promote({ fenceSource: true });
  await scene.wait(scene.rejoin());
  await scene.expectEqualAfterSwitchover();
  await scene.wait(scene.write(5));
});

it('reloads a standby whose source has compacted what it lacks, and tells its watchers', async () => {
  const scene = await started();
  scene.crash(scene.other);
  await scene.wait(scene.write(20));
  await scene.wait(scene.compact());
  await scene.other.cluster.startAll();
  const watched = scene.other.client.watch
    .prefix('')
    [Symbol.asyncIterator]()
    .next()
    .catch((error: unknown) => error);
  await scene.world.advance(3_000);
  expect((await scene.status()).problem).toContain('kvctl standby rejoin');
  const before = await scene.keysOf(scene.other);
  await scene.wait(scene.rejoin());
  expect([scene.snapshots, scene.withSaved({})]).toEqual([[before], {}]);
  expect(await scene.wait(watched)).toBeInstanceOf(WatchCompactedError);
  await scene.expectEqualAfterSwitchover();
});

it('lists every key that differs if the cluster is below the fork, as after a rollback', async () => {
  const scene = await started();
  const rollBack = await ACCIDENTS.rollback(scene, scene.serving);
  await scene.wait(scene.write(10));
  await scene.expectEqual();
  scene.crash(scene.other);
  await rollBack();
  await scene.wait(scene.serving.client.kv.put('fare', 'lost'));
  const before = await scene.keysOf(scene.serving);
  scene.crash(scene.serving);
  await scene.other.cluster.startAll();
  await scene.promote({ force: true, bumpByClock: true, markCompacted: true });
  await scene.other.cluster.startAll();
  await scene.wait(scene.rejoin());
  expect(scene.snapshots).toEqual([before]);
  expect(scene.withSaved({})).toMatchObject({ fare: before['fare'] });
});

it('does not begin to load an encrypted source into an unencrypted cluster', async () => {
  const scene = new RejoinScene(1, 1, { partitions: 1 });
  const { cluster } = scene.other;
  const { startNode } = cluster;
  const encryption = { keys: async () => [Buffer.alloc(32, 1)] };
  cluster.startNode = (config, ...rest) => startNode({ ...config, encryption }, ...rest);
  await scene.start();
  scene.crash(scene.serving);
  await scene.promote({ force: true });
  await scene.other.cluster.startAll();
  await scene.world.advance(6_000);

  await expect(scene.wait(scene.rejoin())).rejects.toThrow('would store it as plaintext');
  expect(await scene.status()).toMatchObject({ state: 'superseded' });
  // A named source is refused in the first step, which would stop a cluster that serves.
  const named = scene.rejoin(scene.other, () => expect.fail('saved'), { source: urlsOf(scene.serving), force: true });
  await expect(scene.wait(named)).rejects.toThrow('would store it as plaintext');
});

it('refuses a source that suggests a confusion of the clusters, and keeps serving', async () => {
  const scene = await started();
  const { serving: production, other: standby } = scene;
  const rejoinTo = (site: Site) => scene.wait(scene.rejoin(production, undefined, { source: urlsOf(site) }));
  await expect(rejoinTo(production)).rejects.toThrow('leads to this cluster');
  await expect(rejoinTo(standby)).rejects.toThrow('does not serve');
  await scene.promote({ force: true, detach: true });
  await expect(rejoinTo(standby)).rejects.toThrow('is a detached copy');
  await scene.wait(production.client.kv.put('fare', '12'));
});

it('discards nothing that the cluster has accepted after the snapshot', async () => {
  const scene = await started();
  await scene.promote({ force: true, bumpByClock: true });
  const { cluster, client } = scene.other;
  const connection = cluster.connection('operator');
  const step = (request: RejoinRequestInit) =>
    scene.wait(connection.unary(StandbyService.rejoin, { ...request, savesSnapshot: true }, 'read'));
  const { lost } = await step({});
  await scene.wait(client.call(StandbyService.promote, { force: true, detach: true }, 'read'));
  await scene.wait(client.roles.add('without a revision'));
  expect((await step({ sourceUrls: urlsOf(scene.serving) })).lost?.upTo).toBe(lost?.upTo);
  await expect(step({ saved: lost })).rejects.toThrow('has changed since it was saved');
  connection.close();
});

it('resumes at once if the cause of an obstacle has gone', async () => {
  const scene = await started();
  const rollBack = await ACCIDENTS.rollback(scene, scene.serving);
  await (await ACCIDENTS['forced recovery'](scene, scene.serving))();
  await scene.world.advance(15_000);
  expect((await scene.status()).obstacle).toContain('restored or recovered');
  await rollBack();
  const options = { source: urlsOf(scene.serving) };
  expect(await scene.wait(scene.rejoin(scene.other, undefined, options))).toMatchObject({ wasFollowing: true });
  await scene.expectEqual();
});

it('does not stop for a source that has been emptied', async () => {
  const scene = await started();
  await scene.promote({ force: true, bumpByClock: true });
  const { serving, other } = scene;
  scene.crash(other);
  for (const name of other.cluster.names)
    other.cluster.machine(name).disk.restore(new SimDisk(scene.world, (fn) => fn(), 'empty').snapshot());
  await other.cluster.startAll();
  await expect(scene.wait(scene.rejoin(serving, undefined, { source: urlsOf(other) }))).rejects.toThrow('emptied');
  await scene.wait(serving.client.kv.put('fare', '12'));
});
