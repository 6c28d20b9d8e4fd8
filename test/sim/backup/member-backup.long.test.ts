import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { MemberBackup } from '../../../src/backup/continuous/member-backup.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import { openBackup } from '../../../src/backup/repository/restore-point.js';
import { verifyHistory } from '../../../src/backup/repository/verify.js';
import { encodePieces, encodeSource, encodeStep } from '../../../src/mvcc/format/standby-commands.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { sleep } from '../../../src/runtime/sleep.js';

const WAIT_MS = 120_000;

async function restoredKeys(repository: Repository): Promise<string[]> {
  const keys: string[] = [];
  for await (const { events } of (await openBackup(repository, {}, new AbortController().signal)).source.blocks()) {
    keys.push(...events.map(({ kv }) => String(kv?.key)));
  }
  return keys;
}

it('one follower writes the backup, and another member takes over if it crashes or stops writing', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 2 });
  const { world } = cluster;
  await cluster.startAll();
  await world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  const repository = new Repository(new MemoryStore(), { random: world.randomOf('backup') });
  const all = cluster.names.map((name) => ({ name, services: (cluster.node(name) ?? expect.unreachable()).services }));
  const isUp = (id: bigint): boolean =>
    all.some(({ name, services }) => services.memberId === id && cluster.runs(name));
  const members = all.map((m) => ({ ...m, backup: new MemberBackup(m.services, { repository }, isUp).start() }));
  const active = () => members.filter(({ name, backup }) => cluster.runs(name) && backup.stats.isActive);
  const client = cluster.client('writer', { retryWrites: true, callTimeoutMs: 20_000 });
  const keys: string[] = [];
  const putAndCopy = async (key: string, withinMs: number) => {
    keys.push(key);
    const { header } = await world.wait(client.call(KVService.put, { key: Buffer.from(key) }, 'once'), WAIT_MS);
    const isCopied = (): boolean => active().some(({ backup }) => backup.stats.revision >= (header?.revision ?? 0));
    await world.until(`${key} is copied`, withinMs, isCopied);
    expect(active()).toHaveLength(1);
    return active()[0] ?? expect.unreachable();
  };

  await putAndCopy('first', 2_000);
  await world.advance(40_000);
  const first = await putAndCopy('second', 1_000);
  expect(first.services.router.system.leadership.isLeader).toBe(false);
  cluster.crash(first.name);
  const second = await putAndCopy('after a crash', 10_000);
  second.backup.close();
  await putAndCopy('by the backstop', 65_000);
  expect(await restoredKeys(repository)).toEqual(keys);
});

it('has no gap if several members begin the first backup together', async () => {
  const cluster = new SimCluster(1, 3, {});
  const { world } = cluster;
  await cluster.startAll();
  const store = new MemoryStore();
  store.before = (operation) => sleep(world, operation === 'put' ? 3_000 : 0);
  const repository = new Repository(store, { random: world.randomOf('backup') });
  // A member that sees no peer takes itself for the writer. The one that remains it does not have the oldest snapshot.
  const connectedMs = world.nowMs + 6_000;
  const members = cluster.names.map((name) => (cluster.node(name) ?? expect.unreachable()).services);
  for (const [i, services] of members.sort((a, b) => (a.memberId > b.memberId ? -1 : 1)).entries())
    world.after(600 * i, () => new MemberBackup(services, { repository }, () => world.nowMs > connectedMs).start());
  const client = cluster.client('writer');
  const keys = Array.from({ length: 40 }, (_, i) => `key ${i}`);
  for (const key of keys) {
    await world.wait(client.kv.put(key, ''), WAIT_MS);
    await world.advance(200);
  }
  store.before = () => {};
  await world.advance(5_000);
  const { signal } = new AbortController();
  const [catalog = expect.unreachable()] = await repository.catalogs(signal);
  expect(catalog.ranges).toHaveLength(3);
  expect([...catalog.gaps, ...(await verifyHistory(repository, catalog, () => {}, signal))]).toEqual([]);
  expect(await restoredKeys(repository)).toEqual(keys);
});

it('keeps a complete backup on every member if their targets are separate', async () => {
  const cluster = new SimCluster(1, 3, {});
  const { world } = cluster;
  await cluster.startAll();
  const repositories = cluster.names.map((name) => {
    const repository = new Repository(new MemoryStore(), { random: world.randomOf(`backup ${name}`) });
    new MemberBackup((cluster.node(name) ?? expect.unreachable()).services, { repository }, () => true).start();
    return repository;
  });
  const client = cluster.client('writer');
  await world.wait(client.kv.put('early', ''), WAIT_MS);
  await world.advance(35_000);
  await world.wait(client.kv.put('late', ''), WAIT_MS);
  await world.advance(1_000);
  for (const repository of repositories) expect(await restoredKeys(repository)).toEqual(['early', 'late']);
});

it('backs up a standby only after its first load, and continues after the promotion', async () => {
  const cluster = new SimCluster(1, 1, {});
  const { world } = cluster;
  await cluster.startAll();
  const { services } = cluster.node('n1') ?? expect.unreachable();
  const apply = async (kind: CommandKind, payload: Uint8Array): Promise<void> => {
    expect((await world.wait(services.router.system.propose(kind, payload), WAIT_MS)).error).toBeUndefined();
    await world.advance(5_000);
  };
  const step = (): number => services.router.system.store.standby.step;
  const copy = async (after: number, revision: number, key: string): Promise<void> => {
    const kv = { key: Buffer.from(key), createRevision: revision, modRevision: revision, version: 1 };
    for (const piece of encodePieces(step(), { after, revision, events: [{ kv }] }, 1_000))
      await apply(CommandKind.standbyChanges, piece);
  };
  const store = new MemoryStore();
  const repository = new Repository(store, { random: world.randomOf('backup') });
  await apply(CommandKind.standbyBegin, encodeSource(1n));
  new MemberBackup(services, { repository }, () => true).start();
  await copy(1, 9, 'loaded');
  expect([...store.objects.keys()]).toEqual([]);
  await apply(CommandKind.standbyLoaded, encodeStep(step(), 0));
  await copy(9, 10, 'followed');
  await apply(CommandKind.standbyPromote, encodeStep(step(), 0));
  await world.wait(cluster.client('writer').kv.put('own', ''), WAIT_MS);
  await world.advance(2_000);
  expect(await restoredKeys(repository)).toEqual(['loaded', 'followed', 'own']);
});
