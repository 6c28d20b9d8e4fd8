// Who may do what: users, roles, and whether they count. The truth that every node follows; it lives in the system group's
// state. What is refused, in which order and in which words, is etcd's (auth/store.go).

import { Permission, Type as PermissionType } from '../../../proto/gen/permission.js';
import {
  UserTable as Record,
  type Role,
  type User,
  UserChange,
  type UserChangeInit,
} from '../../../proto/gen/users.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors, InvariantViolation } from '../../errors.js';
import { limits } from '../../limits.js';
import type { GroupState, StateBatch } from '../../storage/types.js';
import { isEmptyRange } from '../format/key-range.js';
import { metaKey } from '../format/state-records.js';
import { Followed } from './observable-record.js';

export const UserAction = {
  /** secret. */
  enable: 1,
  disable: 2,
  /** user, password. */
  addUser: 3,
  deleteUser: 4,
  changePassword: 5,
  /** user, role. */
  grantRole: 6,
  revokeRole: 7,
  /** role. */
  addRole: 8,
  deleteRole: 9,
  /** role, permission. */
  grantPermission: 10,
  /** role, permission, whatever its type. */
  revokePermission: 11,
} as const;
export type UserAction = (typeof UserAction)[keyof typeof UserAction];

/** The user and the role that may do everything. */
export const ROOT = 'root';

const USERS = metaKey('users');

/** etcd counts from 1 on. */
const FIRST_REVISION = 1;

/** What others may read. */
export interface UserTableView {
  /** Grows with every change; FIRST_REVISION: there was none. */
  readonly revision: number;
  readonly enabled: boolean;
  /**
   * U6: commands that were authorized under a lower one are rejected. In the system group it is the revision of the last change
   * that took a permission away; partitions follow. Invariant: it never decreases, and no partition's exceeds the system group's.
   */
  readonly fence: number;
  readonly secret: Uint8Array;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, Role>;
  /** Called in the turn in which a change is applied, or came with a snapshot. */
  onChange(fn: () => void): void;
}

const samePlace = (a: Permission, b: Permission): boolean =>
  Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0;
const byPlace = (a: Permission, b: Permission): number => Buffer.compare(a.key, b.key);

export class UserTable extends Followed implements UserTableView {
  revision = FIRST_REVISION;
  enabled = false;
  fence = 0;
  secret: Uint8Array = EMPTY;
  /** Records are replaced, never changed: whoever holds one sees by it whether anything is new. */
  users = new Map<string, User>();
  roles = new Map<string, Role>();

  load(state: GroupState): void {
    const before = this.revision;
    this.#read(Record.decode(state.getSync(USERS) ?? EMPTY));
    if (this.revision !== before) this.changed();
  }

