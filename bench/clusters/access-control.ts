// Enables the security features: TLS, authentication, a rate limit that is never reached, and a full audit log.

import { AuthService } from '../../proto/gen/auth.js';
import { LimitEach, LimitsService } from '../../proto/gen/hexkeep.js';
import { Type } from '../../proto/gen/permission.js';
import type { TestAuthority } from '../../test/support/fakes/certificates.js';
import type { Cluster } from '../../test/support/harness/cluster.js';

/** Flags for TLS on both ports, which is mutual between members. */
export function tlsFlags(authority: TestAuthority): string[] {
  const { certFile, keyFile } = authority.issue('member');
  const flags = ['', 'peer-'].flatMap((port) => [`--${port}cert-file=${certFile}`, `--${port}key-file=${keyFile}`]);
  return [...flags, `--peer-trusted-ca-file=${authority.caFile}`, '--peer-client-cert-auth'];
}

/** Flags that audit every request. All members write to one file, which stays below the rotation size. */
export const auditFlags = (folder: string): string[] => [
  `--audit-log=${folder}/audit.log`,
  '--audit-log-filter=verb=all',
];

const ROOT = 'root';
export const LOAD_USER = { username: 'load', password: 'load' } as const;
const RATE = 1_000_000;

/** Enables authentication and a rate limit, and adds a token to the metadata of the load's requests. */
export async function guard(cluster: Cluster): Promise<void> {
  const caller = cluster.caller(await cluster.leader());
  await caller.unary(LimitsService.set, { limit: { name: 'each', each: LimitEach.USER, rate: RATE } });
  cluster.metadata['token'] = (await enableAuthentication(cluster)).load;
}

/** Returns the tokens of root and of the load's user. */
export async function enableAuthentication(cluster: Cluster): Promise<{ root: string; load: string }> {
  const caller = cluster.caller(await cluster.leader());
  await caller.unary(AuthService.userAdd, { name: ROOT, password: ROOT });
  await caller.unary(AuthService.roleAdd, { name: ROOT });
  await caller.unary(AuthService.userGrantRole, { user: ROOT, role: ROOT });
  // The load runs as an ordinary user, because root skips permission checks.
  await caller.unary(AuthService.userAdd, { name: LOAD_USER.username, password: LOAD_USER.password });
  await caller.unary(AuthService.roleAdd, { name: 'load' });
  const perm = { permType: Type.READWRITE, key: Buffer.from('\0'), rangeEnd: Buffer.from('\0') };
  await caller.unary(AuthService.roleGrantPermission, { name: 'load', perm });
  await caller.unary(AuthService.userGrantRole, { user: LOAD_USER.username, role: 'load' });
  await caller.unary(AuthService.authEnable, {});
  const logIn = async (name: string): Promise<string> =>
    (await caller.unary(AuthService.authenticate, { name, password: name })).token;
  return { root: await logIn(ROOT), load: await logIn(LOAD_USER.username) };
}
