import { AuthService, type AuthUserListResponse } from '../../../../proto/gen/auth.js';
import { askNewPassword } from '../../connection/identity.js';
import { refuse } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { parsePassword, readStdin } from '../../syntax/input.js';
import { fromUtf8, inline, toUtf8, warn, write } from '../../text.js';
import { requestAndPrint } from './auth-request.js';
import { printRole } from './role.js';

interface PasswordOptions {
  readonly interactive: boolean;
}

interface AddOptions extends PasswordOptions {
  readonly newUserPassword: string;
  readonly noPassword: boolean;
}

/**
 * Reads a new password: prompts twice if `interactive`, otherwise takes it from standard input. `name` is the
 * user's name as a byte string.
 */
const passwordOf = async (name: string, { interactive }: PasswordOptions): Promise<string> =>
  interactive ? askNewPassword(name) : parsePassword(readStdin(), warn);

export const add: Run = async (context, [given = '']) => {
  const options = context.options<AddOptions>();
  const { newUserPassword, noPassword } = options;
  let [name, password]: [string, string | undefined] = [given, undefined];
  if (noPassword) password = '';
  else if (newUserPassword !== '') password = toUtf8(newUserPassword);
  else if (given.includes(':')) {
    const colon = given.indexOf(':');
    name = given.slice(0, colon);
    password = toUtf8(given.slice(colon + 1));
    if (name === '') refuse('empty user name is not allowed');
    if (password === '')
      refuse('the password after the colon is empty, so anyone could log in: give one, or use --no-password');
  }
  password ??= await passwordOf(name, options);
  if (!noPassword) context.forbidPlaintext();
  const request = { name: toUtf8(name), password, options: { noPassword } };
  await requestAndPrint(context, AuthService.userAdd, request, 'write', () => `User ${name} created\n`);
};

export const remove: Run = async (context, [name = '']) => {
  await requestAndPrint(
    context,
    AuthService.userDelete,
    { name: toUtf8(name) },
    'write',
    () => `User ${name} deleted\n`,
  );
};

export const get: Run = async (context, [name = '']) => {
  const request = { name: toUtf8(name) };
  if (context.options<{ detail: boolean }>().detail) {
    const response = await context.ask(AuthService.userGet, request, 'read');
    write(`User: ${name}\n`);
    for (const role of response.roles) {
      write('\n');
      await printRole(context, role);
    }
    return;
  }
  await requestAndPrint(
    context,
    AuthService.userGet,
    request,
    'read',
    ({ roles }) => `User: ${name}\nRoles:${roles.map((role) => ` ${inline(fromUtf8(role))}`).join('')}\n`,
    true,
  );
};

export const list: Run = async (context) => {
  const lines = ({ users }: AuthUserListResponse): string =>
    users.map((user) => `${inline(fromUtf8(user))}\n`).join('');
  await requestAndPrint(context, AuthService.userList, {}, 'read', lines, true);
};

export const passwd: Run = async (context, [name = '']) => {
  const password = await passwordOf(name, context.options<PasswordOptions>());
  context.forbidPlaintext();
  await requestAndPrint(
    context,
    AuthService.userChangePassword,
    { name: toUtf8(name), password },
    'write',
    () => 'Password updated\n',
  );
};

export const grant: Run = async (context, [user = '', role = '']) => {
  const request = { user: toUtf8(user), role: toUtf8(role) };
  await requestAndPrint(
    context,
    AuthService.userGrantRole,
    request,
    'write',
    () => `Role ${role} is granted to user ${user}\n`,
  );
};

export const revoke: Run = async (context, [name = '', role = '']) => {
  const request = { name: toUtf8(name), role: toUtf8(role) };
  await requestAndPrint(
    context,
    AuthService.userRevokeRole,
    request,
    'write',
    () => `Role ${role} is revoked from user ${name}\n`,
  );
};
