// Enables authentication before a member serves its first client (--auth-root-password-file).

import { errors, messageOf, RpcError } from '../errors.js';
import { StandbyPhase, type StandbyView } from '../mvcc/tables/standby-table.js';
import { ROOT, UserAction, type UserTableView } from '../mvcc/tables/user-table.js';
import type { Runtime } from '../runtime/ports.js';
import { retry, retryPauses } from '../runtime/retry.js';
import type { Auth } from './auth.js';

const OPEN_SOURCE =
  '--auth-root-password-file: this standby refuses clients, because its source has no login; enable it at the source';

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

/**
 * Invariant: from this call on, the member serves no client without a login, unless root disables authentication in a cluster
 * that is no standby. A standby has its source's users and cannot change them, so it refuses clients while those have no
 * login, and enables authentication when it is promoted. Resolves when the member may start to serve.
 */
export function requireAuthentication(
  password: string,
  auth: Auth,
  { standby, users }: { readonly standby: StandbyView; readonly users: UserTableView },
  runtime: Pick<Runtime, 'clock' | 'logger' | 'timers'>,
  isStopping: () => boolean,
): Promise<void> {
  const { logger } = runtime;
  let wasOpenStandby = false;
  let wasReadOnly = standby.isReadOnly;
  const enable = (): Promise<void> =>
    ensureAuthentication(password, auth, runtime, () => isStopping() || standby.isReadOnly);
  const follow = (): void => {
    if (standby.isReadOnly) auth.require();
    else if (auth.enabled) auth.isRequired = false;
    else if (wasReadOnly)
      enable().catch((error) => logger.error({ reason: messageOf(error) }, 'failed to enable authentication'));
    wasReadOnly = standby.isReadOnly;
    const isOpenStandby = standby.phase === StandbyPhase.following && !auth.enabled;
    if (isOpenStandby && !wasOpenStandby) logger.error({}, OPEN_SOURCE);
    wasOpenStandby = isOpenStandby;
  };
  auth.require();
  standby.onChange(follow);
  users.onChange(follow);
  return enable().then(follow);
}
