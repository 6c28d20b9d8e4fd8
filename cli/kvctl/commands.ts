// Every command: how it is written, its help, its flags, and where it is carried out. What carries it
// out is loaded only when it is called: scripts start this program often.

import { ACCESS_COMMANDS, ACCESS_GROUPS } from './access-commands.js';
import type { Context } from './context.js';
import { Flag, switchFlag } from './flag.js';
import { PARTITION_COMMANDS, ROUTING_COMMANDS } from './partition-commands.js';
import { TOOL_COMMANDS, TOOL_GROUPS } from './tool-commands.js';

/** `positionals` are byte strings (text.ts). */
export type Run = (context: Context, positionals: readonly string[]) => Promise<void>;

export interface CommandSpec {
  /** With the group's name before it: `lease grant`. */
  readonly path: string;
  /** What follows the program's name. */
  readonly usage: string;
  readonly summary: string;
  readonly description?: string;
  readonly flags: readonly Flag[];
  /** It makes a change whose result has no message of etcd's: `-w protobuf` is refused before that, and not when it is printed. */
  readonly refusesProtobuf?: boolean;
  readonly load: () => Promise<Run>;
}

export interface GroupSpec {
  readonly path: string;
  readonly summary: string;
  /** Flags of all its commands. */
  readonly flags: readonly Flag[];
}

const PREFIX_HELP = (verb: string): string => `${verb} keys with matching prefix`;
const FROM_KEY_HELP = (verb: string): string =>
  `${verb} keys that are greater than or equal to the given key using byte compare`;

export const GROUPS: readonly GroupSpec[] = [
  ...ACCESS_GROUPS,
  ...TOOL_GROUPS,
  { path: 'alarm', summary: 'Alarm related commands', flags: [] },
  { path: 'completion', summary: 'Generate the autocompletion script for the specified shell', flags: [] },
  {
    path: 'endpoint',
    summary: 'Endpoint related commands',
    flags: [switchFlag('cluster', 'use all endpoints from the cluster member list')],
  },
  { path: 'lease', summary: 'Lease related commands', flags: [] },
  { path: 'member', summary: 'Membership related commands', flags: [] },
  { path: 'partition', summary: 'Partition related commands', flags: [] },
  { path: 'routing', summary: 'Routing rule related commands', flags: [] },
  { path: 'snapshot', summary: 'Manages etcd node snapshots', flags: [] },
];

const completion = (shell: 'bash' | 'zsh' | 'fish'): CommandSpec => ({
  path: `completion ${shell}`,
  usage: `completion ${shell}`,
  summary: `Generate the autocompletion script for ${shell}`,
  flags: [],
  load: async () => (await import('./commands/completion.js')).completion(shell),
});

const SNAPSHOT_KEY = new Flag('encryption-key-file', 'string', '', 'The key that the snapshot is encrypted with');

