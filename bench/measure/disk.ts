// Disk use of a member's data directory.

import { lstatSync } from 'node:fs';
import { filesOf } from '../../jepsen-lite/real/disk/files.js';

/** Counts allocated blocks, so that preallocated and sparse files count with their real disk use. */
export const diskBytes = (folder: string, skipped: readonly string[] = []): number =>
  filesOf(folder, skipped).reduce(
    (sum, file) => sum + 512 * (lstatSync(file, { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );
