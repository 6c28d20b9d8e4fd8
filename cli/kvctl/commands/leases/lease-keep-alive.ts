import { pause } from '../../../../src/timer.js';
import { isRefusal } from '../../connection/rpc-error.js';
import { Exit, ExitError } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { hex16 } from '../../syntax/go-format.js';
import { write } from '../../text.js';
import { leaseArgument } from './lease.js';

/** Renewals per TTL, as in etcd's client. */
const RENEWALS_PER_TTL = 3;

export const keepAlive: Run = async (context, [text = '']) => {
  const id = leaseArgument(text);
  const { once } = context.options<{ once: boolean }>();
  const client = await context.client();
  const printer = await context.printer();
  const { commandTimeout } = context.global;
  /** Deadline for retrying a failed renewal: the lease's expiry, or the command timeout before the first renewal. */
  let deadlineMs = performance.now() + commandTimeout;
  /** Whether any renewal has succeeded. Until then, a timeout does not show that the lease has expired. */
  let isRenewed = false;
  for (;;) {
    const startedMs = performance.now();
    try {
      const response = await client.lease.renew(id, Math.max(1, Math.min(commandTimeout, deadlineMs - startedMs)));
      if (response.TTL <= 0) break;
      printer.keepAlive(response);
      if (once) return;
      isRenewed = true;
      deadlineMs = startedMs + response.TTL * 1_000;
      await pause((response.TTL * 1_000) / RENEWALS_PER_TTL);
    } catch (error) {
      if (error instanceof ExitError) throw error;
      if (once) throw new ExitError(Exit.badConnection, await context.reason(error));
      if (isRefusal(error)) throw new ExitError(Exit.error, await context.reason(error));
      if (performance.now() < deadlineMs) continue;
      if (!isRenewed) throw new ExitError(Exit.error, await context.reason(error));
      break;
    }
  }
  if (once) throw new ExitError(Exit.badConnection, 'etcdserver: requested lease not found');
  if (context.global.writeOut === 'simple') write(`lease ${hex16(id)} expired or revoked.\n`);
};
