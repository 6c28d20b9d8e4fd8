// The table of all commands. Help, completion and the reference page are generated from it.

import { ACCESS_COMMANDS, ACCESS_GROUPS } from './commands/access/table.js';
import { AGENT_COMMANDS, AGENT_GROUP } from './commands/agent/table.js';
import { BACKUP_COMMANDS, BACKUP_GROUPS } from './commands/backup/table.js';
import { HISTORY_COMMANDS } from './commands/history/table.js';
import { KEY_COMMANDS } from './commands/keys/table.js';
import { LEASE_COMMANDS, LEASE_GROUPS } from './commands/leases/table.js';
import { LOCAL_COMMANDS, LOCAL_GROUPS } from './commands/local/table.js';
import { MAINTENANCE_COMMANDS, MAINTENANCE_GROUPS } from './commands/maintenance/table.js';
import { MEMBER_COMMANDS, MEMBER_GROUPS } from './commands/members/table.js';
import { MONITORING_COMMANDS } from './commands/monitoring/table.js';
import { PARTITION_COMMANDS, PARTITION_GROUPS } from './commands/partitions/table.js';
import { PLACEMENT_COMMANDS, PLACEMENT_GROUP } from './commands/placement/table.js';
import { RECIPE_COMMANDS, RECIPE_GROUPS } from './commands/recipes/table.js';
import { REGION_COMMANDS, REGION_GROUP } from './commands/regions/table.js';
import { SNAPSHOT_COMMANDS, SNAPSHOT_GROUPS } from './commands/snapshots/table.js';
import { STANDBY_COMMANDS, STANDBY_GROUPS } from './commands/standby/table.js';
import { TRANSFER_COMMANDS } from './commands/transfer/table.js';
import { UPGRADE_COMMANDS, UPGRADE_GROUPS } from './commands/upgrade/table.js';
import { usingOnly } from './syntax/arguments.js';
import type { CommandSpec, GroupSpec } from './syntax/command-spec.js';
import { ETCDUTL_TIMEOUT } from './syntax/flag.js';

export const GROUPS: readonly GroupSpec[] = [
  ...ACCESS_GROUPS,
  AGENT_GROUP,
  ...BACKUP_GROUPS,
  ...LEASE_GROUPS,
  ...LOCAL_GROUPS,
  ...MAINTENANCE_GROUPS,
  ...MEMBER_GROUPS,
  ...PARTITION_GROUPS,
  PLACEMENT_GROUP,
  ...RECIPE_GROUPS,
  REGION_GROUP,
  ...SNAPSHOT_GROUPS,
  ...STANDBY_GROUPS,
  ...UPGRADE_GROUPS,
  { path: 'completion', summary: 'Prints a script that completes commands and flags in a shell', flags: [] },
];

const completion = (shell: 'bash' | 'zsh' | 'fish'): CommandSpec => ({
  path: `completion ${shell}`,
  usage: `completion ${shell}`,
  args: usingOnly(0),
  summary: `Prints a script that completes commands and flags in ${shell}`,
  examples: [shell === 'fish' ? 'kvctl completion fish | source' : `source <(kvctl completion ${shell})`],
  flags: [ETCDUTL_TIMEOUT],
  load: async () => (await import('./commands/help/completion.js')).completion(shell, COMMANDS, GROUPS),
});

/** Sorted by path. */
export const COMMANDS: readonly CommandSpec[] = [
  ...ACCESS_COMMANDS,
  ...AGENT_COMMANDS,
  ...BACKUP_COMMANDS,
  ...HISTORY_COMMANDS,
  ...KEY_COMMANDS,
  ...LEASE_COMMANDS,
  ...LOCAL_COMMANDS,
  ...MAINTENANCE_COMMANDS,
  ...MEMBER_COMMANDS,
  ...MONITORING_COMMANDS,
  ...PARTITION_COMMANDS,
  ...PLACEMENT_COMMANDS,
  ...RECIPE_COMMANDS,
  ...REGION_COMMANDS,
  ...SNAPSHOT_COMMANDS,
  ...STANDBY_COMMANDS,
  ...TRANSFER_COMMANDS,
  ...UPGRADE_COMMANDS,
  completion('bash'),
  completion('fish'),
  completion('zsh'),
  {
    path: 'options',
    usage: 'options',
    args: usingOnly(0),
    summary: 'Lists the global flags',
    flags: [],
    load: async () => (await import('./commands/help/options.js')).options,
  },
  {
    path: 'version',
    usage: 'version [flags]',
    args: usingOnly(0),
    summary: 'Shows which release of kvctl this is',
    flags: [ETCDUTL_TIMEOUT],
    load: async () => (await import('./commands/help/version.js')).version,
  },
].sort((a, b) => (a.path < b.path ? -1 : 1));

/** Commands of etcdctl that kvctl refuses, with the reason. */
export const REFUSED: Readonly<Record<string, string>> = {
  migrate: 'there is no v2 store to migrate from',
  'completion powershell': 'completion exists for bash, zsh and fish',
};
