// Usage reports in simulated clusters.

import { afterEach, describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { StoredRequest, type StoredRequestInit, UsageService } from '../../../proto/gen/usage.js';
import { toName } from '../../../src/bytes.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { limits } from '../../../src/limits.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { ClusterUsage } from '../../../src/observability/usage/cluster-usage.js';
import { largestPrefixes } from '../../../src/observability/usage/summary.js';

const WAIT_MS = 120_000;
const defaults = { ...limits };
afterEach(() => void Object.assign(limits, defaults));

async function scene(size: number, config: Partial<NodeConfig>) {
  const cluster = new SimCluster(1, size, config);
  // The simulated listener reports only pipelined requests to observers.
  cluster.pipelining = true;
  await cluster.startAll();
  await cluster.world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  await cluster.world.advance(5_000);
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, WAIT_MS);
  const at = (name: string, username?: string): Client =>
    cluster.client(`${username ?? 'c'}-${name}`, {
      endpoints: [`${name}:2379`],
      callTimeoutMs: 60_000,
      ...(username !== undefined && { credentials: { username, password: 'pw' } }),
    });
  const services = (name: string) => (cluster.node(name) ?? expect.unreachable()).services;
  const stored = (client: Client, request: StoredRequestInit = {}) =>
    wait(client.call(UsageService.stored, request, 'read'));
  const traffic = (client: Client) => wait(client.call(UsageService.traffic, {}, 'read'));
  return { cluster, wait, at, services, stored, traffic };
}

/** Makes every batch of a scan take simulated time. */
function slowScans(): void {
  Object.assign(limits, {
    usageScanSliceMs: 0,
    usageScanPauseFactor: 1e9,
    usageScanPauseMsMax: 700,
    rangeBatchKeys: 2,
  });
}

