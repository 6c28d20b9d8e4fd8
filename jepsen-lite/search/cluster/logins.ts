// The users as whom the workload sends its requests.

import { AuthService } from '../../../proto/gen/auth.js';
import { SimpleTokens } from '../../../src/auth/tokens.js';
import { APPLICATION, ROOT } from '../../sim/authentication.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Dice } from '../model/profile.js';
import { isKv, type Metadata, type Method, type Request } from '../model/target.js';
import { operationOf, violations } from '../model/validation.js';
import { EPOCH_MS, type Scenario, TOKEN_TTL_SECONDS } from './scenario.js';

/** Its ranges end beyond all keys of the workload, so members must look at each key of a lease. */
const BOUNDED = {
  username: 'bounded',
  password: 'the password of bounded',
  ranges: [{ key: '\0', rangeEnd: 'b5' }, { prefix: 'a/' }, { key: 'b', rangeEnd: Buffer.alloc(3, 0xff) }],
};
const RESTRICTED = {
  username: 'restricted',
  password: 'the password of restricted',
  ranges: [{ prefix: 'a/' }, { key: 'c', rangeEnd: '\0' }],
};
const TRIED_AS_RESTRICTED: readonly Method[] = ['leaseGrant', 'leaseRevoke', 'leaseKeepAlive', 'leaseTimeToLive'];

export interface Logins {
  readonly root: Metadata;
  /** A user who may send the request. */
  for(request: Request): Metadata;
  /** Sometimes returns a user who lacks the permission for some keys. */
  restrictedFor(request: Request): Metadata | undefined;
}

/**
 * A leader that restarts with a clock far behind rejects earlier simple tokens as issued in the future, and a client
 * then logs in again. The callers log in once, so they need tokens that are older than every step of the clocks.
 */
function backdated(cluster: SimCluster, username: string): string {
  for (const name of cluster.names) {
    const services = cluster.node(name)?.services;
    const user = services?.router.system.store.users.users.get(username);
    if (services === undefined || user === undefined) continue;
    const ttlMs = TOKEN_TTL_SECONDS * 1_000;
    const issuedMs = (): number => EPOCH_MS - ttlMs / 2;
    return new SimpleTokens(services.router.system.store.users, services.clusterId, ttlMs, issuedMs).issue(user);
  }
  throw new Error(`no member knows the user ${username}`);
}

export async function logIn(cluster: SimCluster, { plan }: Scenario, dice: Dice): Promise<Logins> {
  if (cluster.credentials === undefined) return { root: {}, for: () => ({}), restrictedFor: () => undefined };
  const client = cluster.client('admin');
  for (const { username, password, ranges } of [BOUNDED, RESTRICTED]) {
    await client.roles.add(username);
    for (const range of ranges) await client.roles.grant(username, 'readwrite', range);
    await client.users.add(username, password);
    await client.users.grantRole(username, username);
  }
  const backdates = plan.tokens === 'simple' && plan.faults.some(({ kind }) => kind === 'clockStep');
  const as = async ({ username: name, password }: typeof ROOT): Promise<Metadata> => {
    const { token } = await client.call(AuthService.authenticate, { name, password }, 'read');
    return { token: backdates ? backdated(cluster, name) : token };
  };
  const [root, application, bounded] = [await as(ROOT), await as(APPLICATION), await as(BOUNDED)];
  const restricted = await as(RESTRICTED);
  client.close();
  return {
    root,
    restrictedFor: ({ method }) => (TRIED_AS_RESTRICTED.includes(method) && dice.chance(0.4) ? restricted : undefined),
    for(one) {
      if (one.method === 'compact' || one.method === 'leaseLeases') return root;
      if (!isKv(one)) return dice.pick([root, application, bounded, bounded]);
      // A retry must come from the same user, because each user has separate idempotency keys.
      if (violations(operationOf(one)).length > 0) return root;
      return one.method === 'put' ? bounded : application;
    },
  };
}
