// The users as whom the workload sends its requests.

import { AuthService } from '../../../proto/gen/auth.js';
import { APPLICATION, ROOT } from '../../sim/authentication.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Dice } from '../model/profile.js';
import { isKv, type Metadata, type Method, type Request } from '../model/target.js';
import { operationOf, violations } from '../model/validation.js';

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

export async function logIn(cluster: SimCluster, dice: Dice): Promise<Logins> {
  if (cluster.credentials === undefined) return { root: {}, for: () => ({}), restrictedFor: () => undefined };
  const client = cluster.client('admin');
  for (const { username, password, ranges } of [BOUNDED, RESTRICTED]) {
    await client.roles.add(username);
    for (const range of ranges) await client.roles.grant(username, 'readwrite', range);
    await client.users.add(username, password);
    await client.users.grantRole(username, username);
  }
  const as = async ({ username: name, password }: typeof ROOT): Promise<Metadata> => ({
    token: (await client.call(AuthService.authenticate, { name, password }, 'read')).token,
  });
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
