// The key of a data directory that a restore creates.

import { keyNameOf } from '../../../../src/backup/copy-key.js';
import { refuse } from '../../exit.js';
import { writeError } from '../../text.js';
import type { CopyFlags } from './plaintext.js';
import { keysOf } from './snapshot-file.js';

export interface DirectoryKeyFlags extends CopyFlags {
  readonly dataEncryptionKeyFile: string;
}

/** By default, the keys that open the source. The first one encrypts the directory. Rejects with ConfigError or ExitError. */
export async function directoryKeysOf(flags: DirectoryKeyFlags): Promise<readonly Uint8Array[] | undefined> {
  const { dataEncryptionKeyFile, plaintext } = flags;
  if (dataEncryptionKeyFile === '') return plaintext ? undefined : keysOf(flags);
  if (plaintext) refuse('--plaintext and --data-encryption-key-file are mutually exclusive: give one');
  return keysOf(flags, dataEncryptionKeyFile);
}

export const reportDirectoryKey = ([key]: readonly Uint8Array[]): void =>
  writeError(
    `the directory is encrypted with the key ${keyNameOf(key)}: give kvd that key with --encryption-key-file\n`,
  );