describe('stored usage', () => {
  it('is exact and equal on all members, and adds up to the size of the partitions', async () => {
    const { cluster, wait, at, services, stored } = await scene(4, { partitions: 4, replicationFactor: 2 });
    expect(services('n1').router.groups.some(({ isHere }) => !isHere)).toBe(true);
    const client = at('n1');
    for (let i = 0; i < 30; i++) await wait(client.kv.put(`p${i % 10}/k${i % 20}`, 'x'.repeat(100)));
    const { revision } = await wait(client.kv.delete('p0/k0'));
    const sizeBytes = (): number =>
      services('n1').router.groups.reduce((sum, _, i) => {
        const replica = cluster.names.map((name) => services(name).router.groups[i]).find((group) => group?.isHere);
        return sum + (replica?.store.sizeBytes ?? 0);
      }, 0);
    await cluster.world.advance(1_000);
    for (const name of cluster.names) {
      const { root, missingPartitions } = await stored(at(name));
      expect([root?.size?.keys, root?.size?.totalBytes, missingPartitions]).toEqual([19, sizeBytes(), []]);
      expect(root?.children.find(({ prefix }) => toName(prefix) === 'p1/')).toMatchObject({
        size: { keys: 2, liveBytes: 105 + 106, historyBytes: 105 + 29 },
        errorBytes: 0,
      });
    }
    await wait(client.kv.compact((await wait(client.kv.put('p0/z', ''))).revision));
    await cluster.world.advance(10_000);
    const { root, header } = await stored(client, { refresh: true });
    expect(root?.size).toMatchObject({ keys: 20, historyBytes: 0, totalBytes: sizeBytes() });
    expect(header?.revision).toBeGreaterThan(revision);
    cluster.closeClients();
  });

  it('counts a key once after a split', async () => {
    const { cluster, wait, at, services, stored } = await scene(3, { partitions: 0, grows: true });
    const client = at('n1');
    for (let i = 0; i < 20; i++) await wait(client.kv.put(`p${i}/k`, ''));
    await wait(
      services('n1').router.system.callLeader(
        PeerMethod.routingChange,
        RoutingEdit.encode({ slots: { from: 1, to: 2 } }),
      ),
    );
    await cluster.world.advance(10_000);
    expect(services('n1').router.groups[1]?.store.keyCount).toBeGreaterThan(0);
    expect(await stored(client)).toMatchObject({ root: { size: { keys: 20 } }, missingPartitions: [] });
    cluster.closeClients();
  });

  it('waits for a slow scan at another member, and names the partitions that it cannot reach', async () => {
    const { cluster, wait, at, services, stored } = await scene(3, { partitions: 3, replicationFactor: 1 });
    const client = at('n1');
    for (let i = 0; i < 30; i++) await wait(client.kv.put(`p${i}/k`, ''));
    slowScans();
    const slow = await stored(client);
    expect([slow.root?.size?.keys, slow.missingPartitions, slow.ageMs > 10_000]).toEqual([30, [], true]);
    const lost = services('n3').router.groups.filter(({ isHere }) => isHere);
    const keys = lost.reduce((sum, { store }) => sum - store.keyCount, 30);
    cluster.crash('n3');
    const partial = await stored(client, { refresh: true });
    expect([partial.root?.size?.keys, partial.missingPartitions]).toEqual([keys, lost.map(({ id }) => id)]);
    expect(keys).toBeLessThan(30);
    cluster.closeClients();
  });

  it('shares a scan, serves deeper prefixes from it, and cancels one that nobody waits for', async () => {
    const { cluster, wait, at, services, stored } = await scene(1, { partitions: 1 });
    const client = at('n1');
    for (let i = 0; i < 20; i++) await wait(client.kv.put(`a/b/${i}`, ''));
    const { store } = services('n1').router.system;
    const views = { opened: 0, closed: 0 };
    const frozen = store.frozen.bind(store);
    store.frozen = async () => {
      const view = await frozen();
      const close = view.close.bind(view);
      views.opened++;
      return Object.assign(view, { close: () => close().then(() => void views.closed++) });
    };
    slowScans();
    const ask = () => client.call(UsageService.stored, {}, 'read');
    const [first, second] = await wait(Promise.all([ask(), ask()]));
    const deeper = await stored(client, { prefix: Buffer.from('a/b/') });
    expect([second.root, deeper.root?.children.length, views.opened]).toEqual([first.root, 20, 1]);
    expect(deeper.ageMs).toBeGreaterThan(7_000);

    expect(await stored(client, { refresh: true, waitMs: 2_000 })).toMatchObject({ pending: true, root: undefined });
    await cluster.world.advance(limits.usageScanAbandonMs + 1_000);
    expect(views).toEqual({ opened: 2, closed: 2 });

    await wait(client.kv.put('new', ''));
    await cluster.world.advance(limits.usageCacheFactor * deeper.ageMs);
    const usage = new ClusterUsage(services('n1'));
    expect(await wait(largestPrefixes(usage, { count: 1, waitMs: 100 }))).toBeUndefined();
    await cluster.world.advance(30_000);
    expect(await wait(largestPrefixes(usage, { count: 1, waitMs: 100 }))).toMatchObject([
      { prefix: Buffer.from('a/b/'), keys: 20 },
    ]);
    expect((await stored(client)).root?.size?.keys).toBe(21);

    const many = Array.from({ length: 5 }, (_, i) =>
      usage.stored({ ...StoredRequest.empty(), prefix: Buffer.of(i), refresh: true }, undefined),
    );
    await expect(wait(Promise.all(many))).rejects.toThrow('too many requests');
    await expect(stored(client, { depth: 7 })).rejects.toThrow('the depth is 7, but may be at most 6');
    cluster.closeClients();
  });
});

it('traffic covers all members and their watches, and names a member that is down', async () => {
  const { cluster, wait, at, traffic } = await scene(3, { partitions: 2 });
  const [writer, reader, follower] = [at('n1'), at('n2'), at('n3')];
  // A client pipelines its requests once it knows that the server can.
  for (const client of [writer, reader]) await wait(client.cluster.members());
  await cluster.world.advance(1_000);
  const watcher = follower.watch.prefix('big/');
  await wait(watcher.ready);
  for (let i = 0; i < 20; i++) await wait(writer.kv.put(`big/${i}`, 'x'.repeat(1_000)));
  for (let i = 0; i < 3; i++) await wait(reader.kv.prefix('big/'));
  const { callers, prefixes } = await traffic(writer);
  // All simulated clients have the same address, so three members report parts of one caller.
  expect(callers).toMatchObject([{ counts: { reads: 3, writes: 20, watches: 1 } }]);
  // Three ranges and the watch each received all values.
  expect(Math.floor((callers[0]?.counts?.sentBytes ?? 0) / 20_000)).toBe(4);
  expect(prefixes).toMatchObject([{ key: Buffer.from('big/'), counts: { reads: 3, writes: 20, watches: 1 } }]);
  follower.close();
  cluster.crash('n2');
  await cluster.world.advance(10_000);
  expect(await traffic(writer)).toMatchObject({ missingMembers: ['n2'], total: { reads: 0, writes: 20, watches: 0 } });
  cluster.closeClients();
});

