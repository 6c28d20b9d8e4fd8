// The log fills its next file with zeros when the current one is half full. That cost belongs to all writes to the file,
// and not to the request that happens to cross the middle.

import { readdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isLogFile, ZEROS_BYTES } from '../../../src/disk/wal/real-log-files.js';
import type { Count, Counts } from '../counts.js';

/** The length of each file, by its path. */
type LogFiles = ReadonlyMap<string, number>;

export const logFilesIn = (dataDir: string): LogFiles =>
  new Map(
    readdirSync(dataDir, { recursive: true, encoding: 'utf8' })
      .filter((path) => isLogFile(basename(path)))
      .map((path) => [path, statSync(join(dataDir, path)).size]),
  );

const less = (count: Count, bytes: number): Count => ({ ...count, total: count.total - bytes });

export function withoutPreallocation(counts: Counts, before: LogFiles, after: LogFiles): Counts {
  const created = [...after].filter(([path]) => !before.has(path));
  const writtenBytes = created.reduce((sum, [, length]) => sum + length, 0);
  return { ...counts, io: less(counts.io, writtenBytes), buffers: less(counts.buffers, created.length * ZEROS_BYTES) };
}
