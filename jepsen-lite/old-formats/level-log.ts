// Writes the Raft log in the LevelDB format of releases before 0.1.0, which a member only reads.

import { crc32 } from '../../src/checksum.js';
import type { Entry, HardState } from '../../src/raft/raft-types.js';
import type { Disk, OrderedStore } from '../../src/runtime/ports.js';
import { Owner } from '../../src/storage/log-records.js';
import { toPointText } from '../../src/storage/point-text.js';
import type { LogStore } from '../../src/storage/shared-log.js';
import type { GroupLog, LogPoint } from '../../src/storage/storage-types.js';

const READ_BYTES = 1024 * 1024;

function groupKey(group: number, kind: number): Buffer {
  const key = Buffer.alloc(5, kind);
  key.writeUInt32BE(group);
  return key;
}

export const hardStateKey = (group: number): Buffer => groupKey(group, 0);
export const snapshotKey = (group: number): Buffer => groupKey(group, 1);

export function entryKey(group: number, index: number): Buffer {
  const key = Buffer.concat([groupKey(group, 2), Buffer.alloc(8)]);
  key.writeBigUInt64BE(BigInt(index), 5);
  return key;
}

function sealed(key: Uint8Array, ...parts: Uint8Array[]): Buffer {
  const value = Buffer.concat([Buffer.alloc(4), ...parts]);
  value.writeUInt32LE(crc32(value.subarray(4), crc32(key)));
  return value;
}

export function encodeEntry(key: Uint8Array, { term, type, data }: Entry): Buffer {
  const head = Buffer.alloc(9, type);
  head.writeDoubleLE(term);
  return sealed(key, head, data);
}

export function encodeHardState(key: Uint8Array, { term, commit, vote }: HardState): Buffer {
  const fields = Buffer.alloc(24);
  fields.writeDoubleLE(term, 0);
  fields.writeDoubleLE(commit, 8);
  fields.writeBigUInt64LE(vote, 16);
  return sealed(key, fields);
}

export const encodeSnapshotPoint = (key: Uint8Array, point: LogPoint): Buffer =>
  sealed(key, Buffer.from(toPointText(point)));

/** Copies a log whose groups are not open into a LevelDB in its folder, and marks that copy as the authoritative one. */
export async function writeLevelLog(disk: Disk, path: string, log: LogStore): Promise<void> {
  const store = await disk.openStore(path);
  try {
    for (const group of await log.openAll()) await copyGroup(group, store);
  } finally {
    await store.close();
  }
  await new Promise<void>((resolve, reject) => {
    log.onFailure(reject);
    log.submit((writer) => writer.owner(Owner.left), true, resolve);
  });
}

function copyGroup(log: GroupLog, store: OrderedStore): Promise<void> {
  const batch = store.batch();
  const [hardKey, pointKey] = [hardStateKey(log.group), snapshotKey(log.group)];
  batch.put(hardKey, encodeHardState(hardKey, log.hardState));
  if (log.isDiscarded || log.snapshot().index > 0) batch.put(pointKey, encodeSnapshotPoint(pointKey, log.snapshot()));
  for (let index = log.firstIndex; index <= log.lastIndex;) {
    for (const entry of log.entries(index, log.lastIndex + 1, READ_BYTES)) {
      const key = entryKey(log.group, index++);
      batch.put(key, encodeEntry(key, entry));
    }
  }
  return batch.write({ sync: true });
}
