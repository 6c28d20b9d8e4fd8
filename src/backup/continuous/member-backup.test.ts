import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { MemoryStore } from '../repository/memory-store.js';
import { Repository } from '../repository/repository.js';
import { openBackup } from '../repository/restore-point.js';
import { MemberBackup } from './member-backup.js';

const WAIT_MS = 120_000;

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

  const restored: string[] = [];
  for await (const { events } of (await openBackup(repository, {}, new AbortController().signal)).source.blocks()) {
    restored.push(...events.map(({ kv }) => String(kv?.key)));
  }
  expect(restored).toEqual(keys);
});
