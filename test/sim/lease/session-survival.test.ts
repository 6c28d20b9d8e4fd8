// The sessions that the guides recommend survive the loss of any one member, and end in time without renewals.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { inScene } from '../client/recipe-scene.js';

const WAIT_MS = 30_000;
/** Longer than the default TTL, so that only a renewal can keep a session alive. */
const OUTAGE_MS = 11_000;
/** Sessions that start this far apart cover the interval between two renewals. */
const STAGGER_MS = 550;
/** For the leader to notice that a lease has expired, and to delete its keys. */
const EXPIRY_MS = 300;

const LOSSES: Record<string, (cluster: SimCluster, name: string) => Promise<unknown>> = {
  restart: async (cluster, name) => {
    await cluster.world.wait(cluster.node(name)?.stop() ?? Promise.resolve(), WAIT_MS);
    cluster.crash(name, false);
  },
  crash: async (cluster, name) => cluster.crash(name, false),
  'power failure': async (cluster, name) => cluster.crash(name, true),
};

it.each(Object.entries(LOSSES))('default and guarded sessions survive the %s of each member', async (_, lose) => {
  const cluster = new SimCluster(1, 3);
  const { world } = cluster;
  await cluster.startAll();
  const sessions = [];
  for (let i = 0; i < 6; i++) {
    const { lease } = cluster.client(`c${i}`);
    sessions.push(await world.wait(lease.session(), WAIT_MS));
    sessions.push(await world.wait(lease.session(2, { graceMs: 500, guarded: true }), WAIT_MS));
    sessions.push(await world.wait(lease.session(10, { graceMs: 250, guarded: true }), WAIT_MS));
    await world.advance(STAGGER_MS);
  }
  const first = cluster.leader as string;
  for (const name of [first, ...cluster.names.filter((other) => other !== first)]) {
    await lose(cluster, name);
    await world.advance(OUTAGE_MS);
    await cluster.startAll();
  }
  expect(sessions.map(({ signal }) => signal.reason?.message)).toEqual(sessions.map(() => undefined));
  expect(await world.wait(cluster.client('observer').lease.list(), WAIT_MS)).toHaveLength(sessions.length);
  cluster.closeClients();
});

it.each([0.6, 2])('a session of %d s lasts while it is renewed, and its key goes within a TTL afterwards', (ttl) =>
  inScene(
    async ({ client, sleep }) => {
      const session = await client.lease.session(ttl);
      await client.kv.put('held', '', { lease: session.lease });
      await sleep(10 * ttl * 1_000);
      expect([session.alive, (await client.kv.get('held'))?.lease]).toEqual([true, session.lease]);
      session.abandon();
      await sleep(ttl * 1_000 + EXPIRY_MS);
      expect(await client.kv.get('held')).toBeUndefined();
    },
    3,
    8,
  ),
);

it('a session can be adopted with a fractional TTL', () =>
  inScene(async ({ client, process }) => {
    const first = await client.lease.session(1.9);
    const second = await (await process('other')).client.lease.session(1.9, { lease: first.lease });
    expect([second.lease, second.ttlSeconds]).toEqual([first.lease, 1.9]);
  }));

it.each([0, 700, 1_400, 2_100])('a session ends before its TTL if no member responds from %i ms on', (afterMs) =>
  inScene(async ({ cluster, client, sleep }) => {
    const session = await client.lease.session(5);
    const lock = await client.lock.acquire('lost', session);
    await sleep(afterMs);
    expect(lock.held).toBe(true);
    for (const name of cluster.names) cluster.network.cut('main', name);
    await sleep(5_000);
    expect(lock.signal.aborted).toBe(true);
    expect(session.signal.reason.message).toBe('the lease could not be renewed in time');
  }, 3),
);
