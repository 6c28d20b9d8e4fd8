import { lstatSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { keyNameOf } from '../../../../src/backup/copy-key.js';
import { mayStop } from '../../../../src/backup/standby/rejoin-checks.js';
import type { Connection } from '../../../../src/client/connection/connection.js';
import { sealFile } from '../../../../src/disk/encryption/sealed-file.js';
import { messageOf, RpcError } from '../../../../src/errors.js';
import { isUnimplemented } from '../../../../src/remote-cluster/etcd-client.js';
import { type RejoinOptions, rejoin } from '../../../../src/remote-cluster/rejoin.js';
import { sourceOver } from '../../../../src/remote-cluster/remote-source.js';
import { realRandom } from '../../../../src/runtime/real.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson, writeLine } from '../../output/plain-output.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, warn, writeError } from '../../text.js';
import { PartFile } from '../snapshots/part-file.js';
import { type CopyFlags, checkMayCopy, reportKey, sealingKeyOf } from '../snapshots/plaintext.js';
import { asExit } from '../snapshots/snapshot-file.js';
import { saveLostWrites } from './lost-writes-file.js';
import { type Shortage, shortageIn } from './snapshot-space.js';
import { stateText, withFlagNames } from './standby.js';

interface Flags extends CopyFlags {
  readonly force: boolean;
  readonly snapshotDir: string;
  readonly source: readonly string[];
}

/** Resolves to the file's path once it is durable. Each attempt gets a new name, so none replaces an earlier snapshot. */
async function saveSnapshotIn(folder: string, pieces: AsyncIterable<Uint8Array>): Promise<string> {
  const path = join(folder, `rejoin-${new Date().toISOString().replace(/[-:.]/g, '')}.db`);
  const file = await PartFile.create(path);
  try {
    for await (const piece of pieces) await file.append(piece);
    await file.complete();
  } finally {
    await file.close();
  }
  return path;
}

/** Refuses only if the snapshot is needed and cannot fit. In doubt, it warns. */
async function checkSpace(
  connection: Connection,
  folder: string,
  isNeeded: boolean,
  signal: AbortSignal,
): Promise<void> {
  const blocks = () => sourceOver(connection).base(signal);
  const shortage = await shortageIn(folder, blocks).catch((error: unknown): Shortage => {
    signal.throwIfAborted();
    return { isCertain: false, message: `the snapshot's size is unknown, so it may not fit: ${messageOf(error)}` };
  });
  if (shortage === undefined) return;
  if (isNeeded && shortage.isCertain)
    throw new ExitError(Exit.error, fromUtf8(`${shortage.message}. No key was changed`));
  warn(fromUtf8(shortage.message));
}

export const standbyRejoin: Run = async (context, [given = '']) => {
  const flags = context.options<Flags>();
  const { source, force } = flags;
  const file = toUtf8(given);
  const folder = toUtf8(flags.snapshotDir) || dirname(file);
  const isJson = printsJson(context);
  if (force && source.length === 0) refuse('--force needs --source');
  const bad = source.find((url) => !/^https?:\/\/[^/]+\/?$/.test(url));
  if (bad !== undefined) refuse(`--source takes URLs such as http://10.0.0.1:2379, not "${bad}"`);
  const key = await sealingKeyOf(flags).catch((error: unknown) => Promise.reject(asExit(error)));
  const connection = await context.connection();
  const signal = untilInterrupted();
  let saved: object | undefined;
  let snapshot: string | undefined;
  let isSpaceChecked = false;
  const checkEncryption = (): Promise<void> => checkMayCopy(connection, flags, 'the files of the rejoin', signal);
  const saveSnapshot: RejoinOptions['saveSnapshot'] = async (pieces) => {
    await checkEncryption();
    // A cluster that has already stopped may be loading, so only this call shows that it needs a snapshot.
    if (!isSpaceChecked) await checkSpace(connection, folder, true, signal);
    snapshot = await saveSnapshotIn(folder, key === undefined ? pieces : sealFile(pieces, key, realRandom));
    if (!isJson) writeLine(`Saved a complete snapshot to ${snapshot}`);
    if (key !== undefined) reportKey(fromUtf8(snapshot), keyNameOf(key));
  };
  const save: RejoinOptions['save'] = async (changes, { after, compactRevision }) => {
    if (file === '') return;
    const count = await saveLostWrites(file, changes, key);
    saved = { file, changes: count, after_revision: after, compact_revision: compactRevision };
    const plural = count === 1 ? '' : 's';
    const what =
      after > 0 ? `change${plural} after revision ${after}` : `key${plural} that the source lacks or has changed`;
    if (!isJson) writeLine(`Saved ${count} ${what} to ${file}`);
    if (key !== undefined) writeError(`${given} is encrypted too: read it with "kvctl decrypt"\n`);
    if (after > 0 && compactRevision > 0)
      warn(
        `the history up to revision ${compactRevision} is compacted, so the file has only each key's last change of that period`,
      );
  };
  const beforeStop: RejoinOptions['beforeStop'] = async (status) => {
    // No interrupted attempt can have written the file, because the cluster has not stopped yet.
    if (file !== '' && lstatSync(file, { throwIfNoEntry: false }) !== undefined)
      throw new ExitError(Exit.error, `${given} exists: name a new file. Nothing was changed`);
    if (!mayStop(status, source)) return;
    // Whatever keeps the member from answering is reported by the rejoin, which asks again before it saves.
    await checkEncryption().catch((error: unknown) => (error instanceof RpcError ? undefined : Promise.reject(error)));
    // A standby that has not stopped may turn out to follow this source already, and then saves nothing.
    const isNeeded = stateText(status) !== 'following';
    await checkSpace(connection, folder, isNeeded, signal);
    isSpaceChecked = isNeeded;
  };
  const onLoading = (): void =>
    writeError('Comparing the keys with the source; this continues if kvctl is interrupted\n');
  try {
    // The first step may stop a cluster that serves or copies, so a wrong path must fail before it.
    if (source.length > 0 || file !== '' || flags.snapshotDir !== '')
      for (const path of [folder, ...(file === '' ? [] : [dirname(file)])]) await access(`${path}/`, constants.W_OK);
    const options = { source, force, beforeStop, saveSnapshot, save, onLoading, onProblem: warn, signal };
    const { wasFollowing, revision } = await rejoin(connection, options);
    if (isJson) writeLine(JSON.stringify({ already_following: wasFollowing, revision, saved, snapshot }));
    else if (wasFollowing) writeLine('The cluster already follows its source, so nothing was changed');
    else writeLine(`Following the source from revision ${revision}`);
  } catch (error) {
    if (signal.aborted) throw new ExitError(Exit.interrupted, 'interrupted: run the command again to continue');
    if (isUnimplemented(error))
      throw new ExitError(Exit.error, 'standby rejoin needs Hexkeep, and the server is etcd or an older release');
    if (error instanceof RpcError) throw await context.failure(error, { text: withFlagNames });
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    throw new ExitError(
      Exit.error,
      fromUtf8(
        `could not save the cluster's data, so no key was changed: ${message}. Check <file> and --snapshot-dir, and run the command again: the cluster may have stopped already`,
      ),
    );
  }
};
