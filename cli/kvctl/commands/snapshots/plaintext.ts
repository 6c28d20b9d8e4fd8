// Decides how kvctl writes a copy of encrypted data: with a key, or as plaintext because --plaintext asks for it.

import { ChangesService } from '../../../../proto/gen/changes.js';
import type { Connection } from '../../../../src/client/connection/connection.js';
import { ConfigError } from '../../../../src/errors.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { writeError } from '../../text.js';
import { type KeyFlag, keysOf } from './snapshot-file.js';

export interface CopyFlags extends KeyFlag {
  readonly plaintext: boolean;
}

/** The key in --encryption-key-file, for a file that the command writes. Rejects with ConfigError or ExitError. */
export async function sealingKeyOf(flags: CopyFlags): Promise<Uint8Array | undefined> {
  if (flags.plaintext && flags.encryptionKeyFile !== '')
    refuse('--plaintext and --encryption-key-file are mutually exclusive: give one');
  return (await keysOf(flags))?.[0];
}

/** Whether the flags say how to store the data. A member never hands out its own key. */
export const hasChosen = ({ plaintext, encryptionKeyFile }: CopyFlags): boolean =>
  plaintext || encryptionKeyFile !== '';

export const plaintextRefusal = (keyName: string, what: string): ConfigError =>
  new ConfigError(
    `the member encrypts its data with the key ${keyName}, but ${what} would be plaintext: give that key or another one with --encryption-key-file, or pass --plaintext`,
  );

/** Rejects with ExitError if `what` would have the data of an encrypted member as plaintext. */
export async function checkMayCopy(
  connection: Connection,
  flags: CopyFlags,
  what: string,
  signal: AbortSignal,
): Promise<void> {
  if (hasChosen(flags)) return;
  const { encryptionKey } = await connection.unary(ChangesService.status, {}, 'read', { signal });
  if (encryptionKey !== '') throw new ExitError(Exit.error, plaintextRefusal(encryptionKey, what).message);
}

/** `what` is a byte string. */
export const reportKey = (what: string, keyName: string): void =>
  writeError(`${what} is encrypted with the key ${keyName}, and cannot be read without it\n`);
