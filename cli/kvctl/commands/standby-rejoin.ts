import { RpcError } from '../../../src/errors.js';
import { isUnimplemented } from '../../changes/etcd-client.js';
import { type RejoinOptions, rejoin } from '../../changes/rejoin.js';
import type { Run } from '../command-spec.js';
import { Exit, ExitError, refuse } from '../exit.js';
import { saveLostWrites } from '../lost-writes-file.js';
import { printsJson, writeLine } from '../plain-output.js';
import { untilInterrupted } from '../signals.js';
import { fromUtf8, toUtf8, warn, writeError } from '../text.js';
import { withFlagNames } from './standby.js';

export const standbyRejoin: Run = async (context, [given = '']) => {
  const file = toUtf8(given);
  const isJson = printsJson(context);
  const connection = await context.connection();
  const signal = untilInterrupted();
  let saved: object | undefined;
  const save: RejoinOptions['save'] = async (changes, { after, compactRevision }) => {
    if (file === '') refuse('name a file for the writes that only this cluster has: kvctl standby rejoin <file>');
    const count = await saveLostWrites(file, changes);
    saved = { file, changes: count, after_revision: after, compact_revision: compactRevision };
    if (!isJson) writeLine(`Saved ${count} ${count === 1 ? 'change' : 'changes'} after revision ${after} to ${file}`);
    if (compactRevision > 0)
      warn(
        `the history up to revision ${compactRevision} is compacted, so the file has only each key's last change of that period`,
      );
  };
  const onLoading = (): void =>
    writeError('Comparing the keys with the source; this continues if kvctl is interrupted\n');
  try {
    const { wasFollowing, revision } = await rejoin(connection, { save, onLoading, onProblem: warn, signal });
    if (isJson) writeLine(JSON.stringify({ already_following: wasFollowing, revision, saved }));
    else if (wasFollowing) writeLine('The cluster already follows its source, so nothing was changed');
    else writeLine(`Following the source from revision ${revision}`);
  } catch (error) {
    if (signal.aborted) throw new ExitError(Exit.interrupted, 'interrupted: run the command again to continue');
    if (isUnimplemented(error)) throw new ExitError(Exit.error, 'standby rejoin needs Hexkeep 0.4.0 or later');
    if (error instanceof RpcError) throw await context.failure(error, { text: withFlagNames });
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    throw new ExitError(Exit.error, fromUtf8(`could not write ${file}, so nothing was changed: ${message}`));
  }
};
