// Help and flags of the commands for continuous backups.

import { exactly } from '../../syntax/arguments.js';
import type { CommandSpec, GroupSpec } from '../../syntax/command-spec.js';
import { Flag, switchFlag } from '../../syntax/flag.js';
import { RESTORE_FLAGS } from '../snapshots/restore-flags.js';

const TARGET =
  '<target> is a directory or s3://BUCKET/FOLDER. S3 credentials come from the standard AWS chain: the AWS_*\nvariables, a profile in ~/.aws, a web identity token, or a container or instance role.';
const S3_ENDPOINT = new Flag(
  's3-endpoint',
  'string',
  '',
  'URL of the S3 server; the default is AWS_ENDPOINT_URL or that of the AWS profile',
);

/** The flags of every command that reads a backup (backup-target.ts). */
export const BACKUP_SOURCE_FLAGS: readonly Flag[] = [
  new Flag('encryption-key-file', 'string', '', 'decrypt the backup with the keys in this file'),
  new Flag('history', 'string', '', 'which cluster to read if the backup has several; see "backup list"'),
  S3_ENDPOINT,
];

export const BACKUP_GROUPS: readonly GroupSpec[] = [
  { path: 'backup', summary: 'Backs up a cluster continuously and restores it to any moment', flags: [] },
];

export const BACKUP_COMMANDS: readonly CommandSpec[] = [
  {
    path: 'backup list',
    usage: 'backup list <target> [flags]',
    args: exactly(1, 'backup list expects one argument: a directory or s3://BUCKET/FOLDER'),
    summary: 'Shows the times and revisions that a backup can restore, its gaps and its full snapshots',
    description: `It needs no encryption key, and names the keys that restores need. Of several histories, it shows the latest last.\n${TARGET}`,
    examples: ['kvctl backup list /mnt/backup', 'kvctl backup list s3://backups/prod -w json'],
    flags: BACKUP_SOURCE_FLAGS,
    load: async () => (await import('./backup-inspect.js')).list,
  },
  {
    path: 'backup restore',
    usage: 'backup restore <target> --data-dir <dir> [flags]',
    args: exactly(1, 'backup restore expects one argument: a directory or s3://BUCKET/FOLDER'),
    summary: 'Creates the data directory for one member of a new cluster from a continuous backup',
    description: [
      'Without --to-time and --to-revision it restores the end of the backup, and fails if a gap precedes that.',
      'The result has all history since the full snapshot. It may need a higher --quota-backend-bytes until it is compacted.',
      'The cluster continues at a revision from the clock, above all that the target holds, so fencing tokens keep rising.',
      'The restore is recorded in the target, so that the next one continues above it. A read-only target causes a warning.',
      'The skipped revisions count as compacted, which makes running clients read their keys again.',
      'Run it for every member, as with "snapshot restore". The backup may still grow, so a cluster of several members',
      'needs --from-snapshot and a fixed point. Without them, the command prints the flags to use and changes nothing.',
      TARGET,
    ].join('\n'),
    examples: [
      "kvctl backup restore /mnt/backup --to-time='10 minutes ago' --data-dir=/var/lib/hexkeep",
      'kvctl backup restore s3://backups/prod --to-revision=120000 --data-dir=/var/lib/hexkeep',
    ],
    flags: [
      ...RESTORE_FLAGS,
      ...BACKUP_SOURCE_FLAGS,
      new Flag('from-snapshot', 'string', '', 'start from the full snapshot with this ID instead of the nearest one'),
      new Flag('to-revision', 'int', '0', 'restore the state at this revision'),
      new Flag('to-time', 'string', '', 'restore the state at this time, such as 2026-03-01T14:05:00Z or "1 hour ago"'),
    ].sort((a, b) => (a.title < b.title ? -1 : 1)),
    load: async () => (await import('./backup-restore.js')).restore,
  },
  {
    path: 'backup run',
    usage: 'backup run <target> [flags]',
    args: exactly(1, 'backup run expects one argument: a directory or s3://BUCKET/FOLDER'),
    summary: 'Writes full snapshots and a log of every change until it is interrupted',
    description: [
      'It continues an existing backup, and needs the root role. It exits if it cannot start, and retries failures after',
      'that. If the cluster is restored or forced, it continues in a new history in the same target.',
      'If it runs twice, the older process waits until the newer one stops. kvd --backup-target does the same job.',
      TARGET,
    ].join('\n'),
    examples: [
      'kvctl backup run /mnt/backup --retention=720h',
      'kvctl backup run s3://backups/prod --s3-endpoint=https://s3.eu-west-1.amazonaws.com --encryption-key-file=backup.key',
    ],
    flags: [
      new Flag('encryption-key-file', 'string', '', 'encrypt the backup with the first key in this file'),
      new Flag('full-interval', 'duration', '6h', 'time between full snapshots'),
      new Flag('listen-metrics-url', 'string', '', 'serve /metrics at this URL, such as http://127.0.0.1:2382'),
      switchFlag('plaintext', 'back up an encrypted cluster without a key'),
      new Flag('retention', 'duration', '168h', 'keep every moment of this period restorable; 0s keeps everything'),
      S3_ENDPOINT,
    ],
    load: async () => (await import('./backup-run.js')).run,
  },
  {
    path: 'backup verify',
    usage: 'backup verify <target> [flags]',
    args: exactly(1, 'backup verify expects one argument: a directory or s3://BUCKET/FOLDER'),
    summary: 'Reads a whole backup, and fails if it has a gap, a damaged object or a mix of two timelines',
    description: `It names every range of revisions that cannot be restored, or that lacks a partition.\n${TARGET}`,
    examples: ['kvctl backup verify /mnt/backup --encryption-key-file=backup.key'],
    flags: BACKUP_SOURCE_FLAGS,
    load: async () => (await import('./backup-inspect.js')).verify,
  },
];
