// Follows the users and roles of a running etcd. Password hashes are only in snapshots, so a snapshot is downloaded
// whenever the requests that list users and roles show a change.

import { AuthService } from '../../proto/gen/auth.js';
import { type Role, type User, UserTable } from '../../proto/gen/users.js';
import { EtcdSnapshot } from '../backup/etcd/etcd-snapshot.js';
import { toName } from '../bytes.js';
import { errors } from '../errors.js';
import { ROOT } from '../mvcc/tables/user-table.js';
import { type EtcdClient, isUnimplemented, mapConcurrently } from './etcd-client.js';

/** etcd 3.4 does not reveal a password change, so its users are downloaded again at this interval. */
const UNVERSIONED_REFRESH_MS = 3_600_000;
/** The wait before another download if the snapshot did not match the lists, as from a member that lags. */
const MISMATCH_REFRESH_MS = 60_000;
const NO_USERS: UserTable = { ...UserTable.empty(), revision: 1 };

/** What etcd reveals without a snapshot. `revision` is undefined for etcd 3.4, where the lists stand in for it. */
interface Listed {
  readonly enabled: boolean;
  readonly revision: number | undefined;
  readonly users: readonly Pick<User, 'name' | 'roles'>[];
  readonly roles: readonly Role[];
}

function fingerprintOf({ enabled, revision, users, roles }: Listed): string {
  if (revision !== undefined) return `${enabled} ${revision}`;
  // Some releases report a permission for the root role that they do not store.
  const permissionsOf = (role: Role): unknown[] =>
    role.name === ROOT ? [] : role.permissions.map((p) => [p.permType, toName(p.key), toName(p.rangeEnd)]);
  return JSON.stringify([enabled, users.map((u) => [u.name, u.roles]), roles.map((r) => [r.name, permissionsOf(r)])]);
}

export class EtcdUsers {
  readonly #client: EtcdClient;
  #table: UserTable | undefined;
  #fingerprint = '';
  #refreshAtMs = 0;

  constructor(client: EtcdClient) {
    this.#client = client;
  }

  /** Returns the current table: the same object as before, unless it was downloaded again. */
  async read(signal: AbortSignal): Promise<UserTable> {
    const listed = await this.#list(signal);
    const fingerprint = fingerprintOf(listed);
    const nowMs = this.#client.connection.environment.nowMs();
    if (this.#table !== undefined && fingerprint === this.#fingerprint && nowMs < this.#refreshAtMs) return this.#table;
    const isUnused = (listed.revision ?? 1) <= 1 && listed.users.length + listed.roles.length === 0;
    const table = isUnused && (this.#table ?? NO_USERS) === NO_USERS ? NO_USERS : await this.#download(signal);
    // The snapshot of a member that lags must not open the copy.
    if (listed.enabled && !table.enabled && (await this.#isStillEnabled(listed, signal)))
      throw errors.standbyRejected('etcd has a login, but the snapshot that it has sent has none');
    const isMatch = fingerprintOf({ ...table, revision: listed.revision && table.revision }) === fingerprint;
    const validMs = listed.revision === undefined ? UNVERSIONED_REFRESH_MS : Number.POSITIVE_INFINITY;
    this.#refreshAtMs = nowMs + (isMatch ? validMs : MISMATCH_REFRESH_MS);
    this.#fingerprint = fingerprint;
    this.#table = table;
    return table;
  }

  async #download(signal: AbortSignal): Promise<UserTable> {
    const file = await this.#client.snapshot(signal);
    try {
      return (await new EtcdSnapshot(file).users()) ?? NO_USERS;
    } finally {
      await file.close();
    }
  }

  async #list(signal: AbortSignal): Promise<Listed> {
    const client = this.#client;
    try {
      const { enabled, authRevision } = await client.read(AuthService.authStatus, {}, signal);
      return { enabled, revision: Math.max(1, authRevision), users: [], roles: [] };
    } catch (error) {
      if (!isUnimplemented(error)) throw error;
    }
    const users = await mapConcurrently((await client.read(AuthService.userList, {}, signal)).users, async (name) => {
      const found = await client.read(AuthService.userGet, { name }, signal).catch(unless(errors.userNotFound));
      return { name, roles: found?.roles ?? [] };
    });
    const roles = await mapConcurrently((await client.read(AuthService.roleList, {}, signal)).roles, async (role) => {
      const found = await client.read(AuthService.roleGet, { role }, signal).catch(unless(errors.roleNotFound));
      return { name: role, permissions: found?.perm ?? [] };
    });
    // etcd logs a failed login, so none is tried while authentication is known to be enabled: the next download shows
    // whether it still is.
    const enabled = users.length > 0 && (this.#table?.enabled === true || (await asksForLogin(client, signal)));
    return { enabled, revision: undefined, users, roles };
  }

  async #isStillEnabled({ revision }: Listed, signal: AbortSignal): Promise<boolean> {
    return revision === undefined ? asksForLogin(this.#client, signal) : (await this.#list(signal)).enabled;
  }
}

/** Whether authentication is enabled. etcd 3.4 reveals this only in the error of a login. */
export async function asksForLogin(client: EtcdClient, signal: AbortSignal): Promise<boolean> {
  try {
    await client.read(AuthService.authenticate, {}, signal).catch(unless(errors.authFailed));
    return true;
  } catch (error) {
    if (errors.authNotEnabled.is(error)) return false;
    throw error;
  }
}

/** A rejection handler that ignores one kind of error. */
const unless =
  (kind: { is(error: unknown): boolean }) =>
  (error: unknown): undefined => {
    if (!kind.is(error)) throw error;
    return undefined;
  };
