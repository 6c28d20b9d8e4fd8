// `backup restore`: creates a member's data directory from a continuous backup.

import { fullId } from '../../../src/backup/repository/names.js';
import { type BackupTarget, type OpenedBackup, openBackup } from '../../../src/backup/repository/restore-point.js';
import type { SnapshotSource } from '../../../src/backup/snapshot-source.js';
import { asBackupExit, type BackupSourceFlags, openRepository } from '../backup-target.js';
import type { Run } from '../command-spec.js';
import { onlyArgument, refuse } from '../exit.js';
import { printsJson } from '../plain-output.js';
import { formatTime, timeFlag } from '../point-in-time.js';
import { write, writeError } from '../text.js';
import { type RestoreFlags, restoreFrom } from './snapshot-restore.js';

interface Flags extends RestoreFlags, BackupSourceFlags {
  readonly fromSnapshot: string;
  readonly toRevision: number;
  readonly toTime: string;
}

/** A time that is the same on every machine and at every moment: a date with an offset from UTC. */
const FIXED_TIME = /^\d{4}-\d\d-\d\d[T ].*(?:Z|[+-]\d\d:?\d\d)$/i;

function targetOf({ history, fromSnapshot, toRevision, toTime }: Flags): BackupTarget {
  if (toRevision < 0) refuse(`--to-revision=${toRevision}: write 1 or more`);
  if (toRevision > 0 && toTime !== '') refuse('--to-time and --to-revision are mutually exclusive: give one');
  return {
    history: history || undefined,
    snapshot: fromSnapshot || undefined,
    revision: toRevision || undefined,
    timeMs: toTime === '' ? undefined : timeFlag('--to-time', toTime),
  };
}

/** Members that are restored to different points would reject each other, so this refuses before any is written. */
function checkRepeatable(flags: Flags, target: BackupTarget, { range }: OpenedBackup): void {
  const members = new Set(flags.initialCluster.split(',').map((member) => member.split('=')[0]));
  const isFixed = target.revision !== undefined || FIXED_TIME.test(flags.toTime);
  if (members.size === 1 || (isFixed && target.snapshot !== undefined)) return;
  const point =
    target.revision === undefined
      ? `--to-time=${formatTime(target.timeMs ?? range.end.timeMs)}`
      : `--to-revision=${target.revision}`;
  refuse(
    `all members must get the same state, and the backup may still grow: restore each of them with --from-snapshot=${fullId(range.full)} ${point}`,
  );
}

export const restore: Run = async (context, args) => {
  const location = onlyArgument(args, 'backup restore expects one argument: a directory or s3://BUCKET/FOLDER');
  const isJson = printsJson(context);
  const flags = context.options<Flags>();
  const target = targetOf(flags);
  const reached = { history: '', snapshot: '', time: '' };
  const open = async (): Promise<SnapshotSource> => {
    const opened = await openBackup(await openRepository(context, location), target, new AbortController().signal);
    checkRepeatable(flags, target, opened);
    const { source, history, range } = opened;
    return {
      async *blocks() {
        for await (const block of source.blocks()) {
          const { head } = block;
          if (head) Object.assign(reached, { history, snapshot: fullId(range.full), time: formatTime(head.timeMs) });
          yield block;
        }
      },
      get digest() {
        return source.digest;
      },
    };
  };
  const { revision, keys, leases, identity } = await restoreFrom(flags, open).catch((error: unknown) => {
    throw asBackupExit(error);
  });
  const clusterId = identity.clusterId.toString(16);
  if (isJson) write(`${JSON.stringify({ ...reached, revision, keys, leases, clusterId })}\n`);
  else writeError(`it has every change that the backup had copied by ${reached.time}\n`);
};
