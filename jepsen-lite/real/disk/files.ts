// Lists the files of a data directory that is in use.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** The files below `folder`, without the subfolders named in `skipped`. A running member may remove any of them. */
export function filesOf(folder: string, skipped: readonly string[] = []): string[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return skipped.includes(entry.name) ? [] : filesOf(path, skipped);
      return entry.isFile() ? path : [];
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
