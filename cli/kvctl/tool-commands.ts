// Help and flags of the commands that load-test, follow, mirror or downgrade a cluster.

import { atMost, exactly, usingOnly } from './arguments.js';
import { CHANGES_COMMAND } from './changes-command.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { Flag, switchFlag } from './flag.js';
import { USAGE_COMMANDS } from './usage-commands.js';

export const TOOL_GROUPS: readonly GroupSpec[] = [
  { path: 'check', summary: 'Measures a cluster under a write load', flags: [] },
  { path: 'downgrade', summary: 'Returns an etcd cluster to its previous minor version', flags: [] },
];

const checkFlags = (name: string, loads: string): Flag[] => [
  switchFlag('auto-compact', 'afterwards, discard the history of all keys in the cluster'),
  switchFlag('auto-defrag', 'afterwards, defragment each endpoint'),
  new Flag('load', 'string', 's', `s, m, l or xl: ${loads}`),
  new Flag(
    'prefix',
    'string',
    `/etcdctl-check-${name}/`,
    'an unused prefix for the test keys, which are deleted afterwards',
  ),
];

const downgrade = (step: 'cancel' | 'enable' | 'validate', summary: string): CommandSpec => ({
  path: `downgrade ${step}`,
  usage: `downgrade ${step}${step === 'cancel' ? '' : ' <version>'} [flags]`,
  args: atMost(step === 'cancel' ? 0 : 1, 'too many arguments'),
  summary,
  description: 'This is for etcd servers. Hexkeep refuses it: use "downgrade-data" on each stopped member instead.',
  examples: [`kvctl downgrade ${step}${step === 'cancel' ? '' : ' 3.5'}`],
  flags: [],
  load: async () => (await import('./commands/downgrade.js')).downgrade(step),
});

export const TOOL_COMMANDS: readonly CommandSpec[] = [
  CHANGES_COMMAND,
  ...USAGE_COMMANDS,
  {
    path: 'check datascale',
    usage: 'check datascale [flags]',
    args: usingOnly(0),
    summary: 'Writes many keys and reports how much the memory of the first endpoint grew',
    examples: ['kvctl check datascale --load=m'],
    flags: checkFlags('datascale', '10,000, 100,000, 1 million or 3 million keys of about 1 KiB'),
    load: async () => (await import('./commands/check.js')).datascale,
  },
  {
    path: 'check perf',
    usage: 'check perf [flags]',
    args: usingOnly(0),
    summary: 'Writes at a fixed rate and reports whether the cluster keeps up',
    description:
      'The check passes if the cluster reaches 90% of the rate, no write takes over 500 ms, and the standard\ndeviation of the latency is at most 100 ms. Otherwise the exit code is 1.',
    examples: ['kvctl check perf --load=m --duration=20s'],
    flags: [
      ...checkFlags('perf', '150, 1,000, 8,000 or 15,000 writes per second'),
      new Flag('duration', 'duration', '1m', 'how long to write'),
    ],
    load: async () => (await import('./commands/check.js')).perf,
  },
  downgrade('cancel', 'Abandons a downgrade that is in progress'),
  downgrade('enable', 'Prepares the cluster for members of an older version'),
  downgrade('validate', 'Checks whether the cluster can return to a version'),
  {
    path: 'make-mirror',
    usage: 'make-mirror <destination endpoint> [flags]',
    args: exactly(1, 'make-mirror needs one argument: an endpoint of the destination cluster'),
    summary: 'Copies keys to another cluster and keeps them up to date',
    description:
      'It runs until it is interrupted, and prints the number of copied changes every 30 seconds.\nLeases, revisions, users and roles are not copied.',
    examples: ['kvctl make-mirror new.example.com:2379 --prefix=jobs/'],
    flags: [
      new Flag('dest-cacert', 'string', '', '--cacert for the destination'),
      new Flag('dest-cert', 'string', '', '--cert for the destination'),
      new Flag('dest-insecure-transport', 'bool', 'true', '--insecure-transport for the destination'),
      new Flag('dest-key', 'string', '', '--key for the destination'),
      new Flag('dest-password', 'string', '', '--password for the destination'),
      new Flag('dest-prefix', 'string', '', 'replace --prefix with this in the copied keys'),
      new Flag('dest-user', 'string', '', '--user for the destination'),
      new Flag('max-txn-ops', 'int', '128', 'split a revision with more changes than this into several transactions'),
      switchFlag('no-dest-prefix', 'remove --prefix from the copied keys'),
      new Flag('prefix', 'string', '', 'copy only keys that start with this'),
      new Flag('rev', 'int', '0', 'skip the initial copy and replay the changes from this revision on'),
    ],
    load: async () => (await import('./commands/make-mirror.js')).makeMirror,
  },
];
