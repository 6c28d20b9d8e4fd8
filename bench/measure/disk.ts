// Disk use of a member's data directory, and its pages in the operating system's cache.

import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync } from 'node:fs';
import { filesOf } from '../../jepsen-lite/real/disk/files.js';

/** Counts allocated blocks, so that preallocated and sparse files count with their real disk use. */
export const diskBytes = (folder: string, skipped: readonly string[] = []): number =>
  filesOf(folder, skipped).reduce(
    (sum, file) => sum + 512 * (lstatSync(file, { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );

/** Drops the files of `folder` from the page cache, except for the pages that a process has mapped. Needs GNU dd. */
export function evictFromPageCache(folder: string): void {
  for (const file of filesOf(folder)) {
    try {
      // Node.js has no posix_fadvise. The kernel drops only clean pages, hence the sync.
      execFileSync('dd', [`of=${file}`, 'oflag=nocache', 'conv=notrunc,nocreat,fdatasync', 'count=0', 'status=none']);
    } catch (error) {
      if (existsSync(file)) throw error;
    }
  }
}
