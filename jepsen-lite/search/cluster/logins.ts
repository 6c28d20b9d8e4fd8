// The users as whom the workload sends its requests. Each has the permissions that its requests need.

import { AuthService } from '../../../proto/gen/auth.js';
import { APPLICATION, ROOT } from '../../sim/authentication.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Dice } from '../model/profile.js';
import { isKv, type Metadata, type Request } from '../model/target.js';
import { operationOf, violations } from '../model/validation.js';

/** Its range has an end beyond all keys of the workload, so members must look at each key of a lease. */
const BOUNDED = { username: 'bounded', password: 'the password of bounded' };

export interface Logins {
  readonly root: Metadata;
  for(request: Request): Metadata;
}

export async function logIn(cluster: SimCluster, dice: Dice): Promise<Logins> {
  if (cluster.credentials === undefined) return { root: {}, for: () => ({}) };
  const client = cluster.client('admin');
  await client.roles.add('bounded');
  await client.roles.grant('bounded', 'readwrite', { key: '\0', rangeEnd: Buffer.alloc(3, 0xff) });
  await client.users.add(BOUNDED.username, BOUNDED.password);
  await client.users.grantRole(BOUNDED.username, 'bounded');
  const as = async ({ username: name, password }: typeof ROOT): Promise<Metadata> => ({
    token: (await client.call(AuthService.authenticate, { name, password }, 'read')).token,
  });
  const [root, application, bounded] = [await as(ROOT), await as(APPLICATION), await as(BOUNDED)];
  client.close();
  return {
    root,
    for(one) {
      if (one.method === 'compact' || one.method === 'leaseLeases') return root;
      if (!isKv(one)) return dice.pick([root, application, bounded, bounded]);
      // A retry must come from the same user, because each user has separate idempotency keys.
      if (violations(operationOf(one)).length > 0) return root;
      return one.method === 'put' ? bounded : application;
    },
  };
}
