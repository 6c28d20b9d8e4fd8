// Divides the descriptors that client connections leave to a store. A member maps no tables (no-mmap.ts), so each table
// in LevelDB's cache takes one.

import { limits } from '../../limits.js';
import { STORE_SHARE } from '../../runtime/open-file-limit.js';
import { heldTablesMax } from './background-io.js';

/** LevelDB's minimum and default. */
const CACHED_TABLES = { min: 64, max: 990 };

/** The size of LevelDB's table cache for an open-file limit. */
export function cachedTablesMax(openFiles: number): number {
  const share = STORE_SHARE - limits.scrubOpenShareMax - limits.blockFilesOpenShareMax;
  const spare = Math.floor(openFiles * share) - heldTablesMax(openFiles);
  return Math.max(CACHED_TABLES.min, Math.min(CACHED_TABLES.max, spare));
}
