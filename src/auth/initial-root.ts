// Enables authentication before a member serves its first client (--auth-root-password-file).

import { errors, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { ROOT, UserAction } from '../mvcc/tables/user-table.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import type { Auth } from './auth.js';

type Users = Pick<Auth, 'enabled' | 'read' | 'change' | 'enable' | 'hashOf'>;

/**
 * Resolves when authentication is enabled or the member is stopping. An existing user root keeps its password. Every
 * step is chosen from the current user table, so several members may run this at once, and a restart resumes it.
 */
export async function ensureAuthentication(
  password: string,
  auth: Users,
  { logger, timers }: Pick<Runtime, 'logger' | 'timers'>,
  isStopping: () => boolean,
): Promise<void> {
  let lastReason = '';
  while (!isStopping()) {
    try {
      const root = (await auth.read()).users.get(ROOT);
      if (auth.enabled) return;
      if (root === undefined) {
        const hash = await auth.hashOf({ password, hashedPassword: '' });
        await auth.change(UserAction.addUser, { user: ROOT, password: hash });
      } else if (!root.roles.includes(ROOT)) {
        await auth.change(UserAction.grantRole, { user: ROOT, role: ROOT });
      } else {
        await auth.enable();
        logger.info({}, 'enabled authentication, as --auth-root-password-file requests');
      }
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      // Another member was faster.
      if (errors.userExists.is(error)) continue;
      const reason = (error as RpcError).message;
      if (reason !== lastReason) logger.warn({ reason }, 'failed to enable authentication; retrying');
      lastReason = reason;
      await sleep(timers, limits.authSetupRetryMs);
    }
  }
}
