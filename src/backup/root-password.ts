// Resets root's password in the user table of a snapshot.

import { createHash } from 'node:crypto';
import type { UserTable } from '../../proto/gen/users.js';
import { Passwords } from '../auth/passwords.js';
import { ConfigError } from '../errors.js';
import { ROOT } from '../mvcc/tables/user-table.js';
import type { Runtime } from '../runtime/ports.js';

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
