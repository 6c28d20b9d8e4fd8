// For each level, LevelDB remembers the last key of its last compaction, and copies that key to every new manifest. The key
// may have been deleted long ago. A pointer only selects the table that is compacted next, so any key may replace it.

import { appendFile, readFile } from 'node:fs/promises';
import { encodeRecord, readRecords } from './log-format.js';
import { KEY_TAIL_BYTES } from './manifest.js';
import { currentIn } from './manifest-tail.js';

const LEVELS = 7;
const POINTER_TAG = 5;

/** An edit that sets each level's pointer to the empty key, with the type and sequence number 0. */
const RESET = Buffer.concat(
  Array.from({ length: LEVELS }, (_, level) => [
    Buffer.of(POINTER_TAG, level, KEY_TAIL_BYTES),
    Buffer.alloc(KEY_TAIL_BYTES),
  ]).flat(),
);

/**
 * Appends that edit to the manifest of a closed LevelDB, as LevelDB would, so a crash leaves nothing that a start does not
 * expect. Resolves to false, and changes nothing, if the manifest ends within a record.
 */
export async function resetCompactionPointers(folder: string): Promise<boolean> {
  const file = currentIn(folder);
  const manifest = await readFile(file);
  if (readRecords(manifest).end !== manifest.length) return false;
  await appendFile(file, encodeRecord(RESET, manifest.length));
  return true;
}
