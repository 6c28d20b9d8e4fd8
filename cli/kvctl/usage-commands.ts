// Help and flags of the commands that show what fills and loads a cluster.

import { atMost } from './arguments.js';
import type { CommandSpec } from './command-spec.js';
import { Flag, switchFlag } from './flag.js';

const SEPARATOR = new Flag('separator', 'string', '/', 'the byte that ends a level of a key');

export const USAGE_COMMANDS: readonly CommandSpec[] = [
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
    load: async () => (await import('./commands/du.js')).du,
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
      switchFlag(
        'prefixes',
        'for etcd and releases before 0.1.0: watch all keys to show the prefixes that change most',
      ),
      SEPARATOR,
      new Flag('sort', 'string', 'load', 'load, reads, writes, sent, written or watches'),
      new Flag('window', 'duration', '1m', 'the time over which callers, prefixes and keys are averaged, at most 5m'),
    ],
    load: async () => (await import('./commands/top.js')).top,
  },
];
