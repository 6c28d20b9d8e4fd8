// Raises the format in the identity file before a step that the release which wrote the directory would misread. A forced
// cluster and a repair take such steps before the directory has the oldest supported version.

import {
  FORMAT_WITH_SEGMENTS,
  FORMAT_WITHOUT_INCARNATION,
  formatOf,
  type Identity,
  identityFileIn,
  writeIdentity,
} from '../data-directory/member-identity.js';
import type { Disk, Runtime } from '../runtime/ports.js';
import { decodeJsonFile, encodeJsonFile } from '../storage/json-file.js';

/**
 * Shuts out the releases that keep their log in a LevelDB, which would take a migrated log for an empty one. It changes no other
 * field, because the earliest records leave the founding members to the flags.
 */
export async function recordLogFiles(dataDir: string, disk: Disk): Promise<void> {
  const file = identityFileIn(dataDir);
  const stored = await disk.readFile(file);
  const record = stored && (JSON.parse(decodeJsonFile(file, stored)) as { readonly format: number });
  if (record === undefined || record.format >= FORMAT_WITHOUT_INCARNATION) return;
  await disk.writeFile(file, encodeJsonFile(JSON.stringify({ ...record, format: FORMAT_WITHOUT_INCARNATION })));
}

/** Shuts out the releases that would see no keys in segments. The mark keeps the directory from passing for a new one. */
export async function recordSegments(dataDir: string, runtime: Runtime, identity: Identity): Promise<void> {
  if (formatOf(identity) >= FORMAT_WITH_SEGMENTS) return;
  await writeIdentity({ dataDir }, runtime, { ...identity, format: FORMAT_WITH_SEGMENTS, hasOldRecords: true });
}
