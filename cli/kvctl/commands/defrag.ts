import { MaintenanceService } from '../../../proto/gen/rpc.js';
import type { Run } from '../command-spec.js';
import { Exit, refuse, SilentExit } from '../exit.js';
import { write, writeError } from '../text.js';
import { endpointsOf } from './endpoints.js';

export const defrag: Run = async (context) => {
  if (context.options<{ dataDir: string }>().dataDir !== '')
    refuse('--data-dir: only a running member can be defragmented: start it, and name it with --endpoints');
  let failed = false;
  for (const endpoint of await endpointsOf(context)) {
    const connection = await context.connection([endpoint]);
    try {
      await connection.unary(MaintenanceService.defragment, {}, 'write');
      write(`Finished defragmenting etcd member[${endpoint}]\n`);
    } catch (error) {
      failed = true;
      writeError(`Failed to defragment etcd member[${endpoint}] (${await context.reasonAt(endpoint, error)})\n`);
    }
  }
  if (failed) throw new SilentExit(Exit.error);
};
