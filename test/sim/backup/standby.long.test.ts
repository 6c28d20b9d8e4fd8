// A standby of a simulated cluster: what it copies, what it refuses, and its promotion.

import { afterEach, expect, it } from 'vitest';
import { LimitsService, PartitionsService } from '../../../proto/gen/hexkeep.js';
import { RoutingEdit, type RoutingEditInit } from '../../../proto/gen/routing.js';
import { ClusterService, KVService, LeaseService } from '../../../proto/gen/rpc.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import type { Client } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import type { Node } from '../../../src/node/node.js';
import { formatRule, parseRule } from '../../../src/placement/routing/routing-rules.js';
import { isLoading } from '../../../src/server/serving.js';
import { seeds } from '../../support/seeds.js';
import { AUTO, STANDBYS, StandbyScene } from './standby-scene.js';

const SEEDS = seeds(4);
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const servicesOf = (node: Node | undefined) => (node ?? expect.unreachable('the member is down')).services;

async function started(seed = 1, config = AUTO): Promise<StandbyScene> {
  const scene = new StandbyScene(seed, config);
  await scene.source.startAll();
  return scene;
}

const editRouting = (scene: StandbyScene, node: Node | undefined, edit: RoutingEditInit) =>
  scene.wait(servicesOf(node).router.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(edit)));
const grant = (scene: StandbyScene, ID: bigint, TTL: number) =>
  scene.wait(scene.writer.call(LeaseService.leaseGrant, { ID, TTL }, 'write'));
const leasesOf = async (scene: StandbyScene, client: Client): Promise<bigint[]> =>
  (await scene.wait(client.call(LeaseService.leaseLeases, {}, 'read'))).leases.map(({ ID }) => ID).sort();

/** A source whose snapshots fail after three blocks. */
const interruptedLoad = (real: ChangeSource): ChangeSource => ({
  status: (signal) => real.status(signal),
  follow: (after, signal) => real.follow(after, signal),
  close: () => real.close(),
  async *base(signal) {
    let blocks = 0;
    for await (const block of real.base(signal)) {
      if (++blocks > 3) throw errors.timeout();
      yield block;
    }
  },
});

it.each(SEEDS)('equals its source at every revision, with faults on both (seed %i)', async (seed) => {
  Object.assign(limits, { snapshotBlockRecords: 3, snapshotChunkBytes: 200 });
  const scene = await started(seed, { partitions: seed % 2 === 0 ? 1 : 0, snapshotCount: 20, catchUpEntries: 2 });
  const { source, writer, reader } = scene;
  let state = (seed * 7_919) % 2_147_483_647;
  const draw = (below: number): number => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
  const revisions: number[] = [];
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const [key, id, kind] = [`k${draw(12)}/x`, BigInt(1 + draw(4)), draw(8)];
      const attempt = async (): Promise<unknown> => {
        if (kind === 0) return scene.wait(writer.call(KVService.deleteRange, { key: Buffer.from(key) }, 'once'));
        if (kind === 1) return scene.wait(writer.call(LeaseService.leaseRevoke, { ID: id }, 'write'));
        if (kind === 2) return grant(scene, id, 3_000);
        return revisions.push(await scene.put(key, kind === 3 ? id : 0n));
      };
      // The lease may be missing or exist already, and the source may have no leader.
      await attempt().catch((error: unknown) => expect(error).toHaveProperty('code'));
    }
  };
  const split = () => editRouting(scene, source.node('n1'), { slots: { from: 1, to: 2 } });
  await write(25);
  if (seed % 4 < 2) await split();
  await source.world.advance(3_000);
  await write(10);
  const oldest = await scene.put('oldest');
  await scene.wait(writer.kv.compact(oldest));
  await source.world.advance(seed % 3 === 0 ? 0 : 3_000);
  await scene.startAll();
  if (seed % 4 >= 2) await split();
  for (let round = 0; round < 8; round++) {
    const [ours, theirs] = [STANDBYS[draw(3)] as string, source.names[draw(3)] as string];
    const down = round % 4 === 3 ? STANDBYS : [ours];
    const isCut = draw(2) === 0;
    if (isCut) for (const other of STANDBYS.filter((name) => name !== ours)) source.network.cut(ours, other);
    else scene.crash(...down);
    source.crash(theirs);
    await write(6);
    await source.world.advance(draw(4_000));
    if (isCut) source.network.healAll();
    else for (const name of down) await scene.start(name);
    await scene.wait(source.start(theirs));
    await write(3);
    await source.world.advance(draw(3_000));
  }
  await source.world.advance(10_000);
  expect([...scene.failures, ...source.failures]).toEqual([]);
  const last = await scene.put('last');
  // Revisions have gaps after a split, so deletions are found beside the puts.
  const compared = new Set([oldest, ...revisions.flatMap((r) => [r - 1, r, r + 1]), last]);
  // The promotion stops the source, so that is read first.
  const history = new Map<number, unknown>();
  for (const revision of [...compared].filter((r) => r >= oldest && r <= last))
    history.set(revision, await scene.keysAt(writer, revision));
  const leases = await leasesOf(scene, writer);
  expect((await scene.promote()).revision).toBeGreaterThanOrEqual(last);
  for (const [revision, keys] of history) expect(await scene.keysAt(reader, revision)).toEqual(keys);
  await expect(scene.keysAt(reader, oldest - 1)).rejects.toSatisfy(errors.compacted.is);
  expect(await leasesOf(scene, reader)).toEqual(leases);

  const own = await scene.put('own', 0n, reader);
  expect(own).toBeGreaterThan(last);
  if (seed % 2 === 1) await editRouting(scene, scene.nodes.get('s1'), { slots: { from: 1, to: 2 } });
  await scene.wait(reader.call(KVService.compact, { revision: own, physical: true }, 'write'));
  await source.world.advance(5_000);
  expect((await scene.keysAt(reader)).filter(({ key }) => key !== 'own')).toEqual(history.get(last));
  expect([...scene.failures, ...source.failures]).toEqual([]);
});

