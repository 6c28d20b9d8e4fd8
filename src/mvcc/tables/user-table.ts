// The authoritative users, roles and authentication switch, stored in the system group's state. The checks, their order
// and their error texts follow etcd (auth/store.go).

import { Permission, Type as PermissionType } from '../../../proto/gen/permission.js';
import {
  UserTable as Record,
  type Role,
  type User,
  UserChange,
  type UserChangeInit,
} from '../../../proto/gen/users.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors, InvariantViolation, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { isEmptyRange } from '../format/key-range.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

export const UserAction = {
  /** Uses `secret`. */
  enable: 1,
  disable: 2,
  /** addUser and changePassword use `user` and `password`; deleteUser uses `user`. */
  addUser: 3,
  deleteUser: 4,
  changePassword: 5,
  /** grantRole and revokeRole use `user` and `role`. */
  grantRole: 6,
  revokeRole: 7,
  /** addRole and deleteRole use `role`. */
  addRole: 8,
  deleteRole: 9,
  /** Uses `role` and `permission`. */
  grantPermission: 10,
  /** Uses `role` and the key range of `permission`, whose type is ignored. */
  revokePermission: 11,
} as const;
export type UserAction = (typeof UserAction)[keyof typeof UserAction];

/** The name of the superuser, and of the role that has all permissions. */
export const ROOT = 'root';

const USERS = metaKey('users');

/** etcd's auth revision starts at 1. */
const FIRST_REVISION = 1;

/**
 * Added to the source's revision on a standby. A JWT contains the revision at which it was issued, and one that the
 * source issues after a change that was never copied must not be valid here.
 */
const COPIED_REVISION_BUMP = 1_000_000_000;

/** Read-only view of the user table. */
export interface UserTableView {
  /** Increases with every change; FIRST_REVISION before the first. */
  readonly revision: number;
  readonly enabled: boolean;
  /**
   * U6: commands that were authorized under a lower fence are rejected. In the system group, this is the revision of
   * the last change that revoked a permission or stopped all writes; partitions copy it. Invariant: it never decreases,
   * and no partition's fence exceeds the system group's.
   */
  readonly fence: number;
  readonly secret: Uint8Array;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, Role>;
  /** `fn` is called synchronously when a change is applied or arrives in a snapshot. */
  onChange(fn: () => void): void;
}

const sameRange = (a: Permission, b: Permission): boolean =>
  Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0;
const byKey = (a: Permission, b: Permission): number => Buffer.compare(a.key, b.key);

/** What a user or a role adds to the encoded table. */
const userBytes = (user: User | undefined): number =>
  user === undefined ? 0 : Record.encode({ users: [user] }).length;
const roleBytes = (role: Role | undefined): number =>
  role === undefined ? 0 : Record.encode({ roles: [role] }).length;

export class UserTable extends Followed implements UserTableView {
  revision = FIRST_REVISION;
  enabled = false;
  fence = 0;
  secret: Uint8Array = EMPTY;
  /** Records are replaced, never mutated, so comparing references detects a change. */
  users = new Map<string, User>();
  roles = new Map<string, Role>();
  /** Invariant: the encoded size of `users` and `roles`. It must be exact, because every release enforces the same limit. */
  #listsBytes = 0;
  #isUnwritten = false;

  load(state: GroupState): void {
    const before = this.revision;
    this.#read(Record.decode(state.getSync(USERS) ?? EMPTY));
    this.#isUnwritten = false;
    if (this.revision !== before) this.changed();
  }

