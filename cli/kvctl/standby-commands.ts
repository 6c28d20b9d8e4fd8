// Help and flags of `kvctl standby`.

import { atMost, none } from './arguments.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { Flag, switchFlag } from './flag.js';

export const STANDBY_GROUPS: readonly GroupSpec[] = [
  { path: 'standby', summary: 'Inspects a standby cluster, and changes which cluster serves', flags: [] },
];

export const STANDBY_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'standby promote',
    usage: 'standby promote [flags]',
    args: none('standby commands accept no arguments'),
    summary: 'Stops following the source and makes the standby writable',
    description: [
      'The command checks that the standby has all revisions, leases and users, and that no client writes or renews a',
      'lease at the source during --quiet-period. Every lease gets its full TTL.',
      'With --fence-source, the source first gets a CORRUPT alarm and refuses writes, so none can be lost afterwards.',
      'The alarm stays even if the promotion fails: "kvctl alarm disarm" at the source removes it.',
      'A Hexkeep source stops serving when it learns of the promotion, unless --detach is given.',
      'A promotion cannot be undone, and may complete even if kvctl is interrupted. Running it again is harmless.',
    ].join('\n'),
    examples: ['kvctl standby promote --fence-source', 'kvctl standby promote --force --mark-compacted'],
    flags: [
      new Flag(
        'bump-revision',
        'count or auto',
        'auto',
        "with --force: skip this many revisions; auto skips all that the source's clients may have seen",
      ),
      switchFlag('detach', 'with --force: become an independent copy, as for a drill; the source keeps serving'),
      switchFlag('fence-source', 'first make the source refuse writes; the quiet period may then end early'),
      switchFlag('force', 'do not contact the source; changes that were not copied are lost'),
      switchFlag('mark-compacted', 'with --force: compact all history, so that watchers must read the keys again'),
      new Flag('quiet-period', 'duration', '25s', 'how long the source must be without writes and keep-alives'),
      new Flag('timeout', 'duration', '30s', 'how long the standby may take to catch up, besides the quiet period'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./commands/standby.js')).promote,
  },
  {
    path: 'standby rejoin',
    usage: 'standby rejoin [<file>] [flags]',
    args: atMost(1, 'standby rejoin accepts one argument: the file for the lost writes'),
    summary: 'Makes a cluster that has returned after a forced promotion the standby',
    description: [
      'Run it at the returned cluster. It saves the writes that only this cluster has to <file>, in the format of',
      '"kvctl changes", and never overwrites a file. Then the cluster replaces the keys that differ, and follows the promoted one.',
      'Until that is complete, it serves no keys and cannot be promoted. Its history is compacted afterwards.',
      'The command also reloads a standby whose source has compacted the changes that it lacks. That needs no file.',
      'If it fails or is interrupted, run it again: that is always safe.',
    ].join('\n'),
    examples: ['kvctl standby rejoin lost-writes.jsonl --endpoints=old-1:2379'],
    flags: [],
    refusesProtobuf: true,
    load: async () => (await import('./commands/standby-rejoin.js')).standbyRejoin,
  },
  {
    path: 'standby status',
    usage: 'standby status [flags]',
    args: none('standby commands accept no arguments'),
    summary: 'Shows how far a standby has copied its source',
    description: 'The exit code is 1 if the standby cannot copy its source, or could not take over from it.',
    examples: ['kvctl standby status', 'kvctl standby status -w json'],
    flags: [],
    refusesProtobuf: true,
    load: async () => (await import('./commands/standby.js')).status,
  },
  {
    path: 'standby switchover',
    usage: 'standby switchover [flags]',
    args: none('standby commands accept no arguments'),
    summary: 'Makes the standby take over from its source while clients keep running',
    description: [
      'Run it at the standby. The source, which must be Hexkeep, then refuses its clients, and the standby copies the last',
      'changes and becomes writable. No write is lost. Sessions, locks and watches of a RegionalClient continue.',
      'The source keeps its data and becomes the standby, so the same command there fails back.',
      'If it fails or is interrupted, run it again: that is always safe.',
    ].join('\n'),
    examples: ['kvctl standby switchover --endpoints=standby-1:2379'],
    flags: [
      new Flag(
        'max-pause',
        'duration',
        '0s',
        "give up if clients would wait longer; the default is half of the shortest lease's TTL, and at least 2s",
      ),
      switchFlag('require-swap', 'fail instead of warning if the source could not follow this cluster afterwards'),
      new Flag('timeout', 'duration', '30s', 'how long the standby may take to catch up'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./commands/standby.js')).switchover,
  },
];
