// A lock between processes that the kernel releases when its holder ends.
//
// Node.js has no call for file locks. LevelDB takes one (fcntl, or an exclusive handle on Windows) for as long as a
// database is open, so the lock is an empty database.

import { readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { failedRead, inUse, isLockHeld, systemCodeOf } from '../../runtime/io-errors.js';
import type { DiskLock } from '../../runtime/ports.js';

const LOCK_FILE = 'LOCK';

/**
 * Device and inode of the folders that this process has locked. A second attempt is refused here: fcntl does not
 * exclude the same process, and a failed attempt closes a descriptor of the file, which would release the lock.
 */
const held = new Set<string>();

/** `path` is an existing folder that holds nothing but the lock. Rejects with ConfigError. */
export async function lockFolder(path: string): Promise<DiskLock> {
  const { dev, ino } = await stat(path, { bigint: true });
  const key = `${dev}:${ino}`;
  if (held.has(key)) throw inUse(dirname(path));
  held.add(key);
  try {
    const db = await openEmpty(path);
    let released: Promise<void> | undefined;
    return { release: () => (released ??= db.close().finally(() => held.delete(key))) };
  } catch (error) {
    held.delete(key);
    const { message } = ((error as Error).cause ?? error) as Error;
    throw isLockHeld(path, error) ? inUse(dirname(path)) : failedRead(dirname(path), systemCodeOf(error), message);
  }
}

async function openEmpty(path: string): Promise<ClassicLevel> {
  const db = new ClassicLevel(path);
  try {
    await db.open();
  } catch (error) {
    if (isLockHeld(path, error)) throw error;
    // A power failure may have torn the database. The lock file stays: another process may have locked it by now.
    for (const name of await readdir(path)) if (name !== LOCK_FILE) await rm(join(path, name), { force: true });
    await db.open();
  }
  return db;
}

/** Rejects with ConfigError when a process has the LevelDB in `path` open. Neither creates nor recovers a database. */
export async function refuseIfLocked(path: string): Promise<void> {
  if ((await stat(join(path, LOCK_FILE)).catch(() => undefined)) === undefined) return;
  // With these options every attempt fails, right after LevelDB has tried the lock.
  const db = new ClassicLevel(path, { createIfMissing: false, errorIfExists: true });
  await db.open().catch((error: unknown) => {
    if (isLockHeld(path, error)) throw inUse(path);
  });
}
