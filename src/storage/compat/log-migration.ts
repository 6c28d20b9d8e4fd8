// Moves the Raft log into log files from the LevelDB in which releases before 0.1.0 kept it, in the same folder.
// `kvctl downgrade-data` of releases up to 0.6.0 has moved it back. The log's last owner record says which copy is
// authoritative, so a crash at any point leaves a complete one. [compat:data]
//
// | last owner record | authoritative |
// | --- | --- |
// | none, because the log is empty | the LevelDB, if there is one |
// | `begins` | the LevelDB: its migration was interrupted |
// | anything else | the log; a leftover LevelDB is removed |
// | `left` | the LevelDB: the log was converted back |

import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import type { Disk, DiskLog, OrderedStore } from '../../runtime/ports.js';
import { checkStored } from '../group-log.js';
import { Owner, RecordKind, RecordWriter } from '../log-records.js';
import type { StoredGroups } from '../stored-groups.js';
import { decodeEntry, decodeHardState, decodeSnapshotPoint, kindOfKey } from './record-checksums.js';

const RECORDS = 1_000;
const BATCH_BYTES = 1024 * 1024;

/**
 * Migrates a LevelDB log, if there is one. Call it before the log is used. Rejects with CorruptionError if the
 * authoritative copy is incomplete.
 */
export async function takeOver(disk: Disk, path: string, log: DiskLog, groups: StoredGroups): Promise<void> {
  const isThere = await disk.hasStore(path);
  if (groups.isInForce) {
    if (isThere) await disk.removeStore(path);
    return;
  }
  if (isThere) {
    const store = await disk.openStore(path);
    try {
      await copy(store, log, groups);
    } finally {
      await store.close();
    }
    await disk.removeStore(path);
  } else if (log.next > 1) {
    throw new CorruptionError(path, -1, 'the log that was converted for an earlier release is missing', DAMAGE_REMEDY);
  }
}

const append = (log: DiskLog, data: Uint8Array): Promise<void> =>
  new Promise((resolve, reject) => {
    log.append(data, true, (error) => (error === undefined ? resolve() : reject(error)));
  });

async function copy(store: OrderedStore, log: DiskLog, groups: StoredGroups): Promise<void> {
  const writer = new RecordWriter();
  const write = async (): Promise<void> => {
    const batch = log.next;
    groups.replay(writer.data, batch);
    for (const places of groups.places.values()) places.merge(0, places.lastIndex);
    await append(log, writer.data);
    writer.reset();
  };
  writer.owner(Owner.begins);
  /** The index of each group's snapshot point. */
  const points = new Map<number, number>();
  const iterator = store.iterate({});
  try {
    for (;;) {
      const records = await iterator.nextMany(RECORDS);
      if (records.length === 0) break;
      for (const [key, value] of records) copyRecord(store.path, key, value, writer, points);
      if (writer.length >= BATCH_BYTES) await write();
    }
  } finally {
    await iterator.close();
  }
  await write();
  for (const [group, stored] of groups.stored) checkStored(store.path, group, stored);
  writer.owner(Owner.whole);
  await write();
}

/** Relies on the order of a group's keys: hard state, snapshot point, entries. */
function copyRecord(
  path: string,
  key: Uint8Array,
  value: Uint8Array,
  writer: RecordWriter,
  points: Map<number, number>,
): void {
  const { group, kind } = kindOfKey(key);
  if (kind === 'hardState') writer.hardState(group, decodeHardState(path, key, value));
  else if (kind === 'point') {
    const point = decodeSnapshotPoint(path, key, value);
    points.set(group, point.index);
    writer.point(group, point, RecordKind.point);
  } else {
    const entry = decodeEntry(path, key, value);
    // Skip entries at or below the snapshot point: a crash may have interrupted their removal.
    if (entry.index > (points.get(group) ?? 0)) writer.entries(group, [entry], 0, 1, RecordKind.entries);
  }
}