  #read({ revision, enabled, fence, secret, users, roles }: Record): void {
    this.fence = fence;
    this.revision = Math.max(FIRST_REVISION, revision);
    this.enabled = enabled;
    this.secret = secret;
    this.users = new Map(users.map((user) => [user.name, user]));
    this.roles = new Map(roles.map((role) => [role.name, role]));
  }

  /**
   * Throws RpcError, having changed nothing, when it can not be. `raisesFence`: false for entries that members of an earlier
   * release may apply too.
   */
  change(batch: StateBatch, change: UserChange, raisesFence = false): void {
    const restricted = raisesFence ? this.#restrictedBy(change) : [];
    if (!this.#run(change)) return;
    this.revision++;
    for (const name of restricted) {
      const user = this.users.get(name);
      if (user !== undefined) this.#setUser({ ...user, restrictedAt: this.revision });
    }
    const restricts = restricted.length > 0 || change.action === UserAction.enable;
    if (raisesFence && restricts && this.enabled) this.fence = this.revision;
    batch.put(USERS, this.encode());
    this.changed();
  }

  /** The users who may do less after `change`, if it succeeds. */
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
        // It replaces the role's permission for the same range, which may have allowed more.
        const replaced = permission && this.roles.get(role)?.permissions.find((known) => samePlace(known, permission));
        const keepsAll = [replaced?.permType, PermissionType.READWRITE].includes(permission?.permType);
        return replaced === undefined || keepsAll ? [] : holders();
      }
      default:
        return [];
    }
  }

  /** Of a partition. */
  raiseFence(batch: StateBatch, fence: number): void {
    if (fence <= this.fence) return;
    this.fence = fence;
    batch.put(USERS, this.encode());
  }

  encode(): Uint8Array {
    const { revision, enabled, fence, secret, users, roles } = this;
    return Record.encode({ revision, enabled, fence, secret, users: [...users.values()], roles: [...roles.values()] });
  }

  /** False: it was so before. */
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
        if (!this.users.delete(user)) throw errors.userNotFound();
        return true;
      case UserAction.changePassword: {
        const known = this.#user(user);
        // One that was added without a password stays without (etcd).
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
        this.#refuseTooMany(role);
        this.roles.set(role, { name: role, permissions: [] });
        return true;
      case UserAction.deleteRole:
        return this.#deleteRole(role);
      case UserAction.grantPermission:
        return this.#grantPermission(role, permission);
      case UserAction.revokePermission:
        return this.#revokePermission(role, permission ?? Permission.empty());
      default:
        throw new InvariantViolation(`the log holds a change of users of unknown kind ${action}`);
    }
  }

  #user(name: string): User {
    const user = this.users.get(name);
    if (user === undefined) throw errors.userNotFound();
    return user;
  }

  #setUser(user: User): void {
    this.users.set(user.name, user);
  }

  #role(name: string): Role {
    const role = this.roles.get(name);
    if (role === undefined) throw errors.roleNotFound();
    return role;
  }

  /** The table is one record, and every change writes it. */
  #refuseTooMany(more: string): void {
    if (this.encode().length + more.length > limits.usersBytesMax) throw errors.tooManyUsers();
  }

  #enable(secret: Uint8Array): boolean {
    // Of a restored cluster there is none yet.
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
    this.#refuseTooMany(name);
    this.#setUser({ name, password, roles: [], since: this.revision + 1, restrictedAt: 0 });
    return true;
  }

  #grantRole(user: User, role: string): boolean {
    if (role !== ROOT) this.#role(role);
    if (user.roles.includes(role)) return false;
    this.#refuseTooMany(role);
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
    this.#role(name);
    this.roles.delete(name);
    // A later role of that name is another one.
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
    this.#refuseTooMany(`${name}${permission.key}${permission.rangeEnd}`);
    const others = role.permissions.filter((known) => !samePlace(known, permission));
    this.roles.set(name, { name, permissions: [...others, permission].sort(byPlace) });
    return true;
  }

  #revokePermission(name: string, permission: Permission): boolean {
    const role = this.#role(name);
    const permissions = role.permissions.filter((known) => !samePlace(known, permission));
    if (permissions.length === role.permissions.length) throw errors.permissionNotGranted();
    this.roles.set(name, { name, permissions });
    return true;
  }
}

/** For a snapshot of the cluster. Whoever has that file must not be able to make tokens: who restores it gets another secret. */
export const usersToKeep = ({ revision, enabled, users, roles }: UserTableView): Record => ({
  revision,
  enabled,
  fence: 0,
  secret: EMPTY,
  users: [...users.values()],
  roles: [...roles.values()],
});

/** Of a cluster that begins with them. */
export function putFirstUsers(batch: StateBatch, table: Record | undefined): void {
  if (table !== undefined) batch.put(USERS, Record.encode(table));
}

/** For an earlier release, which would not maintain the fence and the marks of restricted users. */
export function forgetFence(state: GroupState, batch: StateBatch): void {
  const record = state.getSync(USERS);
  if (record === undefined) return;
  const table = Record.decode(record);
  const users = table.users.map((user) => ({ ...user, restrictedAt: 0 }));
  batch.put(USERS, Record.encode({ ...table, fence: 0, users }));
}

export const encodeUserChange = (action: UserAction, change: Omit<UserChangeInit, 'action'> = {}): Uint8Array =>
  UserChange.encode({ action, ...change });
