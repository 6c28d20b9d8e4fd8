// Makes LevelDB read its tables with pread. Reading a mapped table that is truncated, or has an unreadable sector, kills the
// process with SIGBUS.
//
// LevelDB maps at most 1,000 files in a process (util/env_posix.cc), and the binding cannot change that number. So a
// database of 1,000 links to one tiny table takes all of them. It stays open, and its folder is removed at once.

import { appendFileSync, linkSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { ClassicLevel } from 'classic-level';
import { crc32c } from '../../checksum.js';
import { processWide } from '../../runtime/process-wide.js';
import { type LevelTable, tablesIn } from './defragment.js';
import { masked } from './log-format.js';
import { tableName } from './manifest.js';

const LEVELDB_MAPPINGS = 1_000;

const HEADER_BYTES = 7;
const twoByteVarint = (value: number): number => (value & 0x7f) | 0x80 | ((value >> 7) << 8);
const keyOf = (number: number): Buffer => Buffer.of(number >> 8, number & 0xff);

/** A manifest record that adds tables of one key each to the last level, which is never compacted. */
function recordOf(numbers: readonly number[], size: number): Buffer {
  // The tag, the level, the table's number and size, and its first and last key, each with its length, type and sequence.
  const key = [10, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0];
  const table = Buffer.from([7, 6, 0, 0, 0, 0, ...key, ...key]);
  table.writeUInt16LE(twoByteVarint(size), 4);
  const record = Buffer.alloc(HEADER_BYTES + numbers.length * table.length);
  numbers.forEach((number, index) => {
    table.writeUInt16LE(twoByteVarint(number), 2);
    table.writeUInt16BE(number, 7);
    table.writeUInt16BE(number, 7 + key.length);
    record.set(table, HEADER_BYTES + index * table.length);
  });
  record.writeUInt16LE(record.length - HEADER_BYTES, 4);
  record[6] = 1;
  record.writeUInt32LE(masked(crc32c(record.subarray(6))));
  return record;
}

async function takeMappings(parent: string): Promise<object> {
  const folder = mkdtempSync(join(parent, 'hexkeep-mappings-'));
  const db = new ClassicLevel<Buffer>(folder, { keyEncoding: 'buffer', maxOpenFiles: 4 * LEVELDB_MAPPINGS });
  try {
    await db.put(keyOf(0), '');
    await db.compactRange(keyOf(0), keyOf(0));
    const [table] = tablesIn(db.getProperty('leveldb.sstables')) as [LevelTable];
    await db.close();
    const numbers = Array.from({ length: LEVELDB_MAPPINGS }, (_, i) => LEVELDB_MAPPINGS + i);
    for (const number of numbers) linkSync(`${folder}/${tableName(table.number)}`, `${folder}/${tableName(number)}`);
    appendFileSync(join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim()), recordOf(numbers, table.size));
    await db.open();
    await db.getMany(numbers.map(keyOf));
    return db;
  } catch (error) {
    await db.close();
    throw error;
  } finally {
    // A recursive removal would first examine each file.
    for (const name of readdirSync(folder)) unlinkSync(`${folder}/${name}`);
    rmdirSync(folder);
  }
}

/**
 * Affects the tables that are opened afterwards. It has no effect without a writable temporary folder, or in a worker thread,
 * which cannot know whether the mappings are taken.
 */
export async function avoidMappings(): Promise<void> {
  // A 32-bit LevelDB maps nothing.
  if (!isMainThread || !process.arch.includes('64') || process.platform === 'win32') return;
  // All copies of this package share one LevelDB. A second database would find no mappings, and keep 1,000 files open.
  await processWide('leveldb.mappings', () =>
    // A container with a read-only root file system still has /dev/shm.
    takeMappings('/dev/shm')
      .catch(() => takeMappings(tmpdir()))
      .catch(() => {}),
  );
}
