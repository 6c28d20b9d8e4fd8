// The calls that put data on stable storage, which differ between platforms.
//
// | platform | fsync and fdatasync of Node.js (libuv) | O_DSYNC | a folder |
// | --- | --- | --- | --- |
// | Linux | the system calls | flushes the drive's cache | is synced through a read-only descriptor |
// | macOS | fcntl(F_FULLFSYNC), which flushes the drive's cache | leaves the data in the drive's cache | as on Linux |
// | Windows | FlushFileBuffers | does not exist | FlushFileBuffers needs a handle with write access |

import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isMissing, systemCodeOf } from '../../runtime/io-errors.js';

/**
 * The errors with which Windows reports that a file system cannot open or flush a folder. They are ignored, as there is
 * no alternative call.
 */
const NO_FOLDER_SYNC: readonly (string | undefined)[] = ['EISDIR', 'EPERM', 'EINVAL', 'ENOTSUP'];

/** Whether a write to a file that was opened with O_DSYNC is on stable storage when it returns. */
export const isDsyncDurable = (): boolean => process.platform === 'linux';

/** Makes the names in a folder durable. */
export async function syncFolder(path: string): Promise<void> {
  const isWindows = process.platform === 'win32';
  try {
    const folder = await open(path, isWindows ? 'r+' : 'r');
    try {
      await folder.sync();
    } finally {
      await folder.close();
    }
  } catch (error) {
    if (!isWindows || !NO_FOLDER_SYNC.includes(systemCodeOf(error))) throw error;
  }
}

/** Completes a synced write of the LevelDB in `folder`. On macOS LevelDB calls plain fsync, which stops at the drive's cache. */
export async function flushDriveCache(folder: string): Promise<void> {
  if (process.platform === 'darwin') await syncFolder(folder);
}

/**
 * Syncs every log of a LevelDB except the newest. A log that has disappeared was flushed to tables, which LevelDB has
 * synced.
 */
export async function syncOlderLogs(folder: string): Promise<void> {
  const logs = (await readdir(folder)).filter((name) => /^\d+\.log$/.test(name));
  const numbers = logs.map((name) => Number.parseInt(name, 10));
  const newest = Math.max(...numbers);
  for (const [i, name] of logs.entries()) {
    if (numbers[i] === newest) continue;
    try {
      const log = await open(join(folder, name), 'r+');
      try {
        await log.datasync();
      } finally {
        await log.close();
      }
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
  }
}
