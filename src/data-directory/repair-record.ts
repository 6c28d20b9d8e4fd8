// The durable record of a member's repairs, and the replacement of its state by a repaired one. The new state is built
// in a folder inside that of the old one, which may be a mount point. So files are moved one by one, and the record
// tells the next start how to continue.

import { encryptedPath } from '../disk/encryption/encrypted-disk.js';
import { ConfigError, CorruptionError } from '../errors.js';
import { DAMAGED_FOLDER, type Disk, REPAIR_FOLDER } from '../runtime/ports.js';
import { decodeJsonFile, encodeJsonFile } from '../storage/json-file.js';
import { formsOf, type LockedDirectory } from '../storage/locked-directory.js';

export interface RepairRecord {
  /**
   * - `moveOld`: the new state is complete and durable, and the old one is being moved to the folder `damaged`.
   * - `moveNew`: the new state is being moved into its place.
   * - `disarm`: the state is repaired, and a CORRUPT alarm of this member is about the old one.
   */
  readonly step?: 'moveOld' | 'moveNew' | 'disarm' | undefined;
  readonly isEncrypted?: boolean;
  /** Wall-clock times at which the latest repairs began to copy. */
  readonly beganMs: readonly number[];
  /** The number of completed repairs, and the time of the last one, or 0. */
  readonly completed: number;
  readonly completedMs: number;
  /** The damaged file of the last repair, or `diverged`. The record is not encrypted, so it must not name a key. */
  readonly cause?: string;
}

export const repairRecordIn = (dataDir: string): string => `${dataDir}/member/repair.json`;

/** `disk` must not encrypt, here and below. Rejects with CorruptionError. */
export async function readRepairRecord(dataDir: string, disk: Disk): Promise<RepairRecord> {
  const file = repairRecordIn(dataDir);
  const stored = await disk.readFile(file);
  if (stored === undefined) return { beganMs: [], completed: 0, completedMs: 0 };
  try {
    const record = JSON.parse(decodeJsonFile(file, stored)) as RepairRecord;
    if ([...record.beganMs, record.completed, record.completedMs].every(Number.isFinite)) return record;
  } catch {
    // Invalid JSON is reported below, like a missing field.
  }
  const remedy = `Delete the file and start again, unless the state has a folder "${REPAIR_FOLDER}": then replace the member.`;
  throw new CorruptionError(file, 0, 'not a readable record of repairs', remedy);
}

export const writeRepairRecord = (dataDir: string, disk: Disk, record: RepairRecord): Promise<void> =>
  disk.writeFile(repairRecordIn(dataDir), encodeJsonFile(JSON.stringify(record)));

/** Whether the state's folder may hold only a part of a state. An unreadable record must not prevent a rescue. */
export async function isMovingState(dataDir: string, disk: Disk): Promise<boolean> {
  const record = await readRepairRecord(dataDir, disk).catch(() => undefined);
  return record?.step === 'moveOld' || record?.step === 'moveNew';
}

/** The actual location of the state. */
export const statePlaceOf = (directory: LockedDirectory, isEncrypted: boolean): string =>
  directory.placeOf(isEncrypted ? encryptedPath(directory.state) : directory.state);

/** Puts a complete new state into place, and removes an incomplete one. Call it before the state is checked or opened. */
export async function settleRepair(directory: LockedDirectory, disk: Disk): Promise<RepairRecord> {
  const { dataDir } = directory;
  let record = await readRepairRecord(dataDir, disk);
  const place = statePlaceOf(directory, record.isEncrypted === true);
  const [staged, damaged] = [`${place}/${REPAIR_FOLDER}`, `${place}/${DAMAGED_FOLDER}`];
  const move = async (from: string, to: string, step: RepairRecord['step']): Promise<void> => {
    if (disk.moveStore === undefined || !((await disk.exists(staged)) || (await disk.exists(damaged))))
      throw new ConfigError(`cannot complete the repair of ${place}: if its disk is not mounted, mount it`);
    await disk.moveStore(from, to);
    record = { ...record, step };
    await writeRepairRecord(dataDir, disk, record);
  };
  if (record.step === 'moveOld') await move(place, damaged, 'moveNew');
  if (record.step === 'moveNew') await move(staged, place, 'disarm');
  if (record.beganMs.length > 0)
    for (const form of formsOf(directory.state)) await directory.disk.clear(`${form}/${REPAIR_FOLDER}`);
  return record;
}