it('traffic ranks a count of many keys above a small write, although its response is smaller', async () => {
  const { cluster, wait, at, traffic } = await scene(1, { partitions: 2 });
  const client = at('n1');
  await wait(client.cluster.members());
  for (let i = 0; i < 100; i++) await wait(client.kv.put(`p${i}/k`, ''));
  await wait(
    client.call(KVService.range, { key: Buffer.from('p'), rangeEnd: Buffer.from('q'), countOnly: true }, 'read'),
  );
  const [heaviest] = (await traffic(client)).hotKeys;
  expect(heaviest).toMatchObject({ key: Buffer.from('p'), isPrefix: true, counts: { reads: 1 } });
  expect(heaviest?.counts?.load).toBeGreaterThan(100 * limits.trafficScannedKeyLoadBytes);
  cluster.closeClients();
});

it('a user sees only readable keys and their own requests, also in partitions of other members', async () => {
  const { cluster, wait, at, stored, traffic } = await scene(2, { partitions: 4, replicationFactor: 1 });
  const { users, roles } = at('n1');
  for (const name of ['root', 'anna', 'bob']) {
    await wait(users.add(name, 'pw'));
    if (name !== 'root') {
      await wait(roles.add(name));
      await wait(roles.grant(name, 'readwrite', { prefix: `teams/${name}/` }));
      await wait(roles.grant(name, 'readwrite', { prefix: 'shared' }));
    }
    await wait(users.grantRole(name, name));
  }
  await wait(roles.grant('anna', 'write', { prefix: 'inbox/' }));
  await wait(users.enable());
  const [root, anna, bob] = [at('n1', 'root'), at('n1', 'anna'), at('n2', 'bob')];
  for (const client of [anna, bob]) await wait(client.cluster.members());
  await cluster.world.advance(1_000);
  for (const key of ['teams/anna/1', 'inbox/1', 'shared1', 'shared2', 'shared3']) await wait(anna.kv.put(key, 'a'));
  const seen = async () => {
    const trees = [];
    for (const prefix of ['', 'teams/', 'teams/bob/', 'inbox/'])
      trees.push((await stored(anna, { prefix: Buffer.from(prefix), depth: 3, refresh: true })).root);
    const { total, callers, prefixes, hotKeys } = await traffic(anna);
    return { trees, total, callers, prefixes, hotKeys };
  };
  const before = await seen();
  expect(before.trees.map((tree) => tree?.size?.keys)).toEqual([4, 1, 0, 0]);
  expect(before.prefixes.map(({ key }) => toName(key)).sort()).toEqual(['shared', 'teams/']);
  for (let i = 0; i < 10; i++) await wait(bob.kv.put(`teams/bob/${i % 3}`, 'b'.repeat(500)));
  await wait(bob.kv.get('shared1'));
  await wait(bob.watch.prefix('shared').ready);
  expect((await stored(root)).root?.size?.keys).toBe(8);
  expect((await stored(anna)).root?.size?.keys).toBe(4);
  expect(await seen()).toEqual(before);
  expect((await traffic(root)).callers[0]).toMatchObject({ name: 'bob', counts: { writes: 10, watches: 1 } });

  slowScans();
  const running = anna.call(UsageService.stored, { refresh: true }, 'read').then(
    (response) => response.root?.size?.keys,
    (error: Error) => error.message,
  );
  await cluster.world.advance(500);
  await wait(root.users.revokeRole('anna', 'anna'));
  // The client may retry with the new permissions.
  expect([0, expect.stringContaining('changed')]).toContainEqual(await wait(running));
  expect((await traffic(anna)).prefixes).toEqual([]);
  cluster.closeClients();
});
