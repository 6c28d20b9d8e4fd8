// Sets the password that `kvctl reset-root-password` has left in the data directory (docs/design/recovery.md).

import { Passwords } from '../../auth/passwords.js';
import { passwordResetIn } from '../../data-directory/member-identity.js';
import type { NodeServices } from '../../kv/node-services.js';
import { ROOT, UserAction } from '../../mvcc/tables/user-table.js';

/** Replicates the change like any other. After a failure the member serves anyway, and its next start retries. */
export async function applyPasswordReset(
  hash: string,
  { auth, config, router, runtime }: Pick<NodeServices, 'auth' | 'config' | 'router' | 'runtime'>,
): Promise<void> {
  const { disk, logger } = runtime;
  const file = passwordResetIn(config.dataDir);
  const discard = (reason: string): Promise<void> => {
    logger.error({ file }, `root's password was not reset: ${reason}`);
    return disk.remove(file);
  };
  if (!new Passwords(runtime).isHash(hash)) return discard('the request is damaged; run the command again');
  try {
    await router.system.readIndex();
    const root = router.system.store.users.users.get(ROOT);
    if (root === undefined) return await discard('there is no user root');
    if (root.password === '') return await discard('root was added without a password, and logs in with a certificate');
    await auth.change(UserAction.changePassword, { user: ROOT, password: hash });
  } catch (error) {
    const reason = (error as Error).message;
    return logger.error({ reason, file }, "failed to reset root's password; the next start of this member retries");
  }
  await disk.remove(file);
  logger.warn({}, `root's password was reset, as requested with "kvctl reset-root-password"`);
}
