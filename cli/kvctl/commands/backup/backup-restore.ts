// `backup restore`: creates a member's data directory from a continuous backup.

import { fullId } from '../../../../src/backup/repository/names.js';
import type { Repository } from '../../../../src/backup/repository/repository.js';
import { highestRevisionUsed, markRestored } from '../../../../src/backup/repository/restore-marks.js';
import { type BackupTarget, type OpenedBackup, openBackup } from '../../../../src/backup/repository/restore-point.js';
import type { Restored } from '../../../../src/backup/restore.js';
import type { SnapshotSource } from '../../../../src/backup/snapshot-source.js';
import { messageOf } from '../../../../src/errors.js';
import { refuse } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import type { Run } from '../../syntax/command-spec.js';
import { formatTime, timeFlag } from '../../syntax/point-in-time.js';
import { warn, write, writeError } from '../../text.js';
import {
  bumpOf,
  givenRevisionOf,
  hasSeveralMembers,
  type Opened,
  type RestoreFlags,
  restoreFrom,
} from '../snapshots/snapshot-restore.js';
import { asBackupExit, type BackupSourceFlags, openRepository } from './backup-target.js';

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
  const isFixed = target.revision !== undefined || FIXED_TIME.test(flags.toTime);
  if (!hasSeveralMembers(flags) || (isFixed && target.snapshot !== undefined)) return;
  const point =
    target.revision === undefined
      ? `--to-time=${formatTime(target.timeMs ?? range.end.timeMs)}`
      : `--to-revision=${target.revision}`;
  refuse(
    `all members must get the same state, and the backup may still grow: restore each of them with --from-snapshot=${fullId(range.full)} ${point}`,
  );
}

/** The backup before the restore. */
interface Backup {
  readonly repository: Repository;
  readonly highest: number;
}

/** Records the restore in the target, and warns if the revision that the operator has chosen was used before. */
async function record(flags: Flags, { repository, highest }: Backup, restored: Restored): Promise<void> {
  const { continuesAt, identity } = restored;
  const isGiven = givenRevisionOf(flags) !== undefined || flags.bumpRevision !== 'auto';
  if (isGiven && continuesAt < highest) {
    warn(
      `the cluster continues at revision ${continuesAt}, but revision ${highest} has been used. Unless this member joins a cluster that was restored with the same flags, revisions and fencing tokens repeat: restart all clients, or restore without --continue-at and --bump-revision`,
    );
  }
  await markRestored(repository, continuesAt, identity, new AbortController().signal).catch((error: unknown) => {
    warn(
      `the restore could not be recorded in the backup, so only the clock keeps the next one above it: ${messageOf(error)}`,
    );
  });
}

export const restore: Run = async (context, [location = '']) => {
  const isJson = printsJson(context);
  const flags = context.options<Flags>();
  const target = targetOf(flags);
  const reached = { history: '', snapshot: '', time: '', revision: 0 };
  let backup: Backup | undefined;
  const open = async (): Promise<Opened> => {
    const { signal } = new AbortController();
    const repository = await openRepository(context, location);
    const opened = await openBackup(repository, target, signal);
    checkRepeatable(flags, target, opened);
    const highest = await highestRevisionUsed(repository, signal);
    backup = { repository, highest };
    const { history, range } = opened;
    const source: SnapshotSource = {
      async *blocks() {
        for await (const block of opened.source.blocks()) {
          const { head } = block;
          const point = head && { time: formatTime(head.timeMs), revision: head.revision };
          if (point) Object.assign(reached, { history, snapshot: fullId(range.full), ...point });
          yield block;
        }
      },
      again: opened.source.again,
    };
    return { source, recorded: async () => ({ revision: highest, timeMs: range.end.timeMs }) };
  };
  const restored = await restoreFrom(flags, open).catch((error: unknown) => {
    throw asBackupExit(error);
  });
  const { continuesAt, keys, leases, identity } = restored;
  if (backup !== undefined) await record(flags, backup, restored);
  const clusterId = identity.clusterId.toString(16);
  const revision = reached.revision + bumpOf(flags);
  if (isJson) return write(`${JSON.stringify({ ...reached, revision, continuesAt, keys, leases, clusterId })}\n`);
  writeError(`it has every change that the backup had copied by ${reached.time}, up to revision ${reached.revision}\n`);
};
