// The sessions that the guides recommend survive the loss of any one member.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

const WAIT_MS = 30_000;
/** Longer than the default TTL, so that only a renewal can keep a session alive. */
const OUTAGE_MS = 11_000;
/** Sessions that start this far apart cover the interval between two renewals. */
const STAGGER_MS = 550;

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
