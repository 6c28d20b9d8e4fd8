// A keep-alive stream ends when its token expires, so the library must log in again before it loses a lease.

import { expect, it } from 'vitest';
import { enableAuthentication, JWT_CONFIG } from '../../../jepsen-lite/sim/authentication.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Exchange } from '../../../jepsen-lite/workloads/exchange.js';
import { RPCS } from '../../../proto/gen/rpcs.js';
import { errors } from '../../../src/errors.js';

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

it('an open watch stream outlasts its token, and a keep-alive stream does not', async () => {
  const cluster = new SimCluster(1, 1, { authToken: { ttlSeconds: TOKEN_TTL_SECONDS } });
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, 5_000);
  await cluster.startAll();
  await enableAuthentication(cluster);
  const connection = cluster.connection('app');
  const { ID } = await wait(connection.unary(RPCS['Lease.leaseGrant'], { TTL: 600 }, 'write', {}));
  const watch = new Exchange(connection, RPCS['Watch.watch']);
  const renewals = new Exchange(connection, RPCS['Lease.leaseKeepAlive']);
  const create = { createRequest: { key: Buffer.from('k') } };
  await wait(Promise.all([watch.next(create), renewals.next({ ID })]));
  await cluster.world.advance(3_000 * TOKEN_TTL_SECONDS);
  expect(await wait(watch.next(create))).toMatchObject({ created: true, canceled: false });
  await expect(wait(renewals.next({ ID }))).rejects.toThrow(errors.invalidAuthToken().message);
  cluster.closeClients();
});
