// Reading a file that `snapshot save` has written.

import { createReadStream } from 'node:fs';
import { SnapshotReader } from '../../src/backup/snapshot-file.js';
import { openFile } from '../../src/disk/encryption/sealed-file.js';
import { ConfigError, CorruptionError } from '../../src/errors.js';
import { realRandom } from '../../src/runtime/real.js';
import { keysInFile } from '../kvd/encryption-key.js';
import { Exit, ExitError } from './exit.js';
import { fromUtf8, toUtf8, writeError } from './text.js';

const READ_BYTES = 1024 * 1024;

/** Of the commands that read or write one. */
export interface KeyFlag {
  readonly encryptionKeyFile: string;
}

/** Undefined: there is none. Rejects with ConfigError. */
export async function keysOf({ encryptionKeyFile }: KeyFlag): Promise<readonly Uint8Array[] | undefined> {
  return encryptionKeyFile === '' ? undefined : keysInFile(toUtf8(encryptionKeyFile));
}

/** Opens the file that an argument names. */
export async function openSnapshot(argument: string, flag: KeyFlag): Promise<SnapshotReader> {
  const path = toUtf8(argument);
  const keys = await keysOf(flag);
  const onPlain = (): void => {
    if (keys !== undefined) writeError(`${argument} is not encrypted: --encryption-key-file has no effect\n`);
  };
  return new SnapshotReader(path, openFile(path, piecesOf(path), keys, realRandom, onPlain));
}

/** Opens it when the first piece is asked for: an error before that would have nobody to hear of it. */
async function* piecesOf(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path, { highWaterMark: READ_BYTES });
}

/** What went wrong with a file or with a command line, as the program's end; anything else as it is. */
export function asExit(error: unknown): unknown {
  const { code, path, syscall } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT' && syscall === 'open' && path !== undefined) {
    return new ExitError(Exit.error, fromUtf8(`open ${path}: no such file or directory`));
  }
  if (!(error instanceof ConfigError || error instanceof CorruptionError || syscall !== undefined)) return error;
  return new ExitError(Exit.error, fromUtf8((error as Error).message));
}
