// `snapshot save --data-dir`: writes a snapshot from the data directories of stopped members.

import { existsSync, statSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { SnapshotBlock } from '../../../../proto/gen/snapshot.js';
import { keyNameOf } from '../../../../src/backup/copy-key.js';
import { type MemberCopy, withStoppedMembers } from '../../../../src/backup/offline/stopped-members.js';
import type { GroupReport, SurvivingData } from '../../../../src/backup/offline/surviving-data.js';
import type { Rescue } from '../../../../src/backup/rescue/rescue.js';
import { encodeSnapshot } from '../../../../src/backup/snapshot-file.js';
import { identityFileIn } from '../../../../src/data-directory/member-identity.js';
import { sealFile } from '../../../../src/disk/encryption/sealed-file.js';
import { copyStoppedFolder, replaceCopiedStore } from '../../../../src/disk/os/member-copy.js';
import { createScratchFolder, type ScratchFolder } from '../../../../src/disk/os/scratch-folder.js';
import { syncFolder } from '../../../../src/disk/os/sync.js';
import { ConfigError, CorruptionError } from '../../../../src/errors.js';
import { createRealRuntime } from '../../../../src/node/real-runtime.js';
import { realRandom } from '../../../../src/runtime/real.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { withProgress } from '../../output/progress.js';
import type { Report } from '../../output/report.js';
import { untilInterrupted } from '../../process/signals.js';
import { fromUtf8, toUtf8, warn, writeError } from '../../text.js';
import { withDataKeyFlag } from './data-key-flag.js';
import { type CopyFlags, reportKey, sealingKeyOf } from './plaintext.js';
import { withLosses } from './rescue-report.js';
import { destinationOfStale } from './saved-snapshot.js';
import { asExit, keysOf } from './snapshot-file.js';

export interface OfflineFlags extends CopyFlags {
  readonly dataDir: readonly string[];
  readonly walDir: readonly string[];
  readonly dataEncryptionKeyFile: string;
  readonly dryRun: boolean;
  readonly acceptDataLoss: boolean;
}

const reportOf = (groups: readonly GroupReport[]): Report => ({
  header: undefined,
  title: 'partitions',
  records: groups.map(({ group, dataDir, revision, uncommittedEntries, mayBreakTransactions, mayBeLost }) => [
    ['partition', group],
    ['data_dir', fromUtf8(dataDir)],
    ['revision', revision],
    ['uncommitted_entries', uncommittedEntries],
    ['may_break_transactions', mayBreakTransactions],
    ['may_be_lost', mayBeLost],
  ]),
  picture: groups
    .map(({ group, dataDir, mayBeLost }) => {
      const name = group === 0 ? 'system group' : `partition ${group}`;
      return `${name}: ${dataDir === '' ? 'in no directory' : `from ${fromUtf8(dataDir)}`}; may lose ${mayBeLost}\n`;
    })
    .join(''),
});

async function writeSnapshot(
  data: Pick<SurvivingData, 'revision' | 'format' | 'blocks'>,
  file: string,
  key: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { revision } = data;
  await withProgress('Saving', 'revisions', async (progress) => {
    async function* blocks(): AsyncGenerator<SnapshotBlock> {
      for await (const block of data.blocks()) {
        signal.throwIfAborted();
        progress.update(block.events.at(-1)?.kv?.modRevision ?? 0, revision);
        yield block;
      }
    }
    const pieces = encodeSnapshot(blocks(), data.format);
    await writeFile(file, key === undefined ? pieces : sealFile(pieces, key, realRandom), { mode: 0o600, flush: true });
  });
}

/** Errors name the copies, which the operator does not know. */
function withOriginalPaths(error: unknown, originals: ReadonlyMap<string, string>): unknown {
  if (Error.isError(error))
    for (const [copy, original] of originals) error.message = error.message.replaceAll(copy, () => original);
  return error;
}

/** The folder in which a repair keeps the state that it has replaced: the data directory, and the store within it. */
const REPLACED_STATE = /^(.*)\/(member\/state(?:[./]encrypted)?)\/damaged$/;
const replacedStateIn = (folder: string): readonly string[] => REPLACED_STATE.exec(resolve(folder))?.slice(1) ?? [];

const isDamagedState = (error: unknown): error is CorruptionError =>
  error instanceof CorruptionError && /(?:^|-data\/)member\/state/.test(error.file);

function checkAccepted(data: SurvivingData, { acceptDataLoss }: OfflineFlags): void {
  const { missing } = data;
  if (data.report().every(({ group, dataDir }) => group === 0 || dataDir === '')) {
    throw new ConfigError('the directories have no replica of any partition: add the --data-dir of another member');
  }
  if (missing.length > 0 && !acceptDataLoss) {
    throw new ConfigError(
      `no directory has partition ${missing.join(', ')}: add the --data-dir of a member that has a replica, or pass --accept-data-loss to save the rest`,
    );
  }
  if (data.isLoadingStandby && !acceptDataLoss) {
    throw new ConfigError(
      'this standby has not completed its first load: save its source instead, or pass --accept-data-loss',
    );
  }
}

export async function saveOffline(context: Context, path: string): Promise<void> {
  const { dataDir, acceptDataLoss } = context.options<OfflineFlags>();
  const isReplaced = dataDir.some((folder) => replacedStateIn(folder).length > 0);
  if (isReplaced && !acceptDataLoss)
    refuse('a state that a repair has replaced can only be read with --accept-data-loss');
  const signal = untilInterrupted();
  try {
    await save(context, path, signal, isReplaced).catch((error: unknown) => {
      if (isReplaced || !isDamagedState(error)) throw error;
      if (!acceptDataLoss) {
        error.message += ' To save the keys that are intact, pass --accept-data-loss.';
        throw error;
      }
      warn(fromUtf8(error.message.replace(error.remedy, 'Saving the keys that are intact, without their history.')));
      return save(context, path, signal, true);
    });
  } catch (error) {
    if (signal.aborted && error === signal.reason)
      throw new ExitError(Exit.interrupted, 'interrupted; no snapshot was saved');
    throw asExit(error);
  }
}

/** Each attempt needs its own copies, because opening a damaged LevelDB can spread the damage. */
async function save(context: Context, path: string, signal: AbortSignal, isDamaged: boolean): Promise<void> {
  const flags = context.options<OfflineFlags>();
  const [dataDirs, walDirs] = [flags.dataDir.map(toUtf8), flags.walDir.map(toUtf8)];
  if (walDirs.length > 0 && walDirs.length !== dataDirs.length)
    refuse('give one --wal-dir for each --data-dir, in the same order');
  const printer = await context.printer();
  const originals = new Map<string, string>();
  let folder: ScratchFolder | undefined;
  try {
    const keys = await keysOf(flags, flags.dataEncryptionKeyFile);
    const key = (await sealingKeyOf(flags)) ?? (flags.plaintext ? undefined : keys?.[0]);
    const wrong = dataDirs.find((dataDir) => !existsSync(identityFileIn(replacedStateIn(dataDir)[0] ?? dataDir)));
    if (wrong !== undefined) throw new ConfigError(`${wrong} is not the data directory of a member`);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      throw new ConfigError(`${path} is a directory: name the snapshot file to write`);
    folder = await createScratchFolder(`${path}.part-`);
    const scratch = folder.path;
    const copies: MemberCopy[] = [];
    for (const [i, original] of dataDirs.entries()) {
      const [dataDir, wal] = [join(scratch, `${i}-data`), walDirs[i] ?? ''];
      const walDir = wal === '' ? undefined : join(scratch, `${i}-wal`);
      const [root = original, replaced] = replacedStateIn(original);
      await copyStoppedFolder(join(root, 'member'), join(dataDir, 'member'), signal);
      if (replaced !== undefined) await replaceCopiedStore(original, join(dataDir, replaced), signal);
      if (walDir !== undefined) await copyStoppedFolder(wal, walDir, signal);
      originals.set(dataDir, root).set(join(scratch, `${i}-wal`), wal);
      copies.push({ dataDir, walDir, original, damage: replaced ? 'replaced' : isDamaged ? 'found' : undefined });
    }
    const part = join(scratch, 'snapshot');
    const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr', unsafeNoFsync: true });
    const write = async (data: SurvivingData, rescue: Rescue | undefined): Promise<void> => {
      const [{ revision }, { format }] = [data, rescue ?? data];
      const [report, losses] = [reportOf(data.report()), rescue?.losses];
      // Otherwise the report waits until all data has been read: damage would lead to a second one.
      if (!flags.acceptDataLoss) printer.report(report);
      checkAccepted(data, flags);
      const blocks = () => (rescue ?? data).blocks();
      if (flags.dryRun) for await (const _ of blocks()) signal.throwIfAborted();
      else await writeSnapshot({ revision, format, blocks }, part, key, signal);
      if (flags.acceptDataLoss) printer.report(losses ? withLosses(report, losses) : report);
      if (flags.dryRun) return;
      const { path: saved, failure } = await destinationOfStale(path, revision, flags);
      if (rescue !== undefined && losses?.some(({ kind }) => kind === 'unconfirmed')) {
        const unconfirmed = {
          revision: losses.length + 1,
          format: rescue.unconfirmedFormat,
          blocks: () => rescue.unconfirmedBlocks(),
        };
        await writeSnapshot(unconfirmed, `${part}.unconfirmed`, key, signal);
        await rename(`${part}.unconfirmed`, `${saved}.unconfirmed`);
        writeError(fromUtf8(`Last known values of the unconfirmed keys saved at ${saved}.unconfirmed\n`));
      }
      await rename(part, saved);
      await syncFolder(dirname(path));
      writeError(fromUtf8(`Snapshot of revision ${revision} saved at ${saved}\n`));
      if (key !== undefined) reportKey('The snapshot', keyNameOf(key));
      if (failure !== undefined) throw failure;
    };
    await withStoppedMembers(copies, keys && { keys: async () => keys }, runtime, write);
  } catch (error) {
    throw withOriginalPaths(withDataKeyFlag(error), originals);
  } finally {
    await folder?.remove();
  }
}
