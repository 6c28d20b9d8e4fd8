// Help and flags of the commands for upgrades and downgrades.

import { atMost, none } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';

export const UPGRADE_GROUPS: readonly GroupSpec[] = [
  { path: 'downgrade', summary: 'Returns an etcd cluster to its previous minor version', flags: [] },
  { path: 'upgrade', summary: 'Inspects and finishes a rolling upgrade; needs the root role', flags: [] },
];

const downgrade = (step: 'cancel' | 'enable' | 'validate', summary: string): CommandSpec => ({
  path: `downgrade ${step}`,
  usage: `downgrade ${step}${step === 'cancel' ? '' : ' <version>'} [flags]`,
  args: atMost(step === 'cancel' ? 0 : 1, 'too many arguments'),
  summary,
  description: [
    'This is for etcd servers, and Hexkeep refuses it. Until an upgrade is finished, start the members with their previous release.',
    'Afterwards, restore a snapshot that was saved before the upgrade.',
  ].join('\n'),
  examples: [`kvctl downgrade ${step}${step === 'cancel' ? '' : ' 3.5'}`],
  flags: [],
  load: async () => (await import('./downgrade.js')).downgrade(step),
});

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
    load: async () => (await import('./upgrade.js')).finish,
  },
  {
    path: 'upgrade status',
    usage: 'upgrade status [flags]',
    args: none('upgrade commands accept no arguments'),
    summary: 'Shows the cluster version, the release of each member, and whether a rollback is still possible',
    examples: ['kvctl upgrade status', 'kvctl upgrade status -w json'],
    flags: [],
    load: async () => (await import('./upgrade.js')).status,
  },
  downgrade('cancel', 'Abandons a downgrade that is in progress'),
  downgrade('enable', 'Prepares the cluster for members of an older version'),
  downgrade('validate', 'Checks whether the cluster can return to a version'),
];
