// Resets root's password in the user table of a snapshot.

import { createHash } from 'node:crypto';
import { User, UserTable } from '../../proto/gen/users.js';
import { Passwords } from '../auth/passwords.js';
import { ConfigError } from '../errors.js';
import { ROOT } from '../mvcc/tables/user-table.js';
import type { Runtime } from '../runtime/ports.js';

/** Takes the place of root's hash. No password matches it, so a release that does not know it restores a locked cluster. */
const LOST = 'lost';

/** The users for a snapshot of a cluster that may have had a login which `table` lacks. */
export function withLostRoot(table: UserTable = UserTable.empty()): UserTable {
  // Revision 1 means that the table has never changed.
  const revision = Math.max(2, table.revision + 1);
  const root = { ...User.empty(), name: ROOT, password: LOST, roles: [ROOT], since: revision };
  return { ...table, revision, enabled: true, users: [...table.users.filter(({ name }) => name !== ROOT), root] };
}

/** Throws ConfigError if nobody could log in to the restored cluster. */
export function checkRootIsKnown(table: UserTable | undefined): void {
  if (table?.users.some(({ name, password }) => name === ROOT && password === LOST) !== true) return;
  throw new ConfigError(
    'this snapshot was rescued without its login: give root a password with --root-password-file. If the cluster had no login, run "kvctl auth disable" after the start',
  );
}

/** Throws ConfigError if there is no root user. */
export function checkHasRoot(table: UserTable | undefined): void {
  if (table?.users.some(({ name }) => name === ROOT) === true) return;
  throw new ConfigError("root's password cannot be reset: the snapshot has no user root");
}

/** The salt is derived from the snapshot's digest, because every member must compute the same hash on its own. */
export function hashForRestore(password: string, digest: Buffer, runtime: Runtime): Promise<string> {
  let draws = 0;
  const uint64 = (): bigint => createHash('sha256').update(digest).update(`salt ${draws++}`).digest().readBigUInt64LE();
  return new Passwords({ scrypt: runtime.scrypt, random: { ...runtime.random, uint64 } }).hash(password);
}

export const withRootHash = (table: UserTable, password: string): UserTable => ({
  ...table,
  users: table.users.map((user) => (user.name === ROOT ? { ...user, password } : user)),
});
