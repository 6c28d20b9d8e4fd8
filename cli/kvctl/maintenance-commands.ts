// Help and flags of the commands for members, storage, snapshots and monitoring.

import { atLeast, exactly, none, usingOnly } from './arguments.js';
import type { CommandSpec, GroupSpec } from './command-spec.js';
import { ETCDUTL_TIMEOUT, Flag, switchFlag } from './flag.js';
import { RESTORE_FLAGS } from './restore-flags.js';

const CLUSTER = switchFlag('cluster', 'contact every member instead of only --endpoints');
const SNAPSHOT_KEY = new Flag('encryption-key-file', 'string', '', 'decrypt the snapshot with the key in this file');
const MEMBER = '<member> is a name or a hexadecimal ID, as "member list" shows them.';

export const MAINTENANCE_GROUPS: readonly GroupSpec[] = [
  { path: 'alarm', summary: 'Shows and clears alarms about full or corrupt storage', flags: [] },
  { path: 'endpoint', summary: 'Inspects members one by one', flags: [CLUSTER] },
  { path: 'member', summary: 'Shows and changes the members of the cluster', flags: [] },
  { path: 'snapshot', summary: 'Backs up and restores a cluster', flags: [] },
];

const alarm = async () => import('./commands/alarm.js');
const endpoint = async () => import('./commands/endpoint.js');
const member = async () => import('./commands/member.js');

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
    load: async () => (await import('./commands/compaction.js')).compaction,
  },
  {
    path: 'dashboard',
    usage: 'dashboard [flags]',
    summary: "Prints the URL of the cluster's web dashboard",
    examples: ['xdg-open "$(kvctl dashboard)"'],
    flags: [],
    load: async () => (await import('./commands/dashboard.js')).dashboard,
  },
  {
    path: 'decrypt',
    usage: 'decrypt <file> --encryption-key-file <key file> [flags]',
    args: exactly(1, 'decrypt expects one argument: an encrypted file'),
    summary: "Prints the plaintext of an encrypted snapshot, or of a rejoin's list of lost writes",
    description: 'If the file is damaged, the output is incomplete and the exit code is 1.',
    examples: ['kvctl decrypt lost-writes.jsonl --encryption-key-file=data.key'],
    flags: [new Flag('encryption-key-file', 'string', '', 'decrypt the file with the keys in this file')],
    load: async () => (await import('./commands/decrypt.js')).decrypt,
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
    load: async () => (await import('./commands/defrag.js')).defrag,
  },
  {
    path: 'downgrade-data',
    usage: 'downgrade-data --data-dir <dir> [flags]',
    summary: "Converts a stopped member's data directory for an earlier release",
    examples: ['kvctl downgrade-data --data-dir=/var/lib/hexkeep --data-format=4'],
    flags: [
      new Flag('data-dir', 'string', '', "the member's data directory"),
      new Flag('data-format', 'int', '2', 'the newest data format that the earlier release reads: 2 or 4'),
    ],
    load: async () => (await import('./commands/downgrade-data.js')).downgradeData,
  },
  {
    path: 'endpoint hashkv',
    usage: 'endpoint hashkv [flags]',
    args: usingOnly(0),
    summary: "Prints a hash of each endpoint's keys, to compare members",
    examples: ['kvctl endpoint hashkv --cluster --rev=120000'],
    flags: [new Flag('rev', 'int', '0', 'hash the keys at this revision; 0 is the latest')],
    load: async () => (await endpoint()).hashKv,
  },
  {
    path: 'endpoint health',
    usage: 'endpoint health [flags]',
    args: usingOnly(0),
    summary: 'Tests whether each endpoint reaches a quorum and has no alarm',
    examples: ['kvctl endpoint health --cluster'],
    flags: [],
    load: async () => (await endpoint()).health,
  },
  {
    path: 'endpoint status',
    usage: 'endpoint status [flags]',
    args: usingOnly(0),
    summary: 'Shows the version, size and Raft position of each endpoint',
    description:
      'Columns: endpoint, member ID, version, database size, leader or not, learner or not, Raft term, Raft index,\napplied index, errors. --output-version=3.6 has the columns of etcdctl 3.6.',
    examples: ['kvctl endpoint status --cluster -w table'],
    flags: [],
    load: async () => (await endpoint()).status,
  },
  {
    path: 'member add',
    usage: 'member add <name> --peer-urls <URLs> [flags]',
    args: atLeast(1, 'member name not provided'),
    summary: 'Registers a new member and prints the settings to start it with',
    examples: ['kvctl member add node4 --peer-urls=http://10.0.0.4:2380'],
    flags: [
      switchFlag('learner', 'the member does not vote until "member promote"'),
      new Flag('peer-urls', 'string', '', 'URLs at which other members reach it, separated by commas'),
    ],
    load: async () => (await member()).add,
  },
  {
    path: 'member list',
    usage: 'member list [flags]',
    args: usingOnly(0),
    summary: 'Prints each member with its ID and URLs',
    description: 'Columns: ID, started or not, name, peer URLs, client URLs, learner or not.',
    examples: ['kvctl member list -w table'],
    flags: [new Flag('consistency', 'string', 's', "s: one member's view, which needs no quorum; l: linearizable")],
    load: async () => (await member()).list,
  },
  {
    path: 'member promote',
    usage: 'member promote <member> [flags]',
    args: exactly(1, 'member ID is not provided'),
    summary: 'Lets a learner vote',
    description: MEMBER,
    examples: ['kvctl member promote node4'],
    flags: [],
    load: async () => (await member()).promote,
  },
  {
    path: 'member remove',
    usage: 'member remove <member> [flags]',
    args: exactly(1, 'member ID is not provided'),
    summary: 'Takes a member out of the cluster permanently',
    description: MEMBER,
    examples: ['kvctl member remove node2'],
    flags: [],
    load: async () => (await member()).remove,
  },
  {
    path: 'member update',
    usage: 'member update <member> --peer-urls <URLs> [flags]',
    args: exactly(1, 'member ID is not provided'),
    summary: 'Changes the peer URLs of a member',
    description: MEMBER,
    examples: ['kvctl member update node2 --peer-urls=http://10.0.1.2:2380'],
    flags: [new Flag('peer-urls', 'string', '', 'the new URLs, separated by commas')],
    load: async () => (await member()).update,
  },
  {
    path: 'move-leader',
    usage: 'move-leader <member> [flags]',
    args: exactly(1, 'move-leader command needs 1 argument'),
    summary: 'Makes another member the leader',
    description: `${MEMBER}\n--endpoints must include the current leader.\nIf <member> does not vote in a partition, another voter takes over that partition.`,
    examples: ['kvctl move-leader node3'],
    flags: [],
    load: async () => (await import('./commands/move-leader.js')).moveLeader,
  },
  {
    path: 'reset-root-password',
    usage: 'reset-root-password --data-dir <dir> --root-password-file <file> [flags]',
    args: none('reset-root-password takes no arguments'),
    summary: "Replaces root's forgotten password, using the data directory of one stopped member",
    description: [
      'The member sets the password for the whole cluster when it next starts and has a quorum. No data is lost, and the',
      'other members keep running. Run this as the user that owns the data directory.',
    ].join('\n'),
    examples: ['kvctl reset-root-password --data-dir=/var/lib/hexkeep --root-password-file=password.txt'],
    flags: [
      new Flag('data-dir', 'string', '', "the member's data directory"),
      new Flag('data-encryption-key-file', 'string', '', 'the keys of an encrypted data directory'),
      new Flag('root-password-file', 'string', '', 'a file whose first line is the new password'),
    ],
    load: async () => (await import('./commands/reset-root-password.js')).resetRootPassword,
  },
  {
    path: 'snapshot export',
    usage: 'snapshot export <file> <etcd file> [flags]',
    args: exactly(2, 'snapshot export requires two arguments: the snapshot, and the file to write'),
    summary: 'Converts a snapshot to a file that etcd can restore',
    description: [
      'It keeps revisions, history, leases, users and roles, and lists what etcd will not have.',
      'etcd cannot verify passwords that were set in Hexkeep, unless kvd ran with --snapshot-format=etcd.',
      'It needs free space for twice the size of <etcd file> in the same directory.',
    ].join('\n'),
    examples: ['kvctl snapshot export backup.db etcd.db --root-password-file=root.txt'],
    flags: [
      switchFlag('disable-auth', 'disable authentication in the exported file; users and roles are kept'),
      SNAPSHOT_KEY,
      switchFlag('plaintext', 'export an encrypted snapshot, although the new file is not encrypted'),
      new Flag('root-password-file', 'string', '', "set root's password in etcd to the first line of this file"),
    ],
    load: async () => (await import('./commands/snapshot-export.js')).exportSnapshot,
  },
  {
    path: 'snapshot restore',
    usage: 'snapshot restore <file> --data-dir <dir> [flags]',
    args: exactly(1, 'snapshot restore requires exactly one argument'),
    summary: 'Creates the data directory for one member of a new cluster from a snapshot',
    description: [
      'Run it for every member, with the same file and the same flags except --name, --data-dir and',
      '--initial-advertise-peer-urls. Then start kvd on each directory with these flags.',
      'Each member may also use its own snapshot, if nothing changed in the cluster while they were saved.',
      'The new cluster may differ from the old one in its members and its number of partitions.',
      'The cluster continues at a revision from the clock, so fencing tokens keep rising, and clients that resume a watch',
      'read their keys again. .hexkeep-restores beside the file records it. --bump-revision=0 keeps the exact revisions.',
      'The file may also be a snapshot of etcd 3.4 to 3.7. If a restore is interrupted, run it again.',
    ].join('\n'),
    examples: ['kvctl snapshot restore backup.db --data-dir=/var/lib/hexkeep'],
    flags: [
      ETCDUTL_TIMEOUT,
      ...RESTORE_FLAGS,
      SNAPSHOT_KEY,
      switchFlag('skip-hash-check', "accept a copy of etcd's member/snap/db, which has no checksum"),
    ].sort((a, b) => (a.title < b.title ? -1 : 1)),
    load: async () => (await import('./commands/snapshot-restore.js')).restore,
  },
  {
    path: 'snapshot save',
    usage: 'snapshot save <file> [flags]',
    args: exactly(1, 'snapshot save expects one argument'),
    summary: 'Downloads a backup of the whole cluster',
    description: [
      '--endpoints must name exactly one member. An existing <file> is replaced once the download is complete.',
      'A snapshot from a member without a quorum, or from stopped members, never replaces one of a later revision.',
      'It is then saved as <file>.revision-N, and the exit code is 1.',
      "The snapshot of an encrypted member is encrypted with the member's key.",
      'With --data-dir it reads stopped members instead, without changing them, and shows what may be lost.',
      'That needs space for a temporary copy of the directories next to <file>.',
      'If their state is damaged, --accept-data-loss saves the intact keys without history, and lists the others.',
      'Values that may be outdated are saved separately, in <file>.unconfirmed.',
    ].join('\n'),
    examples: [
      'kvctl snapshot save backup.db --endpoints=10.0.0.1:2379',
      'kvctl snapshot save rescue.db --data-dir=/mnt/node1 --data-dir=/mnt/node4 --dry-run',
    ],
    flags: [
      switchFlag('accept-data-loss', 'save the rest if a partition is unreachable, damaged, or in no --data-dir'),
      new Flag('data-dir', 'list', '', 'read the data directory of a stopped member; may be repeated'),
      new Flag('data-encryption-key-file', 'string', '', 'decrypt the data directories with the keys in this file'),
      switchFlag('dry-run', 'with --data-dir: only show what may be lost'),
      new Flag('encryption-key-file', 'string', '', "encrypt the snapshot with the key in this file, not the member's"),
      switchFlag('plaintext', 'do not encrypt the snapshot of an encrypted member'),
      new Flag('wal-dir', 'list', '', 'the WAL directory of each --data-dir, in the same order'),
    ],
    load: async () => (await import('./commands/snapshot-save.js')).save,
  },
  {
    path: 'snapshot status',
    usage: 'snapshot status <file> [flags]',
    args: exactly(1, 'snapshot status requires exactly one argument'),
    summary: 'Verifies a snapshot file and summarises its contents',
    description:
      'Columns: hash, revision, total keys, total size.\nTotal keys counts every version and deletion in the file, not only the current keys.\nFor a file in the format of etcd, the figures are those of etcdctl 3.4 and 3.5.',
    examples: ['kvctl snapshot status backup.db -w table'],
    flags: [SNAPSHOT_KEY, ETCDUTL_TIMEOUT],
    load: async () => (await import('./commands/snapshot-status.js')).status,
  },
];
