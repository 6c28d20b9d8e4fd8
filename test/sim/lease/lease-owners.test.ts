// What the owner of a lease may do and other users may not: on streams that stay open, and after a restore.

import { expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { LeaseService } from '../../../proto/gen/rpc.js';
import { restore } from '../../../src/backup/restore.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { createApi } from '../../../src/server/api.js';
import { createMethods } from '../../../src/server/methods.js';
import { FakeCaller } from '../../support/fakes/call.js';

const CALL_MS = 20_000;
const LEASE = 7n;
const TTL = 600;
const DENIED = 'etcdserver: permission denied';

const rootOf = (cluster: SimCluster) => cluster.client('r', { credentials: { username: 'root', password: 'pw' } });

/** Anna and Bob may each use the keys below their own name. */
async function startWithUsers(): Promise<SimCluster> {
  const cluster = new SimCluster(1, 1, { partitions: 2 });
  await cluster.startAll();
  const { users, roles } = cluster.client('c');
  const setUp = async (): Promise<void> => {
    for (const name of ['root', 'anna', 'bob']) {
      await users.add(name, 'pw');
      if (name !== 'root') {
        await roles.add(name);
        await roles.grant(name, 'readwrite', { prefix: `${name}/` });
      }
      await users.grantRole(name, name);
    }
    await users.enable();
  };
  await cluster.world.wait(setUp(), CALL_MS);
  return cluster;
}

/** Sends single requests, which the client library would wrap in sessions and retries. */
async function logIn(cluster: SimCluster, caller: FakeCaller, name: string) {
  const { world } = cluster;
  const metadata = { token: await world.wait(servicesOf(cluster).auth.authenticate(name, 'pw'), CALL_MS) };
  const call = (path: string, request: object) => world.wait(caller.unary(path, request, metadata), CALL_MS);
  return {
    grant: () => call(LeaseService.leaseGrant.path, { ID: LEASE, TTL }),
    revoke: () => call(LeaseService.leaseRevoke.path, { ID: LEASE }),
    list: async () => (await call(LeaseService.leaseLeases.path, {})).leases,
    attach: (key: string) => call('/etcdserverpb.KV/Put', { key: Buffer.from(key), lease: LEASE }),
    /**
     * Opens a keep-alive stream. Returns a function that renews the lease on it and resolves to the TTL or the error
     * message.
     */
    openStream() {
      const stream = caller.stream(LeaseService.leaseKeepAlive.path, {}, metadata);
      return async (): Promise<unknown> => {
        stream.write({ ID: LEASE });
        await world.advance(1_000);
        return stream.status?.message ?? stream.sent.at(-1)?.TTL;
      };
    },
  };
}

const servicesOf = (cluster: SimCluster): NodeServices => cluster.node('n1')?.services as NodeServices;

async function usersOf(cluster: SimCluster) {
  const caller = new FakeCaller(createMethods(createApi(servicesOf(cluster))));
  const as = (name: string) => logIn(cluster, caller, name);
  return { root: await as('root'), anna: await as('anna'), bob: await as('bob') };
}

it("an open stream stops renewing another user's lease when the owner attaches a key", async () => {
  const { anna, bob } = await usersOf(await startWithUsers());
  await anna.grant();
  const renew = bob.openStream();
  expect(await renew()).toBe(TTL);
  await anna.attach('anna/lock');
  expect(await renew()).toBe(DENIED);
});

it.each(['unused', 'its own'])(
  'a stream that renewed an ID while it was %s cannot renew the next lease',
  async (was) => {
    const { anna, bob } = await usersOf(await startWithUsers());
    const renew = bob.openStream();
    if (was === 'its own') await bob.grant();
    expect(await renew()).toBe(was === 'its own' ? TTL : 0);
    if (was === 'its own') await bob.revoke();
    await anna.grant();
    await anna.attach('anna/lock');
    expect(await renew()).toBe(DENIED);
  },
);

it("a user renews another user's lease for as long as it may write all keys", async () => {
  const { root, bob } = await usersOf(await startWithUsers());
  await root.grant();
  const renew = bob.openStream();
  expect(await renew()).toBe(TTL);
  await root.attach('bob/shared');
  expect(await renew()).toBe(TTL);
});

it('a lease keeps its owner across a restore', async () => {
  const old = await startWithUsers();
  const before = await usersOf(old);
  await before.anna.grant();
  await before.root.attach('secret');
  const pieces: Uint8Array[] = [];
  const save = async (): Promise<void> => {
    for await (const piece of rootOf(old).maintenance.snapshot()) pieces.push(piece);
  };
  await old.world.wait(save(), CALL_MS);

  const cluster = new SimCluster(2, 1, { partitions: 3 });
  async function* file(): AsyncGenerator<Uint8Array> {
    yield* pieces;
  }
  const founding = { name: 'n1', clusterToken: 'sim', initialCluster: [{ name: 'n1', peerUrls: [peerUrlOf('n1')] }] };
  const options = { ...founding, dataDir: '/n1', partitions: 3, bumpRevision: 0, markCompacted: false };
  await cluster.world.wait(
    restore(new SnapshotReader('file', file()), options, cluster.machine('n1').runtime()),
    CALL_MS,
  );
  await cluster.startAll();
  // Wait until the leader has granted the member an authorization lease, without which it serves no users.
  await cluster.world.advance(5_000);

  const { anna, bob } = await usersOf(cluster);
  expect([await anna.list(), await bob.list()]).toEqual([[{ ID: LEASE }], []]);
  expect([await anna.openStream()(), await bob.openStream()()]).toEqual([TTL, DENIED]);
  await expect(anna.revoke()).rejects.toThrow(DENIED);
  // Writes must work after a permission change. The revision of the last revocation, which partitions check writes
  // against, restarts at zero after a restore.
  await cluster.world.wait(rootOf(cluster).users.changePassword('bob', 'new'), CALL_MS);
  await cluster.world.wait(rootOf(cluster).kv.put('after', 'restore'), CALL_MS);
});
