// Resolves a time to a revision with the cluster's map.

import { TimeService } from '../../../../proto/gen/time.js';
import { RpcError } from '../../../../src/errors.js';
import { isUnimplemented } from '../../../../src/remote-cluster/etcd-client.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { formatTime } from '../../syntax/point-in-time.js';
import { warn, writeError } from '../../text.js';

const CLOCK_DIFFERENCE_MS_MAX = 2_000;

/** The RpcError behind a failure of `Context.ask`. */
export const rpcCause = (error: unknown): RpcError | undefined =>
  error instanceof ExitError && error.cause instanceof RpcError ? error.cause : undefined;

/** Reports the revision and its precision on standard error. Throws ExitError. */
export async function revisionAt(context: Context, timeMs: number): Promise<number> {
  const sentMs = Date.now();
  const found = await context.ask(TimeService.revisionAt, { timeMs }, 'read').catch((error: unknown) => {
    if (!isUnimplemented(error)) throw error;
    throw new ExitError(Exit.error, 'the server is etcd, which does not record times: give a revision');
  });
  const { revision, uncertaintyMs, oldestTimeMs, nowMs } = found;
  const differenceMs = Math.max(sentMs - nowMs, nowMs - Date.now());
  if (differenceMs > CLOCK_DIFFERENCE_MS_MAX)
    warn(
      `this machine's clock and the server's differ by ${Math.round(differenceMs / 1_000)} s, which shifts relative times`,
    );
  if (revision === 0) {
    const reason =
      oldestTimeMs === 0
        ? 'the cluster has not recorded times yet; it starts once all members run this release'
        : `the cluster has recorded times since ${formatTime(oldestTimeMs)}`;
    throw new ExitError(Exit.error, `the revision at ${formatTime(timeMs)} is unknown: ${reason}`);
  }
  const seconds = Math.ceil(uncertaintyMs / 100) / 10;
  const precision = seconds === 0 ? '' : `; writes from the ${seconds} s before that time may be missing`;
  writeError(`${formatTime(timeMs)} is revision ${revision}${precision}\n`);
  return revision;
}
