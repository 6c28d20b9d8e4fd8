// Help and flags of the commands that maintain, load-test or mirror a cluster.

import { exactly, usingOnly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { ETCDUTL_TIMEOUT, Flag, switchFlag } from '../../syntax/flag.js';
import { CLUSTER } from '../members/table.js';

export const MAINTENANCE_GROUPS: readonly GroupSpec[] = [
  { path: 'alarm', summary: 'Shows and clears alarms about full or corrupt storage', flags: [] },
  { path: 'check', summary: 'Measures a cluster under a write load', flags: [] },
];

const alarm = async () => import('./alarm.js');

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

export const MAINTENANCE_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'alarm disarm',
    usage: 'alarm disarm [flags]',
    summary: 'Clears every active alarm',
    description: 'Remove the cause first, or the alarm is raised again.',
    flags: [],
    load: async () => (await alarm()).disarm,
  },
  {
    path: 'alarm list',
    usage: 'alarm list [flags]',
    summary: 'Prints the active alarms and the members that raised them',
    examples: ['kvctl alarm list -w json'],
    flags: [],
    load: async () => (await alarm()).list,
  },
  {
    path: 'compaction',
    usage: 'compaction <revision> [flags]',
    args: exactly(1, 'compaction command needs 1 argument'),
    summary: 'Discards the history before a revision',
    description: 'Current values stay. Reads and watches of earlier revisions fail afterwards.',
    examples: ['kvctl compaction 120000'],
    flags: [switchFlag('physical', 'return only when the old revisions are gone from storage')],
    load: async () => (await import('./compaction.js')).compaction,
  },
  {
    path: 'defrag',
    usage: 'defrag [flags]',
    args: usingOnly(0),
    summary: 'Erases compacted history and frees its disk space, one endpoint after another',
    description:
      'Members keep serving. If a member cannot erase everything, the command fails and names the cause.\n' +
      'It waits up to 30 minutes for each member, unless --command-timeout is given.',
    examples: ['kvctl defrag --cluster'],
    flags: [
      CLUSTER,
      new Flag('data-dir', 'string', '', 'not supported: only a running member can be defragmented'),
      ETCDUTL_TIMEOUT,
    ],
    load: async () => (await import('./defrag.js')).defrag,
  },
  {
    path: 'check datascale',
    usage: 'check datascale [flags]',
    args: usingOnly(0),
    summary: 'Writes many keys and reports how much the memory of the first endpoint grew',
    examples: ['kvctl check datascale --load=m'],
    flags: checkFlags('datascale', '10,000, 100,000, 1 million or 3 million keys of about 1 KiB'),
    load: async () => (await import('./check.js')).datascale,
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
    load: async () => (await import('./check.js')).perf,
  },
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
    load: async () => (await import('./make-mirror.js')).makeMirror,
  },
];
