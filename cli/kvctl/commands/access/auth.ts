import { AuthService, type AuthStatusResponse } from '../../../../proto/gen/auth.js';
import { errors } from '../../../../src/errors.js';
import type { Context } from '../../context.js';
import { ExitError } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { write } from '../../text.js';
import { requestAndPrint } from './auth-request.js';

const ROOT = 'root';

/** Grants the root role to the root user, creating the role if needed, as etcdctl does. */
async function grantRootRole(context: Context): Promise<void> {
  const { roles } = await context.ask(AuthService.roleList, {}, 'read');
  if (!roles.includes(ROOT)) await context.ask(AuthService.roleAdd, { name: ROOT }, 'write');
  await context.ask(AuthService.userGrantRole, { user: ROOT, role: ROOT }, 'write');
}

export const enable: Run = async (context) => {
  try {
    await context.ask(AuthService.authEnable, {}, 'write');
  } catch (error) {
    if (!(error instanceof ExitError) || !errors.rootRoleMissing.is(error.cause)) throw error;
    await grantRootRole(context);
    await context.ask(AuthService.authEnable, {}, 'write');
  }
  write('Authentication Enabled\n');
};

export const disable: Run = async (context) => {
  await context.ask(AuthService.authDisable, {}, 'write');
  write('Authentication Disabled\n');
};

export const status: Run = async (context) => {
  const text = ({ enabled, authRevision }: AuthStatusResponse): string =>
    `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`;
  await requestAndPrint(context, AuthService.authStatus, {}, 'read', text);
};
