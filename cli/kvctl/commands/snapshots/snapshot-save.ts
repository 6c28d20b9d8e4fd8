import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { MaintenanceService } from '../../../../proto/gen/rpc.js';
import { responsesOf } from '../../../../src/client/connection/responses.js';
import { sealFile } from '../../../../src/disk/encryption/sealed-file.js';
import { clientErrors } from '../../../../src/errors.js';
import { realRandom } from '../../../../src/runtime/real.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { withProgress } from '../../output/progress.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, write, writeError } from '../../text.js';
import { warnOfMissing } from './missing-partitions.js';
import { PartFile } from './part-file.js';
import { type CopyFlags, checkMayCopy, hasChosen, reportKey, sealingKeyOf } from './plaintext.js';
import { type Destination, destinationOfStale, inspectSnapshot, type SavedSnapshot } from './saved-snapshot.js';
import { asExit } from './snapshot-file.js';
import type { OfflineFlags } from './snapshot-save-offline.js';

const SHA256_BYTES = 32;
/** The snapshot data before the checksum is a multiple of this size. */
const BLOCK_BYTES = 512;

const goReason = (error: NodeJS.ErrnoException): string =>
  ({
    ENOENT: 'no such file or directory',
    EACCES: 'permission denied',
    EISDIR: 'is a directory',
    EFBIG: 'file too large',
    ENOSPC: 'no space left on device',
  })[error.code ?? ''] ?? error.message;

/** Verifies a snapshot stream, whose last 32 bytes must be the SHA-256 of all bytes before them. */
class ChecksumVerifier {
  readonly #sha = createHash('sha256');
  #tail: Buffer = Buffer.alloc(0);
  #bytes = 0;

  /** Hashes the chunks and yields them unchanged. */
  async *watch(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      this.#add(piece);
      yield piece;
    }
  }

  #add(piece: Uint8Array): void {
    this.#bytes += piece.length;
    const all = Buffer.concat([this.#tail, piece]);
    const cut = Math.max(0, all.length - SHA256_BYTES);
    this.#sha.update(all.subarray(0, cut));
    this.#tail = Buffer.from(all.subarray(cut));
  }

  isWhole(): boolean {
    return this.#bytes % BLOCK_BYTES === SHA256_BYTES && this.#sha.digest().equals(this.#tail);
  }
}

export const save: Run = async (context, [name = '']) => {
  const { dataDir, walDir, dataEncryptionKeyFile, dryRun, acceptDataLoss } = context.options<OfflineFlags>();
  if (dataDir.length > 0) return (await import('./snapshot-save-offline.js')).saveOffline(context, toUtf8(name));
  if (walDir.length > 0 || dataEncryptionKeyFile !== '' || dryRun) {
    refuse('--wal-dir, --data-encryption-key-file and --dry-run need --data-dir');
  }
  const endpoints = await context.endpoints();
  const client = await context.client();
  if (endpoints.length !== 1)
    throw new ExitError(
      Exit.interrupted,
      `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`,
    );
  const flags = context.options<CopyFlags>();
  const key = await sealingKeyOf(flags).catch((error: unknown) => Promise.reject(asExit(error)));
  const path = toUtf8(name);
  if (isDirectory(path))
    throw new ExitError(Exit.interrupted, `${name} is a directory: name the snapshot file to write`);
  const signal = untilInterrupted();
  const file = await PartFile.create(path).catch((error: NodeJS.ErrnoException) => {
    throw new ExitError(Exit.interrupted, `could not open ${path}.part (open ${path}.part: ${goReason(error)})`);
  });
  const checksum = new ChecksumVerifier();
  let isStale = false;
  async function* download(): AsyncGenerator<Uint8Array> {
    const request = { plaintext: hasChosen(flags) };
    const waiting = { signal, interrupted: clientErrors.snapshotCanceled };
    for await (const response of responsesOf(
      await context.connection(),
      MaintenanceService.snapshot,
      request,
      waiting,
    )) {
      isStale ||= response.unconfirmed === true;
      yield response.blob;
    }
  }
  let saved: SavedSnapshot;
  let destination: Destination = { path };
  try {
    const pieces = checksum.watch(acceptDataLoss ? await ofReachablePartitions(context, signal) : download());
    await withProgress('Saving', 'bytes', async (progress) => {
      // The database size only estimates the file's size. Without it the bar still shows the bytes saved.
      const status = process.stderr.isTTY ? await client.maintenance.status().catch(() => undefined) : undefined;
      let bytes = 0;
      for await (const piece of key === undefined ? pieces : sealFile(pieces, key, realRandom)) {
        await file.append(piece);
        bytes += piece.length;
        progress.update(bytes, status?.dbSize);
      }
    });
    if (!checksum.isWhole()) throw new Error('the snapshot is incomplete: its checksum does not match; save it again');
    saved = await inspectSnapshot(file.partPath, flags);
    // Members of 0.6.0 say it only in the file. [compat:peer]
    isStale ||= saved.head?.unconfirmed === true;
    if (isStale) destination = await destinationOfStale(path, saved.revision ?? 0, flags);
    await file.complete(destination.path);
  } catch (error) {
    if (error instanceof ExitError) throw error;
    if (signal.aborted) throw new ExitError(Exit.interrupted, 'the save was interrupted, and its file was removed');
    const failure = error as NodeJS.ErrnoException;
    if (failure.syscall === undefined) throw new ExitError(Exit.interrupted, await context.reason(error));
    throw new ExitError(Exit.interrupted, `could not write ${name}: ${fromUtf8(goReason(failure))}`);
  } finally {
    await file.close();
  }
  write(`Snapshot saved at ${fromUtf8(destination.path)}\n`);
  if (saved.keyName !== undefined) reportKey('The snapshot', saved.keyName);
  warnOfMissing('the snapshot', saved.head?.missing ?? []);
  if (destination.failure !== undefined) throw destination.failure;
  if (isStale) {
    writeError(
      `Warning: the member has no quorum: the snapshot is of revision ${saved.revision}, and lacks any later writes, even acknowledged ones\n`,
    );
  }
};

/** Maintenance.Snapshot never leaves a partition out, because etcd's clients could not be told. */
async function ofReachablePartitions(context: Context, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
  const { sourceOver } = await import('../../../../src/remote-cluster/remote-source.js');
  const { encodeSnapshot, SnapshotFormat } = await import('../../../../src/backup/snapshot-file.js');
  const connection = await context.connection();
  await checkMayCopy(connection, context.options<CopyFlags>(), 'a snapshot with --accept-data-loss', signal);
  const source = sourceOver(connection, undefined, { skipsUnreachable: true });
  return encodeSnapshot(source.base(signal), SnapshotFormat.withMovedKeys);
}

/** Other problems with the path are reported when the file is opened. */
function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