it.each([0, 1])('copies users, limits and rules, and refuses its own changes (--partitions %i)', async (partitions) => {
  const scene = await started(1, { partitions, autoCompaction: { mode: 'periodic', retentionMs: 1_000 } });
  const { source, writer, reader } = scene;
  await editRouting(scene, source.node('n1'), { add: parseRule('old/ +1') });
  await grant(scene, 7n, 600);
  const first = await scene.put('a', 7n);
  await scene.startAll();
  await scene.reaches(await scene.put('a', 7n));
  const refused = [
    () => scene.put('b', 0n, reader),
    () => scene.wait(reader.users.add('eve', 'secret')),
    () => scene.wait(reader.kv.compact(first)),
    () => scene.wait(reader.call(PartitionsService.split, { from: 1 }, 'write')),
    () => editRouting(scene, scene.nodes.get('s1'), { settle: true }),
  ];
  for (const request of partitions === 1 ? refused.slice(0, -1) : refused)
    await expect(request()).rejects.toSatisfy(errors.standbyReadOnly.is);

  await editRouting(scene, source.node('n1'), { add: parseRule('new/ +2') });
  await editRouting(scene, source.node('n1'), { remove: Buffer.from('old/') });
  await scene.wait(writer.call(LimitsService.set, { limit: { name: 'l', rate: 1_000 } }, 'write'));
  await scene.wait(writer.users.add('root', 'secret'));
  await scene.wait(writer.users.grantRole('root', 'root'));
  await source.world.advance(5_000);
  expect(await scene.keysAt(reader, first)).toHaveLength(1);
  await scene.wait(writer.users.enable());
  const credentials = { username: 'root', password: 'secret' };
  scene.sourceOptions = { credentials };
  await source.world.advance(15_000);
  await expect(scene.keysAt(reader)).rejects.toSatisfy(errors.userEmpty.is);
  const root = scene.standbyClient({ credentials });
  expect(await scene.status(root)).toMatchObject({ state: 'following', problem: '' });
  await scene.promote({}, root);
  await scene.put('new/a/b/c', 7n, root);
  const { store } = servicesOf(scene.nodes.get('s2')).router.system;
  expect(store.routing.table.rules.map(formatRule)).toEqual(['new/ +2']);
  expect(store.limits.limits.map(({ name }) => name)).toEqual(['l']);
  expect(scene.failures).toEqual([]);
});

it.each([false, true])('hides an interrupted first load, and then continues it (compacted: %s)', async (compacts) => {
  Object.assign(limits, { snapshotBlockRecords: 2 });
  const scene = await started();
  const { source, writer, reader } = scene;
  for (let i = 0; i < 10; i++) await scene.put(`k${i}`);
  scene.wrap = interruptedLoad;
  await scene.startAll();
  await source.world.advance(3_000);
  expect(await scene.status()).toMatchObject({ state: 'loading', revision: 4 });
  await expect(scene.keysAt(scene.standbyClient({ callTimeoutMs: 500 }))).rejects.toThrow(/not loaded/);
  expect(isLoading(servicesOf(scene.nodes.get('s1')))).toBe(true);
  const backup = memberSource(servicesOf(scene.nodes.get('s1'))).base(new AbortController().signal);
  await expect(scene.wait(backup.next())).rejects.toSatisfy(errors.standbyLoading.is);
  await expect(scene.promote({ force: true })).rejects.toThrow(/first load is not complete/);
  await scene.wait(writer.call(KVService.deleteRange, { key: Buffer.from('k0') }, 'once'));
  const revision = await scene.put('k9');
  if (compacts) await scene.wait(writer.call(KVService.compact, { revision, physical: true }, 'write'));
  scene.wrap = (real) => real;
  await source.world.advance(10_000);
  if (compacts) expect((await scene.status()).problem).toMatch(/interrupted.*kvctl standby rejoin/);
  else expect(await scene.keysAt(reader)).toEqual(await scene.keysAt(writer));
});

