import { MaintenanceService } from '../../../../proto/gen/rpc.js';
import { endpointsOf } from '../../connection/endpoints.js';
import { Exit, refuse, SilentExit } from '../../exit.js';
import type { Run } from '../../syntax/command-spec.js';
import { hasVariable } from '../../syntax/environment-flags.js';
import { formatDuration } from '../../syntax/go-format.js';
import { write, writeError } from '../../text.js';

/** The work grows with the data, so the usual default of --command-timeout would fail on a large member. */
const TIMEOUT_MS_DEFAULT = 30 * 60_000;

export const defrag: Run = async (context) => {
  if (context.options<{ dataDir: string }>().dataDir !== '')
    refuse('--data-dir: only a running member can be defragmented: start it, and name it with --endpoints');
  const hasTimeout = context.isGiven('command-timeout') || hasVariable(context.env, 'command-timeout');
  const options = hasTimeout ? {} : { timeoutMs: TIMEOUT_MS_DEFAULT };
  let failed = false;
  for (const endpoint of await endpointsOf(context)) {
    const connection = await context.connection([endpoint]);
    const startedMs = performance.now();
    const took = (): string => `. took ${formatDuration(performance.now() - startedMs)}`;
    try {
      await connection.unary(MaintenanceService.defragment, {}, 'write', options);
      write(`Finished defragmenting etcd member[${endpoint}]${took()}\n`);
    } catch (error) {
      failed = true;
      const when = context.global.outputVersion !== '3.4' ? `${took()}.` : '';
      writeError(`Failed to defragment etcd member[${endpoint}]${when} (${await context.reasonAt(endpoint, error)})\n`);
    }
  }
  if (failed) throw new SilentExit(Exit.error);
};
