// Enables authentication before a member serves its first client (--auth-root-password-file).

import { errors, messageOf, RpcError } from '../errors.js';
import type { StandbyView } from '../mvcc/tables/standby-table.js';
import { ROOT, UserAction } from '../mvcc/tables/user-table.js';
import type { Logger, Runtime } from '../runtime/ports.js';
import { retry, retryPauses } from '../runtime/retry.js';
import type { Auth } from './auth.js';

type Users = Pick<Auth, 'enabled' | 'read' | 'change' | 'enable' | 'hashOf'>;

/**
 * Resolves when authentication is enabled or the member is stopping. An existing user root keeps its password. Every
 * step is chosen from the current user table, so several members may run this at once, and a restart resumes it.
 */
export async function ensureAuthentication(
  password: string,
  auth: Users,
  runtime: Pick<Runtime, 'clock' | 'logger' | 'timers'>,
  isStopping: () => boolean,
): Promise<void> {
  let lastReason = '';
  const onRetry = (error: unknown): void => {
    const reason = messageOf(error);
    if (reason !== lastReason) runtime.logger.warn({ reason }, 'failed to enable authentication; retrying');
    lastReason = reason;
  };
  const attempt = async (): Promise<void> => {
    while (!isStopping()) {
      const root = (await auth.read()).users.get(ROOT);
      if (auth.enabled) return;
      if (root === undefined) {
        const hash = await auth.hashOf({ password, hashedPassword: '' });
        await auth.change(UserAction.addUser, { user: ROOT, password: hash }).catch((error: unknown) => {
          // Another member may have been faster.
          if (!errors.userExists.is(error)) throw error;
        });
      } else if (!root.roles.includes(ROOT)) {
        await auth.change(UserAction.grantRole, { user: ROOT, role: ROOT });
      } else {
        await auth.enable();
        runtime.logger.info({}, 'enabled authentication, as --auth-root-password-file requests');
      }
    }
  };
  const retries = (error: unknown): boolean => error instanceof RpcError;
  await retry(runtime, { pauseMs: retryPauses.unreachableMs, retries, onRetry }, attempt, { until: isStopping });
}

/** Warns once if this is a standby whose source turns out to have no login, so that the flag does not protect it. */
export function warnOfOpenStandby(auth: Auth, standby: StandbyView, logger: Logger): void {
  let isKnown = false;
  const check = (): void => {
    if (isKnown || auth.awaitsUsers) return;
    isKnown = true;
    if (!auth.enabled)
      logger.warn(
        {},
        "--auth-root-password-file: authentication is disabled, because a standby copies its source's users; " +
          'enable it at the source',
      );
  };
  standby.onChange(check);
  check();
}
