// Help and flags of the commands that monitor and diagnose a cluster.

import { atMost, exactly } from '../../syntax/arguments.js';
import type { CommandSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

const SEPARATOR = new Flag('separator', 'string', '/', 'the byte that ends a level of a key');

export const MONITORING_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'doctor',
    usage: 'doctor [flags]',
    summary: 'Checks every member, and says what is wrong and what to do',
    description: [
      'It changes nothing and needs no quorum. One reachable endpoint is enough.',
      'It also checks the ownership groups, queues, outboxes and sagas that it finds.',
      'With authentication enabled it needs the root role.',
      'Exit codes: 0 healthy, 6 warnings, 7 critical problems, 2 no endpoint is reachable, 1 any other failure.',
    ].join('\n'),
    examples: ['kvctl doctor', 'kvctl doctor -w json', 'kvctl doctor --bundle=support.tar.gz'],
    flags: [
      new Flag(
        'bundle',
        'string',
        '',
        'also write logs, settings and metrics to this .tar.gz file, without secrets or values',
      ),
      new Flag('skip-recipes', 'bool', 'false', 'check only the members, as before maintenance'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./doctor.js')).doctor,
  },
  {
    path: 'profile',
    usage: 'profile <file> [flags]',
    args: exactly(1, 'profile command needs one argument: the file to write'),
    summary: 'Records a CPU profile of one member',
    description: [
      "--endpoints must name exactly one member. Open the file in Chrome's developer tools or in speedscope.",
      'It needs the root role or, without authentication, a member that was started with --enable-pprof.',
    ].join('\n'),
    examples: ['kvctl profile node1.cpuprofile --duration=30s --endpoints=10.0.0.1:2379'],
    flags: [new Flag('duration', 'duration', '10s', 'how long to record, at most 1m')],
    refusesProtobuf: true,
    load: async () => (await import('./profile.js')).profile,
  },
  {
    path: 'du',
    usage: 'du [prefix] [flags]',
    args: atMost(1, 'du command accepts at most one argument: a prefix'),
    summary: 'Shows which prefixes take the most space',
    description:
      'Live is the current keys and values. History is what a compaction would free. Total counts toward the space quota.\nThe server scans all partitions in the background, and counts only the keys that you may read.',
    examples: ['kvctl du', 'kvctl du /registry/ --depth=2 --sort=history', 'kvctl du --separator=: -w json'],
    flags: [
      switchFlag('bytes', 'show sizes in bytes'),
      new Flag('depth', 'count', '1', 'levels to show below the prefix, at most 6'),
      new Flag('limit', 'count', '20', 'entries to show for each prefix'),
      switchFlag('refresh', 'scan again, even if the server has a recent result'),
      SEPARATOR,
      new Flag('sort', 'string', 'total', 'total, live, history or keys'),
    ],
    load: async () => (await import('./du.js')).du,
  },
  {
    path: 'top',
    usage: 'top [prefix] [flags]',
    args: atMost(1, 'top command accepts at most one argument: a prefix'),
    summary: 'Shows the load by member, caller, prefix, key and partition until q is pressed',
    description:
      'Load is bytes in both directions plus 256 for each request, so that a few huge ranges outweigh many small requests.\nA user without the root role sees only their own requests.\nIf the output is not a terminal, it prints one sample, in any --write-out format. It then exits with 1 if a member is missing.',
    examples: ['kvctl top', 'kvctl top /registry/ --sort=writes --window=5m', 'kvctl top --once -w json'],
    flags: [
      new Flag('depth', 'count', '1', 'levels below the prefix by which keys are grouped, at most 6'),
      new Flag('interval', 'duration', '1s', 'time between samples'),
      new Flag('limit', 'count', '10', 'callers, prefixes and keys to show'),
      switchFlag('once', 'print one sample, even on a terminal'),
      switchFlag('prefixes', 'for etcd: watch all keys to show the prefixes that change most'),
      SEPARATOR,
      new Flag('sort', 'string', 'load', 'load, reads, writes, sent, written or watches'),
      new Flag('window', 'duration', '1m', 'the time over which callers, prefixes and keys are averaged, at most 5m'),
    ],
    load: async () => (await import('./top.js')).top,
  },
  {
    path: 'dashboard',
    usage: 'dashboard [flags]',
    summary: "Prints the URL of the cluster's web dashboard",
    examples: ['xdg-open "$(kvctl dashboard)"'],
    flags: [],
    load: async () => (await import('./dashboard.js')).dashboard,
  },
];