  #read({ revision, enabled, fence, secret, users, roles }: Record): void {
    this.fence = fence;
    this.revision = Math.max(FIRST_REVISION, revision);
    this.enabled = enabled;
    this.secret = secret;
    this.users = new Map(users.map((user) => [user.name, user]));
    this.roles = new Map(roles.map((role) => [role.name, role]));
    this.#listsBytes = Record.encode({ users: [...this.users.values()], roles: [...this.roles.values()] }).length;
  }

  /**
   * Applies a change to users or roles. If it is rejected, throws RpcError and changes nothing. With `raisesFence`, a
   * loss of permissions also invalidates commands that were authorized earlier. It is false for entries from before
   * cluster version 5, which an old log may have. [compat:data]
   */
  change(change: UserChange, raisesFence = false): void {
    const restricted = raisesFence ? this.#restrictedBy(change) : [];
    if (!this.#run(change)) return;
    this.revision++;
    for (const name of restricted) {
      const user = this.users.get(name);
      if (user !== undefined) this.#setUser({ ...user, restrictedAt: this.revision });
    }
    const restricts = restricted.length > 0 || change.action === UserAction.enable;
    if (raisesFence && restricts && this.enabled) this.fence = this.revision;
    this.#isUnwritten = true;
    this.changed();
  }

  /**
   * On a standby: replaces the table with the source's. `given.secret` is used only if the table has none. The fence
   * stays, because a standby has no writes in flight.
   */
  copy(given: Record): void {
    const revision = Math.max(this.revision + 1, given.revision + COPIED_REVISION_BUMP);
    const users = given.users.map((user) => {
      const known = this.users.get(user.name);
      if (known?.password === user.password) return { ...user, since: Math.max(known.since, user.since) };
      // etcd does not record when a password was set, but a new one must invalidate the user's tokens.
      return user.since > (known?.since ?? FIRST_REVISION) ? user : { ...user, since: revision };
    });
    const secret = !given.enabled ? EMPTY : this.secret.length > 0 ? this.secret : given.secret;
    const encoded = Record.encode({ ...given, revision: this.revision, fence: this.fence, secret, users });
    if (Buffer.compare(encoded, this.encode()) === 0) return;
    // Decode a copy, so that the table does not share memory with the log entry.
    this.#read({ ...Record.decode(Buffer.from(encoded)), revision });
    this.#isUnwritten = true;
    this.changed();
  }

  /** The users who may lose permissions if `change` succeeds. */
  #restrictedBy({ action, user, role, permission }: UserChange): readonly string[] {
    const holders = (): string[] =>
      [...this.users.values()].filter(({ roles }) => roles.includes(role)).map(({ name }) => name);
    switch (action) {
      case UserAction.deleteUser:
      case UserAction.changePassword:
      case UserAction.revokeRole:
        return [user];
      case UserAction.deleteRole:
      case UserAction.revokePermission:
        return holders();
      case UserAction.grantPermission: {
        // A grant replaces the role's permission for the same range, which may have allowed more.
        const replaced = permission && this.roles.get(role)?.permissions.find((known) => sameRange(known, permission));
        const keepsAll = [replaced?.permType, PermissionType.READWRITE].includes(permission?.permType);
        return replaced === undefined || keepsAll ? [] : holders();
      }
      default:
        return [];
    }
  }

  /**
   * Raises a partition's fence, so that it rejects commands that were authorized before that auth revision. A lower
   * value is ignored.
   */
  raiseFence(fence: number): void {
    if (fence <= this.fence) return;
    this.fence = fence;
    this.#isUnwritten = true;
  }

  /** In the system group: raises the fence above that of every command so far, without changing a permission. */
  invalidateCommands(): void {
    this.raiseFence(++this.revision);
    this.changed();
  }

  /** Adds the table to a flush if it has changed. It is one record, so all changes since the last flush share its cost. */
  write(batch: StateBatch): void {
    if (!this.#isUnwritten) return;
    this.#isUnwritten = false;
    const record = this.encode();
    invariant(record.length === this.#bytes, 'the counted size of the user table is wrong');
    batch.put(USERS, record);
  }

  get #bytes(): number {
    const { revision, enabled, fence, secret } = this;
    return Record.encode({ revision, enabled, fence, secret }).length + this.#listsBytes;
  }

  encode(): Uint8Array {
    const { revision, enabled, fence, secret, users, roles } = this;
    return Record.encode({ revision, enabled, fence, secret, users: [...users.values()], roles: [...roles.values()] });
  }

  /** Applies the action. Returns false if it changed nothing. */
  #run({ action, user, role, password, secret, permission }: UserChange): boolean {
    switch (action) {
      case UserAction.enable:
        return this.#enable(secret);
      case UserAction.disable:
        if (!this.enabled) return false;
        this.enabled = false;
        this.secret = EMPTY;
        return true;
      case UserAction.addUser:
        return this.#addUser(user, password);
      case UserAction.deleteUser:
        if (this.enabled && user === ROOT) throw errors.invalidAuthManagement();
        this.#listsBytes -= userBytes(this.#user(user));
        this.users.delete(user);
        return true;
      case UserAction.changePassword: {
        const known = this.#user(user);
        // As in etcd, a user who was added without a password cannot get one.
        this.#setUser({ ...known, password: known.password === '' ? '' : password, since: this.revision + 1 });
        return true;
      }
      case UserAction.grantRole:
        return this.#grantRole(this.#user(user), role);
      case UserAction.revokeRole:
        return this.#revokeRole(user, role);
      case UserAction.addRole:
        if (role === '') throw errors.roleEmpty();
        if (this.roles.has(role)) throw errors.roleExists();
        this.#checkSize(role);
        this.#setRole({ name: role, permissions: [] });
        return true;
      case UserAction.deleteRole:
        return this.#deleteRole(role);
      case UserAction.grantPermission:
        return this.#grantPermission(role, permission);
      case UserAction.revokePermission:
        return this.#revokePermission(role, permission ?? Permission.empty());
      default:
        throw new InvariantViolation(`the log contains a user change of unknown kind ${action}`);
    }
  }

  #user(name: string): User {
    const user = this.users.get(name);
    if (user === undefined) throw errors.userNotFound();
    return user;
  }

  #setUser(user: User): void {
    this.#listsBytes += userBytes(user) - userBytes(this.users.get(user.name));
    this.users.set(user.name, user);
  }

  #setRole(role: Role): void {
    this.#listsBytes += roleBytes(role) - roleBytes(this.roles.get(role.name));
    this.roles.set(role.name, role);
  }

  #role(name: string): Role {
    const role = this.roles.get(name);
    if (role === undefined) throw errors.roleNotFound();
    return role;
  }

  /** Enforces the size limit, because the table is a single record. */
  #checkSize(more: string): void {
    if (this.#bytes + more.length > limits.usersBytesMax) throw errors.tooManyUsers();
  }

  #enable(secret: Uint8Array): boolean {
    // A restored cluster can have authentication enabled but no secret yet.
    if (this.enabled && this.secret.length > 0) return false;
    const root = this.users.get(ROOT);
    if (root === undefined) throw errors.rootUserMissing();
    if (!root.roles.includes(ROOT)) throw errors.rootRoleMissing();
    this.enabled = true;
    this.secret = secret;
    return true;
  }

  #addUser(name: string, password: string): boolean {
    if (name === '') throw errors.userEmpty();
    if (this.users.has(name)) throw errors.userExists();
    this.#checkSize(name);
    this.#setUser({ name, password, roles: [], since: this.revision + 1, restrictedAt: 0 });
    return true;
  }

  #grantRole(user: User, role: string): boolean {
    if (role !== ROOT) this.#role(role);
    if (user.roles.includes(role)) return false;
    this.#checkSize(role);
    const roles = [...user.roles, role].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    this.#setUser({ ...user, roles });
    return true;
  }

  #revokeRole(name: string, role: string): boolean {
    if (this.enabled && name === ROOT && role === ROOT) throw errors.invalidAuthManagement();
    const user = this.#user(name);
    if (!user.roles.includes(role)) throw errors.roleNotGranted();
    this.#setUser({ ...user, roles: user.roles.filter((one) => one !== role) });
    return true;
  }

  #deleteRole(name: string): boolean {
    if (this.enabled && name === ROOT) throw errors.invalidAuthManagement();
    this.#listsBytes -= roleBytes(this.#role(name));
    this.roles.delete(name);
    // Revoke the role from all users, so that they do not get a later role with the same name.
    for (const user of [...this.users.values()]) {
      if (user.roles.includes(name)) this.#setUser({ ...user, roles: user.roles.filter((one) => one !== name) });
    }
    return true;
  }

  #grantPermission(name: string, permission: Permission | undefined): boolean {
    if (permission === undefined) throw errors.permissionNotGiven();
    if (permission.key.length === 0 || isEmptyRange(permission.key, permission.rangeEnd))
      throw errors.invalidAuthManagement();
    const role = this.#role(name);
    this.#checkSize(`${name}${permission.key}${permission.rangeEnd}`);
    const others = role.permissions.filter((known) => !sameRange(known, permission));
    this.#setRole({ name, permissions: [...others, permission].sort(byKey) });
    return true;
  }

  #revokePermission(name: string, permission: Permission): boolean {
    const role = this.#role(name);
    const permissions = role.permissions.filter((known) => !sameRange(known, permission));
    if (permissions.length === role.permissions.length) throw errors.permissionNotGranted();
    this.#setRole({ name, permissions });
    return true;
  }
}

