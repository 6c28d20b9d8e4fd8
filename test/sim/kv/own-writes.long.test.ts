// C8: a serializable read includes the writes that the same member has acknowledged, and waits for nothing else.

import { afterEach, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { RPCS } from '../../../proto/gen/rpcs.js';
import { op } from '../../../src/client/index.js';
import { acknowledgedWritesOf } from '../../../src/kv/acknowledged-writes.js';
import { Group } from '../../../src/multiraft/replica/group.js';
import { closedIn } from '../../../src/txn/read-snapshots.js';

const SERIALIZABLE = { serializable: true };
const WAIT_MS = 20_000;
/** Without a slash, these keys spread over all partitions. */
const KEYS = Array.from({ length: 8 }, (_, i) => `user.${i}`);

afterEach(() => void vi.restoreAllMocks());

async function start(size = 3, partitions = 4) {
  const cluster = new SimCluster(1, size, { partitions, replicationFactor: 3 });
  const { world } = cluster;
  await cluster.startAll();
  await world.until('replicas are placed', 60_000, () => cluster.isPlaced);
  await world.advance(1_000);
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, WAIT_MS);
  const at = (name: string) => {
    const client = cluster.client(`at-${name}`, { endpoints: [`${name}:2379`], routing: false });
    const list = async (): Promise<string[]> =>
      (await wait(client.kv.prefix('user.', SERIALIZABLE))).kvs.map(({ key }) => key.toString());
    const incomplete = (): number => acknowledgedWritesOf(cluster.node(name)!.services).incompleteReads;
    return { client, kv: client.kv, list, incomplete };
  };
  return { cluster, world, wait, at };
}

it.each([3, 5])('each of %i members reads its own puts, transactions, deletions and revocations', async (size) => {
  const { cluster, wait, at } = await start(size);
  for (const name of cluster.names) {
    const { client, kv, list, incomplete } = at(name);
    for (const [i, key] of KEYS.entries()) {
      await wait(kv.put(key, 'put'));
      expect(await list()).toEqual(KEYS.slice(0, i + 1));
    }
    for (const key of KEYS) {
      const puts = KEYS.map((one) => op.put(one, key));
      await wait(
        kv
          .txn()
          .do(...puts)
          .commit(),
      );
      expect(await wait(kv.getText(key, SERIALIZABLE))).toBe(key);
    }
    await wait(kv.delete('user.0'));
    const success = ['user.0', 'user.1', 'user.2'].map((key) => ({
      requestRange: { key: Buffer.from(key), ...SERIALIZABLE },
    }));
    const { responses } = await wait(client.call(RPCS['KV.txn'], { success }, 'read'));
    expect(responses.map(({ responseRange }) => responseRange?.count)).toEqual([0, 1, 1]);
    await wait(kv.deletePrefix('user.'));
    expect(await list()).toEqual([]);
    for (const keys of [KEYS, ...KEYS.map((key) => [key])]) {
      const { ID } = await wait(client.call(RPCS['Lease.leaseGrant'], { TTL: 60 }, 'write'));
      for (const key of keys) await wait(client.call(RPCS['KV.put'], { key: Buffer.from(key), lease: ID }, 'write'));
      expect(await list()).toEqual(keys);
      await wait(client.call(RPCS['Lease.leaseRevoke'], { ID }, 'write'));
      expect(await list()).toEqual([]);
    }
    expect(incomplete()).toBe(0);
  }
  cluster.closeClients();
});

it('a list includes the keys of locks and elections', async () => {
  const { cluster, wait, at } = await start();
  const { client, kv, list } = at('n1');
  const { ID: lease } = await wait(client.call(RPCS['Lease.leaseGrant'], { TTL: 60 }, 'write'));
  const name = Buffer.from('user.name');
  const { key } = await wait(client.call(RPCS['Lock.lock'], { name, lease }, 'write'));
  expect(await list()).toHaveLength(1);
  await wait(client.call(RPCS['Lock.unlock'], { key }, 'write'));
  expect(await list()).toEqual([]);
  const held = await wait(client.call(RPCS['Locks.acquire'], { name, lease }, 'write'));
  expect(await list()).toHaveLength(1);
  await wait(client.call(RPCS['Locks.release'], { key: held.key, token: held.token }, 'write'));
  expect(await list()).toEqual([]);
  const { leader } = await wait(client.call(RPCS['Election.campaign'], { name, lease }, 'write'));
  expect(await list()).toHaveLength(1);
  await wait(client.call(RPCS['Election.proclaim'], { leader, value: Buffer.from('new') }, 'write'));
  expect((await wait(kv.prefix('user.', SERIALIZABLE))).kvs[0]?.value.toString()).toBe('new');
  await wait(client.call(RPCS['Election.resign'], { leader }, 'write'));
  expect(await list()).toEqual([]);
  cluster.closeClients();
});

