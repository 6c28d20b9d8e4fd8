// The commands that scripts and probes run most. The build bundles them into one file (scripts/bundle-kvctl.mjs),
// because loading their modules one by one would take several times as long as starting Node.js.

import '../../src/client/connection/connection.js';
import './commands/maintenance/alarm.js';
import './commands/maintenance/compaction.js';
import './commands/keys/del.js';
import './commands/members/endpoint.js';
import './commands/keys/get.js';
import './commands/leases/lease.js';
import './commands/members/member.js';
import './commands/keys/put.js';
import './commands/help/version.js';
import './connection/http2-channel.js';
import './output/create-printer.js';
import './output/simple.js';
import { findCommand } from './syntax/find-command.js';

/** Each is the first word of commands, and the name of their module. Those that are not imported above load on demand. */
export const COMMON_COMMANDS: readonly string[] =
  'add alarm auth compaction defrag del endpoint get lease member put role txn user version'.split(' ');

/** Whether the bundle can run this command line. It also has the help, and the errors for unknown commands. */
export function isCommon(args: readonly string[]): boolean {
  let path: string | undefined;
  try {
    path = findCommand(args).spec?.path;
  } catch {
    // `main` reports the error.
  }
  if (path === undefined) return true;
  const needsClient =
    path === 'lease keep-alive' || (path === 'get' && args.some((word) => /^--(at|stream)(=|$)/.test(word)));
  return !needsClient && COMMON_COMMANDS.includes(path.split(' ')[0] ?? '');
}
