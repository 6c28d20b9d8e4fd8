// Enables the security features other than TLS: authentication, a rate limit that is never reached, and a full audit
// log.

import { AuthService } from '../../proto/gen/auth.js';
import { LimitEach, LimitsService } from '../../proto/gen/hexkeep.js';
import { Type } from '../../proto/gen/permission.js';
import type { Cluster } from '../../test/support/harness/cluster.js';

/** Flags that audit every request. All members write to one file, which stays below the rotation size. */
export const auditFlags = (folder: string): string[] => [
  `--audit-log=${folder}/audit.log`,
  '--audit-log-filter=verb=all',
];

const ROOT = 'root';
const RATE = 1_000_000;

/** Enables authentication and a rate limit, and adds a token to the metadata of the load's requests. */
export async function guard(cluster: Cluster): Promise<void> {
  const caller = cluster.caller(await cluster.leader());
  await caller.unary(LimitsService.set, { limit: { name: 'each', each: LimitEach.USER, rate: RATE } });
  await caller.unary(AuthService.userAdd, { name: ROOT, password: ROOT });
  await caller.unary(AuthService.roleAdd, { name: ROOT });
  await caller.unary(AuthService.userGrantRole, { user: ROOT, role: ROOT });
  // The load runs as an ordinary user, because root skips permission checks.
  await caller.unary(AuthService.userAdd, { name: 'load', password: 'load' });
  await caller.unary(AuthService.roleAdd, { name: 'load' });
  const perm = { permType: Type.READWRITE, key: Buffer.from('\0'), rangeEnd: Buffer.from('\0') };
  await caller.unary(AuthService.roleGrantPermission, { name: 'load', perm });
  await caller.unary(AuthService.userGrantRole, { user: 'load', role: 'load' });
  await caller.unary(AuthService.authEnable, {});
  const { token } = await caller.unary(AuthService.authenticate, { name: 'load', password: 'load' });
  Object.assign(cluster.metadata, { token });
}
