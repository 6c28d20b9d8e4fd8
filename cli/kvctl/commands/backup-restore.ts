// `backup restore`: creates a member's data directory from a continuous backup.

import { Continuation, continuationAfter, type MemberRestore } from '../../../src/backup/continuation.js';
import { fullId } from '../../../src/backup/repository/names.js';
import { type BackupTarget, type OpenedBackup, openBackup } from '../../../src/backup/repository/restore-point.js';
import type { SnapshotSource } from '../../../src/backup/snapshot-source.js';
import { messageOf } from '../../../src/errors.js';
import { asBackupExit, type BackupSourceFlags, openRepository } from '../backup-target.js';
import type { Run } from '../command-spec.js';
import { refuse } from '../exit.js';
import { printsJson } from '../plain-output.js';
import { formatTime, timeFlag } from '../point-in-time.js';
import { automaticRestorePoint } from '../restore-record.js';
import { warn, write, writeError } from '../text.js';
import { hasSeveralMembers, type Opened, type RestoreFlags, restoreFrom } from './snapshot-restore.js';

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
function checkRepeatable(
  flags: Flags,
  target: BackupTarget,
  { range }: OpenedBackup,
  continueAt: number | undefined,
): void {
  const isFixed = (target.revision !== undefined || FIXED_TIME.test(flags.toTime)) && flags.continueAt !== 'auto';
  if (!hasSeveralMembers(flags) || (isFixed && target.snapshot !== undefined)) return;
  const point =
    target.revision === undefined
      ? `--to-time=${formatTime(target.timeMs ?? range.end.timeMs)}`
      : `--to-revision=${target.revision}`;
  const continuation = continueAt === undefined ? '' : ` --continue-at=${continueAt}`;
  refuse(
    `all members must get the same state, and the backup may still grow: restore each of them with --from-snapshot=${fullId(range.full)} ${point}${continuation}`,
  );
}

/** The revision at which the cluster continues. Undefined if --bump-revision decides it. */
async function continuationOf(
  { continueAt, bumpRevision }: Flags,
  { revision, highest }: Continuation,
  { range }: OpenedBackup,
  dataDir: string,
): Promise<number | undefined> {
  if (continueAt === 'auto') return automaticRestorePoint({ revision: highest, timeMs: range.end.timeMs }, dataDir);
  return bumpRevision > 0 ? undefined : continueAt || revision;
}

function memberRestoreOf(flags: Flags, { snapshot, revision, timeMs }: BackupTarget, history: string): MemberRestore {
  const cluster = [flags.initialClusterToken, ...flags.initialCluster.split(',').sort()];
  return { plan: JSON.stringify([history, snapshot, revision, timeMs, cluster]), member: flags.name };
}

/** Records the restore in the target, and warns if its revisions may be issued twice. */
async function record(flags: Flags, continuation: Continuation, continuesAt: number): Promise<void> {
  const overlap = continuation.overlapAt(continuesAt);
  const { repeated = continuesAt } = continuation;
  if (overlap !== undefined) {
    warn(
      `the cluster continues at revision ${continuesAt}, but ${overlap}. Unless this member joins a cluster that was restored with the same flags, revisions and fencing tokens repeat: restart all clients, or restore without --continue-at and --bump-revision`,
    );
  } else if (repeated !== continuesAt && hasSeveralMembers(flags)) {
    warn(
      `this member has been restored to this point before, so this is a new cluster: restore the other members again too. To join the earlier cluster instead, restore this member with --continue-at=${repeated}`,
    );
  }
  await continuation.record(continuesAt, new AbortController().signal).catch((error: unknown) => {
    warn(
      `the member is restored, but that could not be recorded in the backup: ${messageOf(error)}. If you restore again before the backup has copied from this cluster, pass --continue-at=${continuationAfter(continuesAt)}`,
    );
  });
}

export const restore: Run = async (context, [location = '']) => {
  const isJson = printsJson(context);
  const flags = context.options<Flags>();
  const target = targetOf(flags);
  const reached = { history: '', snapshot: '', time: '', revision: 0 };
  let continuation: Continuation | undefined;
  const open = async (dataDir: string): Promise<Opened> => {
    const { signal } = new AbortController();
    const repository = await openRepository(context, location);
    const opened = await openBackup(repository, target, signal);
    continuation = await Continuation.read(repository, memberRestoreOf(flags, target, opened.history), signal);
    const continueAt = await continuationOf(flags, continuation, opened, dataDir);
    checkRepeatable(flags, target, opened, continueAt);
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
    return { source, continueAt };
  };
  const restored = await restoreFrom(flags, open).catch((error: unknown) => {
    throw asBackupExit(error);
  });
  const { revision: continuesAt, keys, leases, identity } = restored;
  if (continuation !== undefined) await record(flags, continuation, continuesAt);
  const clusterId = identity.clusterId.toString(16);
  const revision = reached.revision + flags.bumpRevision;
  if (isJson) return write(`${JSON.stringify({ ...reached, revision, continuesAt, keys, leases, clusterId })}\n`);
  writeError(`it has every change that the backup had copied by ${reached.time}, up to revision ${reached.revision}\n`);
  if (continuesAt > revision + 1) {
    writeError(`revisions ${revision + 1} to ${continuesAt - 1} count as compacted (--continue-at=${continuesAt})\n`);
  }
};