export const COMMANDS: readonly CommandSpec[] = [
  ...ACCESS_COMMANDS,
  ...TOOL_COMMANDS,
  {
    path: 'alarm disarm',
    usage: 'alarm disarm [flags]',
    summary: 'Disarms all alarms',
    flags: [],
    load: async () => (await import('./commands/alarm.js')).disarm,
  },
  {
    path: 'alarm list',
    usage: 'alarm list [flags]',
    summary: 'Lists all alarms',
    flags: [],
    load: async () => (await import('./commands/alarm.js')).list,
  },
  {
    path: 'compaction',
    usage: 'compaction [options] <revision> [flags]',
    summary: 'Compacts the event history in etcd',
    flags: [switchFlag('physical', "'true' to wait for compaction to physically remove all old revisions")],
    load: async () => (await import('./commands/compaction.js')).compaction,
  },
  completion('bash'),
  completion('fish'),
  completion('zsh'),
  {
    path: 'dashboard',
    usage: 'dashboard [flags]',
    summary: 'Prints the address of the page that shows the cluster',
    flags: [],
    load: async () => (await import('./commands/dashboard.js')).dashboard,
  },
  {
    path: 'defrag',
    usage: 'defrag [flags]',
    summary: 'Defragments the storage of the etcd members with given endpoints',
    flags: [
      switchFlag('cluster', 'use all endpoints from the cluster member list'),
      new Flag('data-dir', 'string', '', 'Optional. If present, defragments a data directory not in use by etcd.'),
    ],
    load: async () => (await import('./commands/defrag.js')).defrag,
  },
  {
    path: 'del',
    usage: 'del [options] <key> [range_end] [flags]',
    summary: 'Removes the specified key or range of keys [key, range_end)',
    flags: [
      switchFlag('from-key', FROM_KEY_HELP('delete')),
      switchFlag('prefix', PREFIX_HELP('delete')),
      switchFlag('prev-kv', 'return deleted key-value pairs'),
      switchFlag('range', 'confirm that a second argument is the end of a range; optional in kvctl'),
    ],
    load: async () => (await import('./commands/del.js')).del,
  },
  {
    path: 'downgrade-data',
    usage: 'downgrade-data --data-dir <dir>',
    summary: 'Makes the data directory of a stopped member one that an earlier release reads',
    flags: [
      new Flag('data-dir', 'string', '', 'Data directory of the member'),
      new Flag('data-format', 'int', '2', 'The newest data format that the earlier release reads: 2 or 4'),
    ],
    load: async () => (await import('./commands/downgrade-data.js')).downgradeData,
  },
  {
    path: 'elect',
    usage: 'elect <election-name> [proposal] [flags]',
    summary: 'Observes and participates in leader election',
    flags: [switchFlag('listen', 'observation mode', 'l')],
    load: async () => (await import('./commands/elect.js')).elect,
  },
  {
    path: 'endpoint hashkv',
    usage: 'endpoint hashkv [flags]',
    summary: 'Prints the KV history hash for each endpoint in --endpoints',
    flags: [new Flag('rev', 'int', '0', 'maximum revision to hash (default: all revisions)')],
    load: async () => (await import('./commands/endpoint.js')).hashKv,
  },
  {
    path: 'endpoint health',
    usage: 'endpoint health [flags]',
    summary: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
    flags: [],
    load: async () => (await import('./commands/endpoint.js')).health,
  },
  {
    path: 'endpoint status',
    usage: 'endpoint status [flags]',
    summary: 'Prints out the status of endpoints specified in `--endpoints` flag',
    description: [
      'When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.',
      'The items in the lists are endpoint, ID, version, db size, is leader, is learner, raft term, raft index, raft applied index, errors.',
    ].join('\n'),
    flags: [],
    load: async () => (await import('./commands/endpoint.js')).status,
  },
  {
    path: 'get',
    usage: 'get [options] <key> [range_end] [flags]',
    summary: 'Gets the key or a range of keys',
    flags: [
      new Flag('consistency', 'string', 'l', 'Linearizable(l) or Serializable(s)'),
      switchFlag('count-only', 'print the number of matching keys instead of the keys'),
      switchFlag('from-key', FROM_KEY_HELP('Get')),
      switchFlag('keys-only', 'Get only the keys'),
      new Flag('limit', 'int', '0', 'Maximum number of results'),
      new Flag('max-create-rev', 'int', '0', 'skip keys created after this revision'),
      new Flag('max-mod-rev', 'int', '0', 'skip keys last changed after this revision'),
      new Flag('min-create-rev', 'int', '0', 'skip keys created before this revision'),
      new Flag('min-mod-rev', 'int', '0', 'skip keys last changed before this revision'),
      new Flag(
        'max-staleness',
        'duration',
        '0s',
        'How old the answer may be, such as 500ms, so that the member that is asked can give it by itself (0: linearizable)',
      ),
      new Flag('order', 'string', '', 'Order of results; ASCEND or DESCEND (ASCEND by default)'),
      switchFlag('prefix', PREFIX_HELP('Get')),
      switchFlag('print-value-only', 'Only write values when using the "simple" output format'),
      new Flag('rev', 'int', '0', 'Specify the kv revision'),
      new Flag('sort-by', 'string', '', 'Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION'),
    ],
    load: async () => (await import('./commands/get.js')).get,
  },
  {
    path: 'lease grant',
    usage: 'lease grant <ttl> [flags]',
    summary: 'Creates leases',
    flags: [],
    load: async () => (await import('./commands/lease.js')).grant,
  },
  {
    path: 'lease keep-alive',
    usage: 'lease keep-alive [options] <leaseID> [flags]',
    summary: 'Keeps leases alive (renew)',
    flags: [switchFlag('once', 'Resets the keep-alive time to its original value and exits immediately')],
    load: async () => (await import('./commands/lease-keep-alive.js')).keepAlive,
  },
  {
    path: 'lease list',
    usage: 'lease list [flags]',
    summary: 'List all active leases',
    flags: [],
    load: async () => (await import('./commands/lease.js')).list,
  },
  {
    path: 'lease revoke',
    usage: 'lease revoke <leaseID> [flags]',
    summary: 'Revokes leases',
    flags: [],
    load: async () => (await import('./commands/lease.js')).revoke,
  },
  {
    path: 'lease timetolive',
    usage: 'lease timetolive <leaseID> [options] [flags]',
    summary: 'Get lease information',
    flags: [switchFlag('keys', 'Get keys attached to this lease')],
    load: async () => (await import('./commands/lease.js')).timeToLive,
  },
  {
    path: 'lock',
    usage: 'lock <lockname> [exec-command arg1 arg2 ...] [flags]',
    summary: 'Acquires a named lock',
    description:
      'With a command, the lock is held while that runs, and kvctl ends with its exit code, or with 128 and the number of\nthe signal that ended it. When the lock is lost, the command and all that it has started are sent SIGTERM, and\nSIGKILL after --kill-after; the same happens when kvctl is interrupted. Somebody else may hold the lock before they\nhave ended: what they write then is refused where it depends on the lock, whose key is in ETCD_LOCK_KEY and whose\ncreate revision, a fencing token, is in ETCD_LOCK_REV.',
    flags: [
      new Flag('kill-after', 'duration', '10s', 'How long a command may take to end once it is told to'),
      new Flag('permits', 'int', '1', 'How many may hold it at a time, if all of them say so'),
      switchFlag('shared', 'Hold it together with others that share it, as readers do'),
      switchFlag('try', 'Fail at once when the lock is taken'),
      new Flag('ttl', 'int', '10', 'timeout for session'),
    ],
    load: async () => (await import('./commands/lock.js')).lock,
  },
  {
    path: 'member add',
    usage: 'member add <memberName> [options] [flags]',
    summary: 'Adds a member into the cluster',
    flags: [
      switchFlag('learner', 'indicates if the new member is raft learner'),
      new Flag('peer-urls', 'string', '', 'comma separated peer URLs for the new member.'),
    ],
    load: async () => (await import('./commands/member.js')).add,
  },
  {
    path: 'member list',
    usage: 'member list [flags]',
    summary: 'Lists all members in the cluster',
    description: [
      'When --write-out is set to simple, this command prints out comma-separated member lists for each endpoint.',
      'The items in the lists are ID, Status, Name, Peer Addrs, Client Addrs, Is Learner.',
    ].join('\n'),
    flags: [
      new Flag('consistency', 'string', 's', 's: the list of one member, which needs no quorum; l: linearizable'),
    ],
    load: async () => (await import('./commands/member.js')).list,
  },
  {
    path: 'member promote',
    usage: 'member promote <memberID> [flags]',
    summary: 'Promotes a non-voting member in the cluster',
    description: 'Promotes a non-voting learner member to a voting one in the cluster.',
    flags: [],
    load: async () => (await import('./commands/member.js')).promote,
  },
  {
    path: 'member remove',
    usage: 'member remove <memberID> [flags]',
    summary: 'Removes a member from the cluster',
    flags: [],
    load: async () => (await import('./commands/member.js')).remove,
  },
  {
    path: 'member update',
    usage: 'member update <memberID> [options] [flags]',
    summary: 'Updates a member in the cluster',
    flags: [new Flag('peer-urls', 'string', '', 'comma separated peer URLs for the updated member.')],
    load: async () => (await import('./commands/member.js')).update,
  },
  {
    path: 'move-leader',
    usage: 'move-leader <transferee-member-id> [flags]',
    summary: 'Transfers leadership to another etcd cluster member.',
    flags: [],
    load: async () => (await import('./commands/move-leader.js')).moveLeader,
  },
  ...PARTITION_COMMANDS,
  {
    path: 'put',
    usage: 'put [options] <key> <value> (<value> can also be given from stdin) [flags]',
    summary: 'Puts the given key into the store',
    description: [
      'Puts the given key into the store.',
      '',
      "When <value> begins with '-', <value> is interpreted as a flag.",
      "Insert '--' for workaround:",
      '',
      '$ put <key> -- <value>',
      '$ put -- <key> <value>',
      '',
      "If <value> isn't given as a command line argument and '--ignore-value' is not specified,",
      'this command tries to read the value from standard input.',
      '',
      "If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,",
      'this command tries to read the value from standard input.',
      '',
      'For example,',
      '$ cat file | put <key>',
      'will store the content of the file to <key>.',
    ].join('\n'),
    flags: [
      switchFlag('ignore-lease', 'updates the key using its current lease'),
      switchFlag('ignore-value', 'updates the key using its current value'),
      new Flag('lease', 'string', '0', 'lease ID (in hexadecimal) to attach to the key'),
      switchFlag('prev-kv', 'return the previous key-value pair before modification'),
    ],
    load: async () => (await import('./commands/put.js')).put,
  },
  ...ROUTING_COMMANDS,
  {
    path: 'snapshot restore',
    usage: 'snapshot restore <filename> --data-dir {output dir} [options] [flags]',
    summary: 'Restores a snapshot to the data directory of a member of a new cluster',
    description: [
      'Run it for every member of the new cluster, with the same file and the same flags but --name, --data-dir and',
      '--initial-advertise-peer-urls. Then start kvd on each directory with these flags.',
      'The new cluster may have other members and another number of partitions than the old one.',
    ].join('\n'),
    flags: [
      new Flag('bump-revision', 'int', '0', 'Begin so many revisions above the snapshot; needs --mark-compacted'),
      new Flag('data-dir', 'string', '', 'Folder of the member, empty or not there yet; default <name>.etcd'),
      new Flag(
        'data-encryption-key-file',
        'string',
        '',
        'Encrypt the data directory with the key in this file, as kvd --encryption-key-file does',
      ),
      SNAPSHOT_KEY,
      new Flag('initial-advertise-peer-urls', 'string', 'http://localhost:2380', 'URLs for the other members'),
      new Flag('initial-cluster', 'string', 'default=http://localhost:2380', 'All members: name=URL,name=URL ...'),
      new Flag('initial-cluster-token', 'string', 'etcd-cluster', 'Keeps clusters with equal URLs apart'),
      switchFlag('mark-compacted', 'Clients that resume at old revisions are told to read everything anew'),
      new Flag('name', 'string', 'default', 'Name of the member'),
      new Flag(
        'partitions',
        'int or auto',
        '0',
        'Raft groups that share the keys of the new cluster; 0: as many as in the old one; auto: one, which it splits as it grows',
      ),
      new Flag('routing-rules', 'string', '', 'Which keys of the new cluster belong together, as in "cells/ +1"'),
      switchFlag('skip-hash-check', 'Not supported: a snapshot is only restored if all of it is whole'),
      new Flag('wal-dir', 'string', '', 'Directory for the Raft log; start the member with the same --wal-dir'),
    ],
    load: async () => (await import('./commands/snapshot-restore.js')).restore,
  },
  {
    path: 'snapshot save',
    usage: 'snapshot save <filename> [flags]',
    summary: 'Stores an etcd node backend snapshot to a given file',
    flags: [new Flag('encryption-key-file', 'string', '', 'Encrypt the snapshot with the key in this file')],
    load: async () => (await import('./commands/snapshot-save.js')).save,
  },
  {
    path: 'snapshot status',
    usage: 'snapshot status <filename> [flags]',
    summary: 'Gets backend snapshot status of a given file',
    description: [
      'When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.',
      'The items in the lists are hash, revision, total keys, total size.',
      'Total keys counts every version and every deletion that the file holds, not only the current keys.',
    ].join('\n'),
    flags: [SNAPSHOT_KEY],
    load: async () => (await import('./commands/snapshot-status.js')).status,
  },
  {
    path: 'top',
    usage: 'top [flags]',
    summary: 'Shows what members, partitions and keys are busy, until q is pressed',
    description: 'Where the output is no terminal, it is printed once, in any --write-out format.',
    flags: [
      new Flag('interval', 'duration', '1s', 'time between two looks'),
      switchFlag('prefixes', 'show which prefixes of keys change most; watches all keys'),
    ],
    load: async () => (await import('./commands/top.js')).top,
  },
  {
    path: 'txn',
    usage: 'txn [options] [flags]',
    summary: 'Txn processes all the requests in one transaction',
    flags: [switchFlag('interactive', 'Input transaction in interactive mode', 'i')],
    load: async () => (await import('./commands/txn.js')).txn,
  },
  {
    path: 'version',
    usage: 'version [flags]',
    summary: 'Prints the version of kvctl',
    flags: [],
    load: async () => (await import('./commands/version.js')).version,
  },
  {
    path: 'watch',
    usage: 'watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...] [flags]',
    summary: 'Watches events stream on keys or prefixes',
    flags: [
      switchFlag('interactive', 'Interactive mode', 'i'),
      switchFlag('prefix', 'Watch on a prefix if prefix is set'),
      switchFlag('prev-kv', 'get the previous key-value pair before the event happens'),
      switchFlag('progress-notify', 'print the current revision at intervals while nothing changes'),
      new Flag('rev', 'int', '0', 'Revision to start watching'),
    ],
    load: async () => (await import('./commands/watch.js')).watch,
  },
];

/** Commands of etcdctl that are refused, by name or by group, and why. */
export const REFUSED: Readonly<Record<string, string>> = {
  migrate: 'there is no v2 store to migrate from',
  'completion powershell': 'completion exists for bash, zsh and fish',
};
