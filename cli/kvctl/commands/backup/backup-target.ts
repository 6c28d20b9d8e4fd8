// Opens the backup that a command's argument and BACKUP_SOURCE_FLAGS name.

import { ReplayError } from '../../../../src/backup/changes/replay.js';
import type { Repository } from '../../../../src/backup/repository/repository.js';
import { StoreError } from '../../../../src/runtime/object-store.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import { openTarget } from '../../../kvd/backup-target.js';
import type { Context } from '../../context.js';
import { Exit, ExitError } from '../../exit.js';
import { fromUtf8, toUtf8 } from '../../text.js';
import { allKeysOf, asExit } from '../snapshots/snapshot-file.js';

export interface BackupSourceFlags {
  readonly encryptionKeyFile: string;
  readonly history: string;
  readonly s3Endpoint: string;
}

/** `location` is a byte string. Rejects with ConfigError. */
export async function openRepository(context: Context, location: string): Promise<Repository> {
  const flags = context.options<BackupSourceFlags>();
  const texts = { location: toUtf8(location), s3Endpoint: toUtf8(flags.s3Endpoint) };
  return openTarget({ ...texts, keys: await allKeysOf(flags), endpointFlag: '--s3-endpoint' }, context.env);
}

/** Converts an error of a backup to an ExitError. Other errors are returned unchanged. */
export function asBackupExit(error: unknown): unknown {
  if (!(error instanceof StoreError || error instanceof ReplayError)) return asExit(error);
  return new ExitError(Exit.error, fromUtf8(escapeControlCharacters(error.message)));
}
