// Moves the Raft log into log files from the LevelDB in which releases before 0.1.0 kept it, in the same folder.
// `kvctl downgrade-data` of releases up to 0.6.0 has moved it back. The log's last owner record says which copy is
// authoritative, so a crash at any point leaves a complete one.
//
// | last owner record | authoritative |
// | --- | --- |
// | none, because the log is empty | the LevelDB, if there is one |
// | `begins` | the LevelDB: its migration was interrupted |
// | anything else | the log; a leftover LevelDB is removed |
// | `left` | the LevelDB: the log was converted back |

import type { Disk, DiskLog, OrderedStore } from '../runtime/ports.js';
import { checkStored } from '../storage/group-log.js';
import { Owner, RecordKind, RecordWriter } from '../storage/log-records.js';
import { StoredGroups } from '../storage/stored-groups.js';
import { decodeEntry, decodeHardState, decodeSnapshotPoint, kindOfKey } from './level-log-records.js';
import { recordLogFiles } from './old-identity.js';

const RECORDS = 1_000;
const BATCH_BYTES = 1024 * 1024;

const logIn = (dataDir: string): string => `${dataDir}/member/log`;

export const hasLevelLog = (dataDir: string, disk: Disk): Promise<boolean> => disk.hasStore(logIn(dataDir));

/** Does nothing without a LevelDB log. The log must not be open. Rejects with CorruptionError if that LevelDB is incomplete. */
export async function migrateLog(dataDir: string, disk: Disk): Promise<void> {
  if (!(await hasLevelLog(dataDir, disk))) return;
  await recordLogFiles(dataDir, disk);
  const path = logIn(dataDir);
  const groups = new StoredGroups();
  const log = await disk.openLog(path, (data, batch) => groups.replay(data, batch));
  try {
    if (!groups.isInForce) {
      const store = await disk.openStore(path);
      await copy(store, log, groups).finally(() => store.close());
    }
  } finally {
    await log.close();
  }
  await disk.removeStore(path);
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
