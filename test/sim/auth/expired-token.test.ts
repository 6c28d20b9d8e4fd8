// A keep-alive stream ends when its token expires, so the library must log in again before it loses a lease.

import { expect, it } from 'vitest';
import { enableAuthentication, JWT_CONFIG } from '../../../jepsen-lite/sim/authentication.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

const TOKEN_TTL_SECONDS = 3;

it.each([
  ['simple token', {}],
  ['JWT', JWT_CONFIG.authToken],
])('sessions outlast the expiry of a %s', async (_, authToken) => {
  const cluster = new SimCluster(1, 1, { authToken: { ...authToken, ttlSeconds: TOKEN_TTL_SECONDS } });
  const { world } = cluster;
  await cluster.startAll();
  await enableAuthentication(cluster);
  // Each has a client of its own, whose token nothing else keeps in use. The longer one renews after the token's expiry.
  const sessions = [2, 15].map((ttlSeconds) => cluster.client(`c${ttlSeconds}`).lease.session(ttlSeconds));
  const signals = (await world.wait(Promise.all(sessions), 5_000)).map(({ signal }) => signal);
  await world.advance(40_000);
  expect(signals.map(({ reason }) => reason)).toEqual(signals.map(() => undefined));
  expect(await world.wait(cluster.client('reader').lease.list(), 5_000)).toHaveLength(signals.length);
  cluster.closeClients();
});
