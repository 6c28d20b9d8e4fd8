// Follows real etcd clusters as a change source.

import { readdirSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import { AuthService } from '../../proto/gen/auth.js';
import type { ChangeBatch } from '../../proto/gen/changes.js';
import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import type { SnapshotBlock } from '../../proto/gen/snapshot.js';
import type { ChangeSource } from '../../src/backup/changes/source.js';
import { historyOf } from '../../src/backup/etcd/fixture.js';
import { EndpointsConnection } from '../../src/client/connection/connection.js';
import { detectServer, etcdSource } from '../../src/remote-cluster/etcd-source.js';
import { sourceControl } from '../../src/remote-cluster/source-control.js';
import { realVerifyBcrypt } from '../../src/runtime/real.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';

const { signal } = new AbortController();
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function start(size = 1) {
  const cluster = await Cluster.start({ kind: 'etcd', size, flags: ['--bcrypt-cost=4'] });
  const options = { endpoints: cluster.endpoints, credentials: { username: 'root', password: 'secret' } };
  const connection = new EndpointsConnection(options);
  const source = etcdSource(options, cluster.folder);
  cleanups.push(
    () => cluster.close(),
    () => connection.close(),
    () => source.close(),
  );
  const call: <Res>(
    ...args: [Parameters<typeof connection.unary<unknown, never, Res, never>>[0], object]
  ) => Promise<Res> = (method, request) => connection.unary(method, request as never, 'read');
  const put = (key: string, lease = 0n, bytes = 1) =>
    call(KVService.put, { key: Buffer.from(key), value: Buffer.alloc(bytes), lease });
  return { cluster, options, source, call, put };
}

/** Collects batches in the background, and checks that they have no gaps. */
function follow(source: ChangeSource, from: number) {
  const batches: ChangeBatch[] = [];
  let failure: unknown;
  (async () => {
    for await (const batch of source.follow(from, signal)) {
      expect(batch.after).toBe(batches.at(-1)?.revision ?? from);
      batches.push(batch);
    }
  })().catch((error) => {
    failure = error;
  });
  const find = (what: string, matches: (batch: ChangeBatch) => boolean): Promise<ChangeBatch> =>
    until(what, () => (failure === undefined ? batches.find(matches) : Promise.reject(failure)), 30_000);
  return { batches, find, history: () => historyOf(batches.map((batch) => ({ ...batch, head: undefined }))) };
}

it('tells etcd from Hexkeep', async () => {
  const hexkeep = await Cluster.start({ kind: 'hexkeep', size: 1 });
  cleanups.push(() => hexkeep.close());
  expect(await detectServer({ endpoints: hexkeep.endpoints })).toBe('hexkeep');
  expect(await detectServer((await start()).options)).toBe('etcd');
});

it('yields a base, then keys, leases and compactions', async () => {
  const { cluster, source, call, put } = await start();
  await put('base');
  await call(LeaseService.leaseGrant, { ID: 1n, TTL: 100 });
  const blocks: SnapshotBlock[] = [];
  for await (const block of source.base(signal)) blocks.push(block);
  expect(historyOf(blocks)).toEqual(['put base@2']);
  expect(blocks[0]?.head?.clusterId).toBe((await source.status(signal)).clusterId);
  expect(readdirSync(cluster.folder)).toEqual(['n1']);

  // Catching up on these needs several fragments, one of which ends inside a revision.
  for (let i = 0; i < 3; i++) {
    const puts = [0, 1, 2].map((j) => ({ requestPut: { key: Buffer.from(`${j}`), value: Buffer.alloc(400_000) } }));
    await call(KVService.txn, { success: puts });
  }
  const { batches, find, history } = follow(source, 2);
  const first = await find('all leases', (batch) => batch.hasAllLeases);
  expect(first).toMatchObject({ revision: 5, sourceRevision: 5, leases: [{ ID: 1n, ttl: 100 }], users: { users: [] } });
  expect(batches.flatMap(({ events }) => events.map(({ sub }) => sub))).toEqual([0, 1, 2, 0, 1, 2, 0, 1, 2]);

  await call(LeaseService.leaseGrant, { ID: 2n, TTL: 200 });
  await put('leased', 2n);
  await find('the put', (batch) => batch.revision === 6);
  expect(batches.flatMap(({ leases }) => leases)).toContainEqual(expect.objectContaining({ ID: 2n, ttl: 200 }));
  await call(LeaseService.leaseRevoke, { ID: 2n });
  expect(await find('the revocation', (batch) => batch.endedLeases.includes(2n))).toMatchObject({ revision: 7 });
  expect(history().slice(9)).toEqual(['put leased@6', 'del leased@7']);
  await call(KVService.compact, { revision: 4 });
  await find('the compaction', (batch) => batch.compactRevision === 4);
});

it('rejects a compacted or future revision, and another cluster', async () => {
  const { cluster, options, source, call, put } = await start();
  await put('a');
  await call(KVService.deleteRange, { key: Buffer.from('a') });
  await put('b');
  // This removes the deletion, although etcd still accepts a watch from its revision.
  await call(KVService.compact, { revision: 3, physical: true });
  await expect(source.follow(2, signal).next()).rejects.toThrow('compacted');
  await expect(source.follow(9, signal).next()).rejects.toThrow('future revision');
  const other = etcdSource(options, cluster.folder, { clusterId: 1n });
  cleanups.push(() => other.close());
  await expect(other.follow(3, signal).next()).rejects.toThrow('another cluster');
});

it('follows users with their passwords, and continues when authentication is enabled', async () => {
  const { source, call, put } = await start();
  const { find } = follow(source, 1);
  await find('the first poll', (batch) => batch.hasAllLeases);
  await call(AuthService.userAdd, { name: 'root', password: 'secret' });
  await call(AuthService.userAdd, { name: 'app', password: 'old' });
  await call(AuthService.userGrantRole, { user: 'root', role: 'root' });
  await find('the users', (batch) => batch.users?.users.length === 2);
  await call(AuthService.authEnable, {});
  await find('authentication', (batch) => batch.users?.enabled === true);
  await put('a');
  await find('the put', (batch) => batch.revision === 2);

  await call(AuthService.userChangePassword, { name: 'app', password: 'new' });
  const { users } = await follow(source, 2).find('a refresh', (batch) => batch.hasAllLeases);
  expect(await realVerifyBcrypt('new', users?.users[0]?.password ?? '')).toBe(true);
});

it('tells a rejoin whether etcd has a login', async () => {
  const { options, source, call } = await start();
  const control = sourceControl(options, (await source.status(signal)).clusterId);
  cleanups.push(() => control.close());
  expect(await control.hasLogin?.(signal)).toBe(false);
  await call(AuthService.userAdd, { name: 'root', password: 'secret' });
  await call(AuthService.userGrantRole, { user: 'root', role: 'root' });
  await call(AuthService.authEnable, {});
  expect(await control.hasLogin?.(signal)).toBe(true);
});

it('continues without gaps or repeats while each member is killed in turn', async () => {
  const { cluster, source, put } = await start(3);
  const { find, history } = follow(source, 1);
  for (const member of cluster.members) {
    await member.kill();
    await cluster.leader();
    for (let i = 0; i < 20; i++) await put(`k${i}`);
    const { revision } = await source.status(signal);
    await find('the puts', (batch) => batch.revision >= revision);
    await cluster.startAll();
  }
  expect(history().length).toBeGreaterThanOrEqual(60);
  expect(history().map((change) => Number(change.split('@')[1]))).toEqual(history().map((_, i) => i + 2));
});