/** Whether `change` sets a password or a permission to what it is. Other actions detect that when they are applied. */
export function holdsAlready(
  table: UserTableView,
  action: UserAction,
  change: Omit<UserChangeInit, 'action'>,
): boolean {
  const { user, role, password, permission } = UserChange.decode(encodeUserChange(action, change));
  if (action === UserAction.changePassword) {
    const stored = table.users.get(user)?.password;
    return stored === password || stored === '';
  }
  if (action !== UserAction.grantPermission || permission === undefined) return false;
  const granted = table.roles.get(role)?.permissions ?? [];
  return granted.some((known) => sameRange(known, permission) && known.permType === permission.permType);
}

/**
 * The user table for a cluster snapshot. The secret is omitted so that the file cannot be used to forge tokens; a
 * restored cluster gets a new one.
 */
export const usersForSnapshot = ({ revision, enabled, users, roles }: UserTableView): Record => ({
  revision,
  enabled,
  fence: 0,
  secret: EMPTY,
  users: [...users.values()],
  roles: [...roles.values()],
});

/** Writes the initial users of a new cluster. */
export function putFirstUsers(batch: StateBatch, table: Record | undefined): void {
  if (table !== undefined) batch.put(USERS, Record.encode(table));
}

export const encodeUserChange = (action: UserAction, change: Omit<UserChangeInit, 'action'> = {}): Uint8Array =>
  UserChange.encode({ action, ...change });
