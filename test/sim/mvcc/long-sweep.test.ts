// Clients that a mass deletion does not concern, while its sweep is slow.

import { afterEach, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { CompactionRequest, KVService, LeaseService, PutRequest, RangeRequest } from '../../../proto/gen/rpc.js';
import { limits } from '../../../src/limits.js';
import type { WriteBehind } from '../../../src/mvcc/state/write-behind.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { WatchClient } from '../../support/fakes/watch-client.js';

const WAIT_MS = 120_000;
const KEYS = 20;
const JOBS = { key: Buffer.from('jobs/'), rangeEnd: Buffer.from('jobs0') };
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

async function scene() {
  Object.assign(limits, { massDeletionKeys: 5, massDeletionSliceKeys: 1 });
  const cluster = new SimCluster(1, 3, { partitions: 1, replicationFactor: 3 });
  await cluster.startAll();
  const { world } = cluster;
  await world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, WAIT_MS);
  const client = cluster.client('writer', { retryWrites: true, callTimeoutMs: 20_000 });
  const grant = async (TTL: number) => (await wait(client.call(LeaseService.leaseGrant, { TTL }, 'once'))).ID;
  const put = (key: string, lease = 0n) => client.call(KVService.put, { key: Buffer.from(key), lease }, 'once');
  const jobs = await grant(600);
  for (let i = 0; i < KEYS; i++) await wait(put(`jobs/${i}`, jobs));
  const members = ['n1', 'n2', 'n3'].map((name) => (cluster.node(name) ?? expect.unreachable()).services);
  const leader = members.find(({ router }) => router.system.leadership.isLeader) ?? expect.unreachable();
  const { store } = leader.router.system;
  // Each slice takes a second on the leader. The followers finish at once.
  const { writes } = store as unknown as { writes: WriteBehind };
  vi.spyOn(writes, 'pause').mockImplementation(() => new Promise((resolve) => world.after(1_000, resolve)));
  const follower = members.find((member) => member !== leader) ?? expect.unreachable();
  return { world, wait, client, grant, put, jobs, leader, follower, store };
}

it('acknowledges keep-alives, except those of leases that the held-up entries change', async () => {
  const { world, wait, client, grant, jobs, leader, follower, store } = await scene();
  const [kept, revoked] = [await grant(5), await grant(600)];
  await wait(client.call(LeaseService.leaseRevoke, { ID: jobs }, 'once'));
  // A grant of the same ID waits for the sweep, and holds up the entries behind it.
  await wait(follower.lessor.grant(jobs, 600));
  await wait(follower.lessor.revoke(revoked));
  const { id: granted } = await wait(follower.lessor.grant(0n, 600));
  expect([store.lease(revoked)?.id, store.lease(granted)]).toEqual([revoked, undefined]);
  const heldUp = Promise.allSettled([leader.lessor.keepAlive(revoked), leader.lessor.keepAlive(granted)]);
  let renewals = 0;
  for (; store.massDeletion !== undefined; renewals++) {
    expect(await wait(leader.lessor.keepAlive(kept))).toBe(5);
    await world.advance(2_000);
  }
  expect(renewals).toBeGreaterThan(5);
  expect((await wait(heldUp)).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  const after = Promise.all([kept, revoked, granted].map((id) => leader.lessor.keepAlive(id)));
  expect(await wait(after)).toEqual([5, 0, 600]);
});

it.each(['range', 'lease'])('keeps the watchers of other keys live through a compaction (%s)', async (kind) => {
  const { world, wait, client, jobs, leader, follower, store } = await scene();
  const watcher = new WatchClient(leader.watch);
  watcher.create('config/', { end: 'config0' });
  watcher.create('jobs');
  await world.advance(100);
  if (kind === 'lease') await wait(client.call(LeaseService.leaseRevoke, { ID: jobs }, 'once'));
  else await wait(client.call(KVService.deleteRange, JOBS, 'once'));
  const group = follower.router.system;
  const put = (key: string) => wait(group.propose(CommandKind.put, PutRequest.encode({ key: Buffer.from(key) })));
  await put('config/a');
  const { revision } = await put('jobs');
  await wait(group.propose(CommandKind.compact, CompactionRequest.encode({ revision })));
  expect(store.massDeletion).toBeDefined();
  await world.until('the leader compacted', WAIT_MS, () => store.compactRevision === revision);
  await world.advance(100);
  const lines = watcher.take().filter((line) => !line.endsWith('created'));
  expect(lines.map((line) => line.replace(/@\d+/, ''))).toEqual(['0 +config/a=', '1 +jobs=']);
});

it.each(['range', 'lease'])('lets only the watchers that need its events wait for the sweep (%s)', async (kind) => {
  const { world, wait, client, put, jobs, leader, store } = await scene();
  const watch = (key: string, startRevision: number): WatchClient => {
    const watcher = new WatchClient(leader.watch);
    watcher.create(`${key}/`, { end: `${key}0`, startRevision });
    return watcher;
  };
  const live = watch('jobs', 0);
  const before = store.revision + 1;
  for (const key of ['config/a', 'nodes/a']) await wait(put(key));
  if (kind === 'lease') await wait(client.call(LeaseService.leaseRevoke, { ID: jobs }, 'once'));
  else await wait(client.call(KVService.deleteRange, JOBS, 'once'));
  for (const key of ['config/b', 'jobs/new']) await wait(put(key));
  const watchers = [
    live,
    watch('config', before + 2),
    watch('jobs', before + 3),
    watch('nodes', before),
    watch('jobs', before - 1),
  ];
  const counts = (): number[] => watchers.map(({ received }) => received.flatMap(({ events }) => events).length);
  await world.advance(100);
  expect(store.massDeletion).toBeDefined();
  expect(counts()).toEqual([0, 1, 1, 1, 1]);
  await wait(store.massDeletion as Promise<void>);
  await world.advance(100);
  expect(counts()).toEqual([KEYS + 1, 1, 1, 1, KEYS + 2]);
});

it.each([2, 100])("scans for an old revision only among a revoked lease's keys (sorted from %i)", async (keys) => {
  Object.assign(limits, { leaseKeysUnsortedMax: keys });
  const { wait, client, put, jobs, store } = await scene();
  for (const key of ['config', 'nodes']) await wait(put(key));
  const { revision } = store;
  await wait(client.call(LeaseService.leaseRevoke, { ID: jobs }, 'once'));
  await wait(store.massDeletion as Promise<void>);
  const count = async (key: string, end: string): Promise<number> => {
    const request = { ...RangeRequest.empty(), key: Buffer.from(key), rangeEnd: Buffer.from(end), revision };
    return (await wait(store.range(request))).count;
  };
  expect([await count('a', 'jobs/0'), await count('jobs/90', 'z'), store.historyScans]).toEqual([1, 1, 0]);
  expect([await count('a', 'jobs/00'), await count('jobs/9', 'z'), store.historyScans]).toEqual([2, 2, 2]);
});
