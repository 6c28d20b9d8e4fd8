// The file in which `kvctl reset-root-password` leaves root's new password hash for the member's next start.

import { KeyRing } from '../disk/encryption/data-keys.js';
import { EncryptedDisk } from '../disk/encryption/encrypted-disk.js';
import { keyFileIn } from '../disk/encryption/open-disk.js';
import { ConfigError } from '../errors.js';
import type { Disk, Runtime } from '../runtime/ports.js';
import { LockedDirectory } from '../storage/locked-directory.js';
import { identityFileIn, passwordResetIn } from './member-identity.js';

/** `keys` are the operator's keys, if the directory is encrypted. Rejects with ConfigError if the member is running. */
export async function writePasswordReset(
  dataDir: string,
  hash: string,
  keys: readonly Uint8Array[] | undefined,
  { disk, random }: Runtime,
): Promise<void> {
  if (!(await disk.exists(identityFileIn(dataDir))))
    throw new ConfigError(`${dataDir} is not the data directory of a member`);
  const directory = await LockedDirectory.lock({ dataDir }, disk);
  try {
    const ring = await KeyRing.open(
      { disk, random, file: keyFileIn(dataDir), isNested: directory.hasNestedStore },
      keys,
    );
    const target = ring === undefined ? disk : new EncryptedDisk({ disk, keys: ring, random, folder: dataDir });
    await target.writeFile(passwordResetIn(dataDir), Buffer.from(hash));
  } finally {
    await directory.release();
  }
}

/**
 * For an encrypted member, `physical` is the disk below the encryption. Such a member ignores a plaintext file, because
 * write access to its disk must not give access to its data.
 */
export async function readPasswordReset(
  dataDir: string,
  { disk, logger }: Runtime,
  physical: Disk | undefined,
): Promise<string | undefined> {
  const file = passwordResetIn(dataDir);
  const content = await disk.readFile(file);
  if (content === undefined) return undefined;
  const stored = await physical?.readFile(file);
  if (stored === undefined || Buffer.compare(stored, content) !== 0) return Buffer.from(content).toString();
  logger.error({ file }, "root's password was not reset: the request is not encrypted with this member's key");
  await disk.remove(file);
  return undefined;
}
