// Help and flags of `kvctl upgrade`.

import { none } from './arguments.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';

export const UPGRADE_GROUPS: readonly GroupSpec[] = [
  { path: 'upgrade', summary: 'Inspects and finishes a rolling upgrade; needs the root role', flags: [] },
];

export const UPGRADE_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'upgrade finish',
    usage: 'upgrade finish [flags]',
    args: none('upgrade commands accept no arguments'),
    summary: 'Raises the cluster version, which enables the features of the new release',
    description: [
      'Every member must be running the new release. Afterwards no member can be rolled back, so save a snapshot first.',
      "Without this command, the upgrade finishes after kvd's --upgrade-finish-after.",
    ].join('\n'),
    examples: ['kvctl upgrade finish'],
    flags: [],
    load: async () => (await import('./commands/upgrade.js')).finish,
  },
  {
    path: 'upgrade status',
    usage: 'upgrade status [flags]',
    args: none('upgrade commands accept no arguments'),
    summary: 'Shows the cluster version, the release of each member, and whether a rollback is still possible',
    examples: ['kvctl upgrade status', 'kvctl upgrade status -w json'],
    flags: [],
    load: async () => (await import('./commands/upgrade.js')).status,
  },
];
