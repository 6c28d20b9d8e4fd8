// The file `member/join.json`, which exists while a node with automatic membership belongs to no cluster, and the
// deletion of a removed member's data.

import { keyFileIn } from '../disk/encryption/open-disk.js';
import { CorruptionError } from '../errors.js';
import type { CandidateRecord } from '../membership/automatic/candidate.js';
import type { Disk } from '../runtime/ports.js';
import { decodeJsonFile, encodeJsonFile } from '../storage/json-file.js';
import { formsOf, type LockedDirectory } from '../storage/locked-directory.js';
import { Stamps } from '../storage/stamps.js';
import { identityFileIn, passwordResetIn, refusalFileIn } from './member-identity.js';

export interface JoinRecord extends CandidateRecord {
  /** The cluster has admitted `memberId`, and the data of the removed member is being deleted. */
  readonly discarding?: boolean;
}

export const joinRecordIn = (dataDir: string): string => `${dataDir}/member/join.json`;

const ID_KEYS = ['memberId', 'clusterId'];

export function writeJoinRecord(dataDir: string, disk: Disk, record: JoinRecord): Promise<void> {
  const text = JSON.stringify(record, (_, value) => (typeof value === 'bigint' ? value.toString(16) : value));
  return disk.writeFile(joinRecordIn(dataDir), encodeJsonFile(text));
}

const isValid = ({ memberId, peerUrls, promise }: JoinRecord): boolean =>
  typeof memberId === 'bigint' &&
  Array.isArray(peerUrls) &&
  (promise === undefined ||
    (typeof promise.clusterId === 'bigint' &&
      promise.members.every((m) => typeof m.memberId === 'bigint' && Array.isArray(m.peerUrls))));

/** Rejects with CorruptionError. */
export async function readJoinRecord(dataDir: string, disk: Disk): Promise<JoinRecord | undefined> {
  const file = joinRecordIn(dataDir);
  const bytes = await disk.readFile(file);
  if (bytes === undefined) return undefined;
  try {
    const revive = (key: string, value: unknown): unknown => (ID_KEYS.includes(key) ? BigInt(`0x${value}`) : value);
    const record = JSON.parse(decodeJsonFile(file, bytes), revive) as JoinRecord;
    if (isValid(record)) return record;
  } catch {
    // Invalid JSON and a wrong checksum are reported below, like a missing field.
  }
  throw new CorruptionError(file, 0, 'not a readable join record', 'Delete the file, and start again.');
}

/** Deletes the data of a removed member, and keeps the new ID. If it is interrupted, the record says to repeat it. */
export async function discardMember(
  directory: LockedDirectory,
  { memberId, peerUrls }: CandidateRecord,
): Promise<void> {
  const { disk, dataDir, log, state } = directory;
  const stamps = new Stamps(directory);
  // Another member may have started to use the WAL directory since an interruption.
  await stamps.refuseForeign();
  await writeJoinRecord(dataDir, disk, { memberId, peerUrls, discarding: true });
  await disk.remove(identityFileIn(dataDir));
  for (const folder of [...formsOf(state), ...formsOf(log)]) await disk.clear(folder);
  await stamps.remove();
  for (const file of [passwordResetIn(dataDir), keyFileIn(dataDir), refusalFileIn(dataDir)]) await disk.remove(file);
  await writeJoinRecord(dataDir, disk, { memberId, peerUrls });
}
