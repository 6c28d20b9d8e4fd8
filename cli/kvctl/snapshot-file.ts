// Reads files written by `snapshot save`.

import { createReadStream } from 'node:fs';
import { access } from 'node:fs/promises';
import { SnapshotReader } from '../../src/backup/snapshot-file.js';
import { openFile } from '../../src/disk/encryption/sealed-file.js';
import { ConfigError, CorruptionError } from '../../src/errors.js';
import { realRandom } from '../../src/runtime/real.js';
import { keysInFile } from '../kvd/encryption-key.js';
import { Exit, ExitError } from './exit.js';
import { fromUtf8, toUtf8, writeError } from './text.js';

const READ_BYTES = 1024 * 1024;

/** The key flag of the commands that read or write a snapshot. */
export interface KeyFlag {
  readonly encryptionKeyFile: string;
}

/** Returns the keys in --encryption-key-file, or undefined if the flag is not set. Rejects with ConfigError. */
export async function keysOf({ encryptionKeyFile }: KeyFlag): Promise<readonly Uint8Array[] | undefined> {
  return encryptionKeyFile === '' ? undefined : keysInFile(toUtf8(encryptionKeyFile));
}

/** Opens the file that an argument names. */
export async function openSnapshot(argument: string, flag: KeyFlag): Promise<SnapshotReader> {
  const path = toUtf8(argument);
  // The file is read later. A wrong name must fail now, before a restore creates the data directory.
  await access(path);
  const keys = await keysOf(flag);
  const onPlain = (): void => {
    if (keys !== undefined) writeError(`${argument} is not encrypted: --encryption-key-file has no effect\n`);
  };
  return new SnapshotReader(path, openFile(path, piecesOf(path), keys, realRandom, onPlain));
}

/** Opens the file only when the first chunk is requested. An earlier error would have no listener. */
async function* piecesOf(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path, { highWaterMark: READ_BYTES });
}

/** Converts a file, configuration or corruption error to an ExitError. Other errors are returned unchanged. */
export function asExit(error: unknown): unknown {
  const { code, path, syscall } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT' && (syscall === 'open' || syscall === 'access') && path !== undefined) {
    return new ExitError(Exit.error, fromUtf8(`open ${path}: no such file or directory`));
  }
  if (!(error instanceof ConfigError || error instanceof CorruptionError || syscall !== undefined)) return error;
  return new ExitError(Exit.error, fromUtf8((error as Error).message));
}
