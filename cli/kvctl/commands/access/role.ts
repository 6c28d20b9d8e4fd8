import { type AuthRoleListResponse, AuthService } from '../../../../proto/gen/auth.js';
import { type Permission, Type as PermissionType } from '../../../../proto/gen/permission.js';
import { prefixEnd } from '../../../../src/client/base/bytes.js';
import type { Context } from '../../context.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { type KeyRange, keyRange } from '../../syntax/key-range.js';
import { fromBytes, fromUtf8, inline, toBytes, toUtf8 } from '../../text.js';
import { requestAndPrint } from './auth-request.js';

interface RangeOptions {
  readonly fromKey: boolean;
  readonly prefix: boolean;
}

const TYPES: ReadonlyMap<string, PermissionType> = new Map([
  ['READ', PermissionType.READ],
  ['WRITE', PermissionType.WRITE],
  ['READWRITE', PermissionType.READWRITE],
]);

export const add: Run = async (context, [given = '']) => {
  const name = toUtf8(given);
  await requestAndPrint(context, AuthService.roleAdd, { name }, 'write', () => `Role ${fromUtf8(name)} created\n`);
};

export const remove: Run = async (context, [given = '']) => {
  const role = toUtf8(given);
  await requestAndPrint(context, AuthService.roleDelete, { role }, 'write', () => `Role ${fromUtf8(role)} deleted\n`);
};

export const list: Run = async (context) => {
  const lines = ({ roles }: AuthRoleListResponse): string =>
    roles.map((role) => `${inline(fromUtf8(role))}\n`).join('');
  await requestAndPrint(context, AuthService.roleList, {}, 'read', lines);
};

function keysIn({ key, rangeEnd }: Permission): string {
  if (rangeEnd.length === 0) return fromBytes(key);
  const isOpen = Buffer.compare(rangeEnd, Buffer.of(0)) === 0;
  const range = isOpen ? `[${fromBytes(key)}, <open ended>` : `[${fromBytes(key)}, ${fromBytes(rangeEnd)})`;
  return key.length > 0 && Buffer.compare(prefixEnd(key), rangeEnd) === 0
    ? `${range} (prefix ${fromBytes(key)})`
    : range;
}

/** Prints a role's permissions, for `role get` and `user get --detail`. `role` is ordinary text, not a byte string. */
export const printRole = (context: Context, role: string): Promise<void> =>
  requestAndPrint(context, AuthService.roleGet, { role }, 'read', ({ perm }) => {
    // The root role may read and write every key without a permission.
    const isImplicit = role === 'root' && perm.length === 0 && context.global.outputVersion !== '3.4';
    const without = (type: PermissionType): string =>
      isImplicit
        ? '\t[, <open ended>\n'
        : perm
            .filter(({ permType }) => permType !== type)
            .map((permission) => `\t${inline(keysIn(permission))}\n`)
            .join('');
    const [reads, writes] = [without(PermissionType.WRITE), without(PermissionType.READ)];
    return `Role ${inline(fromUtf8(role))}\nKV Read:\n${reads}KV Write:\n${writes}`;
  });

export const get: Run = (context, [role = '']) => printRole(context, toUtf8(role));

function rangeOf(context: Context, key: string, end: string | undefined): KeyRange {
  const { prefix, fromKey } = context.options<RangeOptions>();
  if (prefix && fromKey) refuse('--from-key and --prefix flags are mutually exclusive');
  if (end !== undefined && prefix) refuse('unexpected endkey argument with --prefix flag');
  if (end !== undefined && fromKey) refuse('unexpected endkey argument with --from-key flag');
  return keyRange(key, end, { prefix, fromKey });
}

export const grant: Run = async (context, [name = '', type = '', key = '', end]) => {
  const permType = TYPES.get(type.toUpperCase()) ?? refuse(`invalid permission type: ${type}`);
  const request = { name: toUtf8(name), perm: { permType, ...rangeOf(context, key, end) } };
  await requestAndPrint(context, AuthService.roleGrantPermission, request, 'write', () => `Role ${name} updated\n`);
};

export const revoke: Run = async (context, [role = '', key = '', end]) => {
  const range = rangeOf(context, key, end);
  const request = { role: toUtf8(role), key: range.key, rangeEnd: range.rangeEnd };
  const { rangeEnd = toBytes('') } = range;
  const last = fromBytes(rangeEnd) === '\0' ? '<open ended>' : `${fromBytes(rangeEnd)})`;
  const what = rangeEnd.length === 0 ? `key ${key}` : `range [${fromBytes(range.key)}, ${last}`;
  const text = `Permission of ${what} is revoked from role ${role}\n`;
  await requestAndPrint(context, AuthService.roleRevokePermission, request, 'write', () => text);
};