it('is not promoted while the source is written, but while its leases expire', async () => {
  const scene = await started();
  const { source, writer, reader } = scene;
  await scene.startAll();
  await scene.reaches(await scene.put('a'));
  source.world.after(1_000, () => void writer.call(KVService.put, { key: Buffer.from('late') }, 'once'));
  await expect(scene.promote()).rejects.toThrow(/still being written \(key "late"/);
  await grant(scene, 1n, 3);
  await scene.reaches(await scene.put('lock', 1n));
  const { revision } = await scene.promote({ quietMs: 5_000 });
  expect((await scene.keysAt(reader)).map(({ key }) => key)).toEqual(['a', 'late']);
  expect(await scene.promote()).toMatchObject({ alreadyPromoted: true, revision });

  await expect(scene.put('not copied')).rejects.toSatisfy(errors.switchedOver.is);
  scene.crash(...STANDBYS);
  await scene.startAll();
  expect(await scene.put('own', 0n, reader)).toBe(revision + 1);
  expect(await scene.status()).toMatchObject({ state: 'promoted' });
});

it('reports a source that has compacted its changes, and can still be promoted by force', async () => {
  const scene = await started();
  const { source, writer, reader } = scene;
  await scene.startAll();
  const copied = await scene.put('a');
  await scene.reaches(copied);
  scene.crash(...STANDBYS);
  scene.hasFlag = false;
  await scene.startAll();
  await expect(scene.put('own', 0n, reader)).rejects.toSatisfy(errors.standbyReadOnly.is);
  expect((await scene.status()).problem).toMatch(/without --standby-of/);

  for (const key of ['b', 'c']) await scene.put(key);
  await scene.wait(writer.kv.compact(await scene.put('d')));
  scene.crash(...STANDBYS);
  scene.hasFlag = true;
  await scene.startAll();
  await source.world.advance(5_000);
  expect(await scene.status()).toMatchObject({ problem: expect.stringMatching(/compacted/), sourceRevision: 5 });
  await expect(scene.promote()).rejects.toThrow(/lacks revisions 3 to 5/);
  for (const name of source.names) source.crash(name);
  await expect(scene.promote()).rejects.toThrow(/cannot be checked.*--force/);
  const { warning } = await scene.promote({ force: true, bumpRevision: 1_000, markCompacted: true });
  expect(warning).toMatch(/after revision 2.*reached revision 5/);
  expect(await scene.put('own', 0n, reader)).toBe(copied + 1_001);
  await expect(scene.keysAt(reader, 5)).rejects.toSatisfy(errors.compacted.is);
});

it('refuses the flag on a cluster with its own data, which stays writable', async () => {
  const scene = await started();
  scene.hasFlag = false;
  await scene.startAll();
  await scene.put('own', 0n, scene.reader);
  await expect(scene.promote()).rejects.toThrow(/not a standby: give the standby's addresses/);
  scene.crash('s1');
  scene.hasFlag = true;
  await scene.start('s1');
  await scene.source.world.advance(10_000);
  expect(scene.failures).toEqual([expect.stringMatching(/^--standby-of: .*data of its own/)]);
  expect(await scene.put('own', 0n, scene.reader)).toBe(3);
});

it('serves a watch through its promotion, and renews leases only afterwards', async () => {
  const scene = await started();
  const { source, reader } = scene;
  await grant(scene, 7n, 20);
  const first = await scene.put('a', 7n);
  await scene.startAll();
  await scene.reaches(first);
  const seen: number[] = [];
  const watch = async (): Promise<void> => {
    for await (const { events } of reader.watch.prefix('', { startRevision: first + 1 }))
      seen.push(...events.map(({ kv }) => kv?.modRevision ?? 0));
  };
  void watch();
  const renew = () =>
    scene.wait(
      new Promise<number>((resolve, reject) => {
        const connection = new EndpointsConnection(source.connectionOptions('holder', { endpoints: ['s1:2379'] }));
        const listener = { onMessage: ({ TTL }: { TTL: number }) => resolve(TTL), onEnd: reject };
        connection.stream(LeaseService.leaseKeepAlive, listener).then((stream) => stream.send({ ID: 7n }), reject);
      }),
    );
  await expect(renew()).rejects.toThrow(/does not renew leases/);
  const copied = await scene.put('b');
  await scene.promote();
  const own = await scene.put('c', 0n, reader);
  await source.world.advance(18_000);
  expect(await renew()).toBe(20);
  expect(seen).toEqual([copied, own]);
});

it('revokes a lease that was ending at the source only after promotion', async () => {
  const scene = await started();
  const { source, reader } = scene;
  await grant(scene, 7n, 600);
  const revision = await scene.put('lock', 7n);
  scene.wrap = (real) => ({
    status: (signal) => real.status(signal),
    base: (signal) => real.base(signal),
    close: () => real.close(),
    async *follow(after, signal) {
      for await (const batch of real.follow(after, signal)) yield { ...batch, leases: [], endedLeases: [7n] };
    },
  });
  await scene.startAll();
  await scene.reaches(revision);
  await source.world.advance(5_000);
  const applied = (): number | undefined => servicesOf(scene.nodes.get('s1')).router.groups[0]?.store.appliedIndex;
  for (const name of source.names) source.crash(name);
  await source.world.advance(1_000);
  const before = applied();
  await source.world.advance(10_000);
  expect([applied(), (await scene.keysAt(reader)).length]).toEqual([before, 1]);
  await scene.promote({ force: true });
  await source.world.advance(500);
  expect([await scene.keysAt(reader), await leasesOf(scene, reader)]).toEqual([[], []]);
});

it.each([0, 1])("resolves the source's times to revisions (--partitions %i)", async (partitions) => {
  const scene = await started(1, { partitions });
  const { world } = scene.source;
  await scene.startAll();
  await scene.reaches(await scene.put('a'));
  await world.advance(3_000);
  // The last write of a burst is recorded too, although no other write follows it.
  await scene.reaches(await scene.put('b'));
  const revision = await scene.put('c');
  await world.advance(4_000);
  const timeMs = Math.floor(world.nowMs);
  await world.advance(2_000);
  await scene.reaches(await scene.put('d'));
  await scene.promote();
  expect(await scene.wait(scene.reader.time.revisionAt(timeMs))).toMatchObject({ revision });
});

it('does not resume after a source without an incarnation ID has gone back to an earlier revision', async () => {
  const scene = await started();
  let isBack = false;
  // Like etcd, which keeps its cluster ID when it is restored from an older snapshot.
  scene.wrap = (real) => ({
    status: async (signal) => ({ ...(await real.status(signal)), incarnation: 0n }),
    base: (signal) => real.base(signal),
    close: () => real.close(),
    async *follow(after, signal) {
      for await (const batch of real.follow(after, signal)) {
        if (isBack) throw errors.futureRevision();
        yield batch;
      }
    },
  });
  await scene.startAll();
  const revision = await scene.put('a');
  await scene.reaches(revision);
  isBack = true;
  await scene.source.world.advance(3_000);
  isBack = false;
  await scene.put('of another history');
  scene.crash(...STANDBYS);
  await scene.startAll();
  await scene.source.world.advance(5_000);
  expect(await scene.status()).toMatchObject({ revision, problem: expect.stringMatching(/restored/) });
  await expect(scene.promote()).rejects.toThrow(/restored/);
  const warning = expect.stringMatching(/No revisions were skipped.*fencing tokens/);
  expect(await scene.promote({ force: true })).toMatchObject({ revision, warning });
});

it("enforces the source's authentication before it holds any of its keys", async () => {
  Object.assign(limits, { snapshotBlockRecords: 2 });
  const scene = await started();
  const { writer } = scene;
  for (let i = 0; i < 10; i++) await scene.put(`k${i}`);
  await scene.wait(writer.users.add('root', 'secret'));
  await scene.wait(writer.users.grantRole('root', 'root'));
  await scene.wait(writer.users.enable());
  const credentials = { username: 'root', password: 'secret' };
  scene.sourceOptions = { credentials };
  scene.wrap = interruptedLoad;
  await scene.startAll();
  await scene.source.world.advance(3_000);
  const learner = { peerURLs: ['http://s4:2380'], isLearner: true };
  const added = scene.reader.call(ClusterService.memberAdd, learner, 'write');
  await expect(scene.wait(added)).rejects.toSatisfy(errors.userEmpty.is);
  expect(await scene.status(scene.standbyClient({ credentials }))).toMatchObject({ state: 'loading', revision: 4 });
});
