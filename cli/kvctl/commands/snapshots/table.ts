// Help and flags of the commands for snapshot files.

import { exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { ETCDUTL_TIMEOUT, Flag, switchFlag } from '../../syntax/flag.js';
import { RESTORE_FLAGS } from './restore-flags.js';

export const SNAPSHOT_GROUPS: readonly GroupSpec[] = [
  { path: 'snapshot', summary: 'Backs up and restores a cluster', flags: [] },
];

const SNAPSHOT_KEY = new Flag('encryption-key-file', 'string', '', 'decrypt the snapshot with the key in this file');

export const SNAPSHOT_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'decrypt',
    usage: 'decrypt <file> --encryption-key-file <key file> [flags]',
    args: exactly(1, 'decrypt expects one argument: an encrypted file'),
    summary: "Prints the plaintext of an encrypted snapshot, or of a rejoin's list of lost writes",
    description: 'If the file is damaged, the output is incomplete and the exit code is 1.',
    examples: ['kvctl decrypt lost-writes.jsonl --encryption-key-file=data.key'],
    flags: [new Flag('encryption-key-file', 'string', '', 'decrypt the file with the keys in this file')],
    load: async () => (await import('./decrypt.js')).decrypt,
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
    load: async () => (await import('./snapshot-export.js')).exportSnapshot,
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
    load: async () => (await import('./snapshot-restore.js')).restore,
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
    load: async () => (await import('./snapshot-save.js')).save,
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
    load: async () => (await import('./snapshot-status.js')).status,
  },
];