it.each([3, 5])('each of %i members reads its own writes while partitions split and merge', async (size) => {
  const splitting = await SplittingCluster.start(size);
  const { cluster } = splitting;
  const missed: string[] = [];
  let isMoving = true;
  const writeAndRead = async (name: string): Promise<void> => {
    const { kv } = cluster.client(`at-${name}`, { endpoints: [`${name}:2379`], routing: false });
    for (let n = 0; isMoving; n++) {
      const [key, value] = [`${name}.${n % 16}`, String(n)];
      await kv.put(key, value);
      const found =
        n % 3 === 0
          ? (await kv.prefix(`${name}.`, SERIALIZABLE)).kvs.find((one) => String(one.key) === key)?.value.toString()
          : await kv.getText(key, SERIALIZABLE);
      if (found !== value) missed.push(`${key}=${value}`);
    }
  };
  const writers = Promise.all(cluster.names.map(writeAndRead));
  await splitting.split(1, 2);
  await splitting.split(2, 3);
  await splitting.wait(splitting.begin({ slots: { from: 1, to: 3, all: true } }));
  await splitting.until('the keys have moved', () => splitting.services().router.routes.view.owners.length === 2);
  await cluster.world.advance(300);
  isMoving = false;
  await splitting.wait(writers);
  expect(missed).toEqual([]);
  cluster.closeClients();
});

it('a read that lacks nothing asks no leader, and one that does spares the partition of the write', async () => {
  const { cluster, world, wait, at } = await start();
  const { client, kv, list } = at('n1');
  const rounds = vi.spyOn(Group.prototype, 'readIndex');
  const roundsOf = async (read: () => Promise<unknown>): Promise<number> => {
    rounds.mockClear();
    await read();
    return rounds.mock.calls.length;
  };
  for (const key of KEYS) {
    await wait(kv.put(`other.${key}`, 'x'));
    await wait(at('n2').kv.put(key, 'elsewhere'));
    expect(await roundsOf(list)).toBe(0);
  }
  await wait(kv.put('user.0', 'x'));
  expect(await roundsOf(() => wait(kv.get('user.0', SERIALIZABLE)))).toBe(0);
  expect([await roundsOf(list), await roundsOf(list)]).toEqual([3, 0]);
  await wait(kv.put('user.0', 'y'));
  await world.advance(500);
  expect(await roundsOf(list)).toBe(0);
  // A revocation counts as a write to the lease's home too, so this lease lives in the partition of its key.
  const { router } = cluster.node('n1')!.services;
  const leased = Buffer.from('leased');
  let ID = 1n;
  while (router.forLease(ID) !== router.forKey(leased)) ID++;
  await wait(client.call(RPCS['Lease.leaseGrant'], { ID, TTL: 60 }, 'write'));
  await wait(client.call(RPCS['KV.put'], { key: leased, lease: ID }, 'write'));
  await wait(client.call(RPCS['Lease.leaseRevoke'], { ID }, 'write'));
  expect(await roundsOf(() => wait(Promise.all(KEYS.map((key) => kv.get(key, SERIALIZABLE)))))).toBe(0);
  cluster.closeClients();
});

it('a read waits for the election of a partition that lacks the revision', async () => {
  const { cluster, wait, at } = await start();
  const isLeading = (name: string): boolean =>
    cluster.node(name)!.services.router.inUse.some(({ leadership }) => leadership.isLeader);
  const leader = cluster.names.find(isLeading)!;
  const { kv, list, incomplete } = at(cluster.names.find((name) => name !== leader)!);
  await wait(kv.put('user.0', 'x'));
  for (const name of cluster.names) if (name !== leader) cluster.network.blackhole(leader, name);
  expect([await list(), incomplete()]).toEqual([['user.0'], 0]);
  cluster.closeClients();
});

it.each([
  [0, 2_300],
  [5_000, 50],
])('%i ms after losing its quorum, a member serves its last snapshot within %i ms', async (idleMs, firstMsMax) => {
  const { cluster, world, wait, at } = await start();
  const { kv, list, incomplete } = at('n1');
  await wait(kv.put('user.0', 'x'));
  await world.advance(500);
  const { revision } = await wait(kv.put('user.1', 'x'));
  expect(closedIn(cluster.node('n1')!.services.router.inUse)).toBeLessThan(revision);
  for (const name of ['n2', 'n3']) cluster.crash(name);
  await world.advance(idleMs);
  for (const msMax of [firstMsMax, 50]) {
    const startMs = world.nowMs;
    const { kvs, header } = await wait(kv.prefix('user.', SERIALIZABLE));
    expect(world.nowMs - startMs).toBeLessThan(msMax);
    expect([kvs.length, header!.revision < revision]).toEqual([1, true]);
  }
  expect([await wait(kv.getText('user.1', SERIALIZABLE)), incomplete()]).toEqual(['x', 2]);
  for (const name of ['n2', 'n3']) await wait(cluster.start(name));
  await world.advance(5_000);
  await wait(kv.put('user.2', 'x'));
  expect([await list(), incomplete()]).toEqual([KEYS.slice(0, 3), 2]);
  cluster.closeClients();
});

it.each([1, 3])('a member of %i includes what it acknowledged before its restart', async (size) => {
  const { cluster, world, wait, at } = await start(size);
  const { kv, list } = at('n1');
  for (const [i, key] of KEYS.slice(0, 3).entries()) {
    await wait(kv.put(key, 'x'));
    cluster.crash('n1');
    await wait(cluster.start('n1'));
    await world.until('it is ready', WAIT_MS, () => cluster.isReady('n1'));
    expect(await list()).toEqual(KEYS.slice(0, i + 1));
  }
  cluster.closeClients();
});
