// Describes what etcd will not have after it restores an exported snapshot.

import type { SnapshotHead, SnapshotLease } from '../../../proto/gen/snapshot.js';
import type { User, UserTable } from '../../../proto/gen/users.js';
import { bcryptCostOf } from '../../auth/passwords.js';
import { compactionCovering } from '../../mvcc/tables/abandoned-revisions.js';
import { ROOT } from '../../mvcc/tables/user-table.js';

/** The default of etcd's --quota-backend-bytes. */
const QUOTA_BYTES = 2 * 1024 ** 3;

export const LOCKOUT =
  'no user with the root role could log in to etcd with a password; before restoring into etcd, convert the file with "kvctl snapshot export --root-password-file"';

/** etcd verifies only bcrypt hashes. */
export const losesPassword = ({ password }: User): boolean => password !== '' && bcryptCostOf(password) === undefined;

/** Whether authentication is enabled, and the export loses all passwords with which a root user could log in. */
export function locksOut(table: UserTable | undefined): boolean {
  const roots = table?.users.filter(({ roles, password }) => roles.includes(ROOT) && password !== '') ?? [];
  return table?.enabled === true && roots.length > 0 && roots.every(losesPassword);
}

/** Returns one sentence for each kind of loss. Names are quoted as JSON strings. */
export function lossesOf(head: SnapshotHead, leases: readonly SnapshotLease[], fileBytes: number): string[] {
  const losses: string[] = [];
  const named = (what: string, names: readonly string[] = []): void => {
    if (names.length > 0) losses.push(`${what}: ${names.map((name) => JSON.stringify(name)).join(', ')}`);
  };
  const counted = (what: string, matches: (lease: SnapshotLease) => boolean): void => {
    const { length } = leases.filter(matches);
    if (length > 0) losses.push(`${what}: ${length} ${length === 1 ? 'lease' : 'leases'}`);
  };
  if (locksOut(head.users)) losses.push(LOCKOUT);
  named(
    'etcd cannot verify scrypt passwords; set new ones with "etcdctl user passwd" for these users',
    head.users?.users.filter(losesPassword).map(({ name }) => name),
  );
  named(
    'etcd does not enforce these limits',
    head.limits?.limits.map(({ name }) => name),
  );
  named('etcd has no partitions, and ignores these routing rules', head.routing?.rules);
  named(
    'etcd has no regions, and ignores the placement rules of these prefixes',
    head.routing?.placement.flatMap(({ prefixes }) => prefixes.map((prefix) => Buffer.from(prefix).toString())),
  );
  const compacted = compactionCovering(head.abandoned, head.compactRevision);
  if (compacted > head.compactRevision) {
    losses.push(`etcd treats all history before the last restore, at revision ${compacted}, as compacted`);
  }
  counted('TTLs are rounded up to whole seconds', ({ ttlMs }) => ttlMs > 0);
  counted('etcd does not record which user granted a lease', ({ owner }) => owner !== '');
  counted('a revocation was in progress, and etcd completes it after its minimum TTL', ({ ending }) => ending);
  counted('older releases of etcd do not load leases with negative IDs, and keep their keys', ({ ID }) => ID < 0n);
  if (fileBytes > QUOTA_BYTES) losses.push("the file exceeds etcd's default quota; raise --quota-backend-bytes");
  return losses;
}
