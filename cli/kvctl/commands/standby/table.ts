// Help and flags of `kvctl standby`.

import { atMost, none } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';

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
      'A Hexkeep source stops serving when it learns of the promotion, unless --detach is given. With --force, the command',
      'reports whether it has stopped, could not be reached, or still serves. A copy of a standby needs --detach.',
      'A promotion cannot be undone, and may complete even if kvctl is interrupted. Running it again is harmless.',
    ].join('\n'),
    examples: ['kvctl standby promote --fence-source', 'kvctl standby promote --force'],
    flags: [
      new Flag(
        'bump-revision',
        'count or auto',
        'auto',
        'with --force: skip this many revisions, which then count as compacted; auto skips all that clients may have seen',
      ),
      switchFlag('detach', 'with --force: become an independent copy, as for a drill; the source keeps serving'),
      switchFlag('fence-source', 'first make the source refuse writes; the quiet period may then end early'),
      switchFlag('force', 'do not wait for the source; changes that were not copied are lost'),
      switchFlag('mark-compacted', 'with --force: also compact the history before the skipped revisions'),
      new Flag('quiet-period', 'duration', '25s', 'how long the source must be without writes and keep-alives'),
      new Flag('timeout', 'duration', '30s', 'how long the standby may take to catch up, besides the quiet period'),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./standby.js')).promote,
  },
  {
    path: 'standby rejoin',
    usage: 'standby rejoin [<file>] [flags]',
    args: atMost(1, 'standby rejoin accepts one argument: the file for the lost writes'),
    summary: 'Saves the data of a cluster, and makes it the standby of another one',
    description: [
      'Run it at the cluster that gives up its data. It first saves a complete snapshot as rejoin-TIME.db. Then the cluster',
      'replaces the keys that differ, and follows the source. Until that is complete, it serves no keys and cannot be promoted.',
      'A superseded cluster knows its source, and so does a standby whose source has compacted what it lacks.',
      'Any other needs --source. If it serves, it then stops.',
      '<file> gets a list of the writes that the source seems to lack, in the format of "kvctl changes". No file is overwritten.',
      'If it fails or is interrupted, run it again: that is always safe.',
    ].join('\n'),
    examples: [
      'kvctl standby rejoin lost-writes.jsonl --endpoints=old-1:2379',
      'kvctl standby rejoin --source=http://new-1:2379 --endpoints=old-1:2379',
    ],
    flags: [
      new Flag('encryption-key-file', 'string', '', 'encrypt the snapshot and <file> with the key in this file'),
      switchFlag(
        'force',
        'with --source: accept a source that looks like a mistake, such as an empty, unrelated, restored, detached or outdated one',
      ),
      switchFlag('plaintext', 'save the data of an encrypted cluster without a key'),
      new Flag(
        'snapshot-dir',
        'string',
        '',
        "where to save the snapshot; the default is <file>'s folder, or the current one",
      ),
      new Flag('source', 'list', '', "client URLs of the cluster to follow, as this cluster's members reach it"),
    ],
    refusesProtobuf: true,
    load: async () => (await import('./standby-rejoin.js')).standbyRejoin,
  },
  {
    path: 'standby status',
    usage: 'standby status [flags]',
    args: none('standby commands accept no arguments'),
    summary: 'Shows how far a standby has copied its source',
    description:
      'The exit code is 1 if the standby cannot copy its source, or could not take over from it, or if both clusters serve.',
    examples: ['kvctl standby status', 'kvctl standby status -w json'],
    flags: [],
    refusesProtobuf: true,
    load: async () => (await import('./standby.js')).status,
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
    load: async () => (await import('./standby.js')).switchover,
  },
];
