// Manages users, roles and permissions. When authentication is enabled, these methods require the root role.

import { AuthService } from '../../../proto/gen/auth.js';
import { type Permission, Type as PermissionType } from '../../../proto/gen/permission.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { check, checkOptions, oneOf, secret, text } from '../base/arguments.js';
import { type Bytes, prefixRange, toBytes } from '../base/bytes.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';

/** The keys that a permission covers: a single key, the range [key, rangeEnd), or all keys that start with `prefix`. */
export type KeysOfPermission = { readonly key: Bytes; readonly rangeEnd?: Bytes } | { readonly prefix: Bytes };

const TYPES = { read: PermissionType.READ, write: PermissionType.WRITE, readwrite: PermissionType.READWRITE } as const;
export type PermissionKind = 'read' | 'write' | 'readwrite';

const anything = { takes: 'a string or bytes', accepts: () => true };

function rangeOf(keys: KeysOfPermission): { key: Uint8Array; rangeEnd?: Uint8Array } {
  checkOptions(keys as object, { key: anything, rangeEnd: anything, prefix: anything }, 'keys');
  const { key: single, rangeEnd, prefix } = keys as Partial<Record<'key' | 'rangeEnd' | 'prefix', Bytes>>;
  if (prefix !== undefined && (single ?? rangeEnd) !== undefined)
    throw new TypeError('keys.prefix cannot be combined with keys.key or keys.rangeEnd');
  if ('prefix' in keys) return prefixRange(keys.prefix);
  const key = toBytes(keys.key, 'keys.key');
  return keys.rangeEnd === undefined ? { key } : { key, rangeEnd: toBytes(keys.rangeEnd, 'keys.rangeEnd') };
}

class Administration {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** @internal */
  protected async change<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    options: CallOptions,
  ): Promise<void> {
    checkOptions(options, callOptions);
    await this.#connection.unary(method, request, 'write', options);
  }

  /** @internal */
  protected read<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    options: CallOptions,
  ): Promise<Res> {
    checkOptions(options, callOptions);
    return this.#connection.unary(method, request, 'read', options);
  }
}

/** Manages users. A change is in effect on every member when its promise resolves. */
export class Users extends Administration {
  /** Enables authentication. A user "root" with the role "root" must exist. */
  async enable(options: CallOptions = {}): Promise<void> {
    await this.change(AuthService.authEnable, {}, options);
  }

  /** Disables authentication, which allows every request. Users and roles are kept. */
  async disable(options: CallOptions = {}): Promise<void> {
    await this.change(AuthService.authDisable, {}, options);
  }

  /** Whether authentication is enabled. */
  async isEnabled(options: CallOptions = {}): Promise<boolean> {
    return (await this.read(AuthService.authStatus, {}, options)).enabled;
  }

  /** Adds a user. A user without a password can only authenticate with the common name of a client certificate. */
  async add(name: string, password?: string, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    if (password !== undefined) check('password', password, secret);
    const request = password === undefined ? { name, options: { noPassword: true } } : { name, password };
    await this.change(AuthService.userAdd, request, options);
  }

  /** Lists the roles of a user. */
  async roles(name: string, options: CallOptions = {}): Promise<string[]> {
    check('name', name, text);
    return (await this.read(AuthService.userGet, { name }, options)).roles;
  }

  async list(options: CallOptions = {}): Promise<string[]> {
    return (await this.read(AuthService.userList, {}, options)).users;
  }

  async delete(name: string, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    await this.change(AuthService.userDelete, { name }, options);
  }

  /** Changes a user's password and invalidates the user's tokens. */
  async changePassword(name: string, password: string, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    check('password', password, secret);
    await this.change(AuthService.userChangePassword, { name, password }, options);
  }

  async grantRole(user: string, role: string, options: CallOptions = {}): Promise<void> {
    check('user', user, text);
    check('role', role, text);
    await this.change(AuthService.userGrantRole, { user, role }, options);
  }

  async revokeRole(user: string, role: string, options: CallOptions = {}): Promise<void> {
    check('user', user, text);
    check('role', role, text);
    await this.change(AuthService.userRevokeRole, { name: user, role }, options);
  }
}

/** Manages roles. A change is in effect on every member when its promise resolves. */
export class Roles extends Administration {
  async add(name: string, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    await this.change(AuthService.roleAdd, { name }, options);
  }

  async permissions(name: string, options: CallOptions = {}): Promise<Permission[]> {
    check('name', name, text);
    return (await this.read(AuthService.roleGet, { role: name }, options)).perm;
  }

  async list(options: CallOptions = {}): Promise<string[]> {
    return (await this.read(AuthService.roleList, {}, options)).roles;
  }

  async delete(name: string, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    await this.change(AuthService.roleDelete, { role: name }, options);
  }

  /** Grants a permission. It replaces any permission that the role has for exactly these keys. */
  async grant(name: string, kind: PermissionKind, keys: KeysOfPermission, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    check('kind', kind, oneOf(...Object.keys(TYPES)));
    await this.change(
      AuthService.roleGrantPermission,
      { name, perm: { permType: TYPES[kind], ...rangeOf(keys) } },
      options,
    );
  }

  /** Revokes the permission that was granted for exactly these keys. */
  async revoke(name: string, keys: KeysOfPermission, options: CallOptions = {}): Promise<void> {
    check('name', name, text);
    await this.change(AuthService.roleRevokePermission, { role: name, ...rangeOf(keys) }, options);
  }
}
