// The table of all commands. Help, completion and the reference page are generated from it.

import { ACCESS_COMMANDS, ACCESS_GROUPS } from './access-commands.js';
import { AGENT_COMMANDS, AGENT_GROUP } from './agent-commands.js';
import { usingOnly } from './arguments.js';
import { BACKUP_COMMANDS, BACKUP_GROUPS } from './backup-commands.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { DOCTOR_COMMANDS } from './doctor-commands.js';
import { ETCDUTL_TIMEOUT } from './flag.js';
import { KV_COMMANDS, KV_GROUPS } from './kv-commands.js';
import { LOCAL_COMMANDS, LOCAL_GROUPS } from './local-commands.js';
import { MAINTENANCE_COMMANDS, MAINTENANCE_GROUPS } from './maintenance-commands.js';
import { PARTITION_COMMANDS, PARTITION_GROUPS } from './partition-commands.js';
import { PLACEMENT_COMMANDS, PLACEMENT_GROUP } from './placement-commands.js';
import { RECIPE_COMMANDS, RECIPE_GROUPS } from './recipe-commands.js';
import { REGION_COMMANDS, REGION_GROUP } from './region-commands.js';
import { STANDBY_COMMANDS, STANDBY_GROUPS } from './standby-commands.js';
import { TOOL_COMMANDS, TOOL_GROUPS } from './tool-commands.js';
import { UPGRADE_COMMANDS, UPGRADE_GROUPS } from './upgrade-commands.js';

export const GROUPS: readonly GroupSpec[] = [
  ...ACCESS_GROUPS,
  AGENT_GROUP,
  ...BACKUP_GROUPS,
  ...KV_GROUPS,
  ...LOCAL_GROUPS,
  ...MAINTENANCE_GROUPS,
  ...PARTITION_GROUPS,
  PLACEMENT_GROUP,
  ...RECIPE_GROUPS,
  REGION_GROUP,
  ...STANDBY_GROUPS,
  ...UPGRADE_GROUPS,
  ...TOOL_GROUPS,
  { path: 'completion', summary: 'Prints a script that completes commands and flags in a shell', flags: [] },
];

const completion = (shell: 'bash' | 'zsh' | 'fish'): CommandSpec => ({
  path: `completion ${shell}`,
  usage: `completion ${shell}`,
  args: usingOnly(0),
  summary: `Prints a script that completes commands and flags in ${shell}`,
  examples: [shell === 'fish' ? 'kvctl completion fish | source' : `source <(kvctl completion ${shell})`],
  flags: [ETCDUTL_TIMEOUT],
  load: async () => (await import('./commands/completion.js')).completion(shell, COMMANDS, GROUPS),
});

/** Sorted by path. */
export const COMMANDS: readonly CommandSpec[] = [
  ...ACCESS_COMMANDS,
  ...AGENT_COMMANDS,
  ...BACKUP_COMMANDS,
  ...DOCTOR_COMMANDS,
  ...KV_COMMANDS,
  ...LOCAL_COMMANDS,
  ...MAINTENANCE_COMMANDS,
  ...PARTITION_COMMANDS,
  ...PLACEMENT_COMMANDS,
  ...RECIPE_COMMANDS,
  ...REGION_COMMANDS,
  ...STANDBY_COMMANDS,
  ...UPGRADE_COMMANDS,
  ...TOOL_COMMANDS,
  completion('bash'),
  completion('fish'),
  completion('zsh'),
  {
    path: 'options',
    usage: 'options',
    args: usingOnly(0),
    summary: 'Lists the global flags',
    flags: [],
    load: async () => (await import('./commands/options.js')).options,
  },
  {
    path: 'version',
    usage: 'version [flags]',
    args: usingOnly(0),
    summary: 'Shows which release of kvctl this is',
    flags: [ETCDUTL_TIMEOUT],
    load: async () => (await import('./commands/version.js')).version,
  },
].sort((a, b) => (a.path < b.path ? -1 : 1));

/** Commands of etcdctl that kvctl refuses, with the reason. */
export const REFUSED: Readonly<Record<string, string>> = {
  migrate: 'there is no v2 store to migrate from',
  'completion powershell': 'completion exists for bash, zsh and fish',
};
