// Checks a LevelDB's files for corruption before LevelDB opens them. LevelDB would silently drop a damaged log record,
// or create a new database if the file CURRENT is lost.
// Formats: LevelDB's doc/log_format.md and doc/table_format.md.
//
// The normal results of a power failure are not corruption. LevelDB syncs a table before a manifest refers to it, each
// edit of the manifest, and a manifest before CURRENT refers to it. Logs and unreferenced files may end anywhere, or in
// zeros.

import { open, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { limits } from '../../limits.js';
import { checkMarkedFiles } from '../blocks/block-scrub.js';
import { blockFilesIn } from '../os/folders.js';
import {
  type BatchLogEnd,
  hasIntactRecordAfter,
  hasReadableDataAfter,
  readBatches,
  readRecords,
  wasSynced,
} from './log-format.js';
import { readableLogs } from './log-order.js';
import { type Manifest, readManifest } from './manifest.js';
import { DAMAGE_MARKER, TABLE_FILE, UNVERIFIED_MARKER, type UnverifiedTables } from './scrub.js';
import { checkLength, damaged, readable, verifyTable } from './table-format.js';

/** LevelDB creates this manifest for an empty database, and replaces it as soon as it opens that database. */
const FIRST_MANIFEST = 'MANIFEST-000001';

/** A file that must be truncated or removed before LevelDB opens the database. */
export interface Cut {
  readonly file: string;
  /** The length to truncate to, or undefined to remove the file. */
  readonly length: number | undefined;
}

/**
 * Rejects with CorruptionError at the first corruption found. A folder without a database passes. Resolves to the
 * remains of a power failure that LevelDB must not read, in the order in which they must be cut. Without
 * `unverified`, every table is verified. With it, the caller must close the tables that are added to it, also after a rejection.
 */
export async function checkLevel(folder: string, unverified?: UnverifiedTables): Promise<Cut[]> {
  const names = await readdir(folder);
  const logs = names.filter((n) => /^\d+\.log$/.test(n));
  const manifests = names.filter((n) => /^MANIFEST-\d+$/.test(n));
  const tables = names.filter((n) => TABLE_FILE.test(n));
  const isNew = tables.length === 0 && logs.length === 0 && manifests.every((name) => name === FIRST_MANIFEST);
  if (!names.includes('CURRENT')) {
    if (isNew && (await blockFilesIn(folder)).length === 0) return [];
    throw damaged(join(folder, 'CURRENT'), -1, 'the file is missing, but the database exists');
  }
  const name = await currentManifest(folder, manifests);
  const file = join(folder, name);
  const data = await readable(file, readFile(file));
  const { end, fault, at } = readRecords(data);
  if (fault === 'damage' || hasIntactRecordAfter(data, end)) {
    throw damaged(file, at, 'a record is damaged (checksum does not match)');
  }
  // LevelDB syncs every manifest except the very first, which refers to no files yet.
  if (end === 0 && name === FIRST_MANIFEST && tables.length === 0 && (await areEmpty(folder, logs))) {
    return [...logs, ...manifests.filter((n) => n !== name), 'CURRENT'].map((n) => ({
      file: join(folder, n),
      length: undefined,
    }));
  }
  if (end === 0) throw damaged(file, 0, 'the manifest is empty');
  const manifest = manifestOf(file, data.subarray(0, end));
  // LevelDB deletes a table only after it has synced the edit that drops it, so no crash explains the loss of that edit.
  if (
    end < data.length &&
    tables.filter((table) => manifest.tables.has(numberOf(table))).length < manifest.tables.size
  ) {
    throw damaged(file, at, 'the last record is damaged, or a table is missing');
  }
  const cuts = await checkLogs(folder, logs, manifest.log);
  const sizes = new Map([...manifest.tables].map(([number, { size }]) => [number, size]));
  await checkTables(folder, names, sizes, unverified);
  cuts.push(...checkMarkers(folder, names, sizes));
  for (const marker of await checkMarkedFiles(folder)) cuts.push({ file: marker, length: undefined });
  if (end < data.length) cuts.push({ file, length: end });
  return cuts;
}

async function areEmpty(folder: string, names: readonly string[]): Promise<boolean> {
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(folder, name))).size));
  return sizes.every((size) => size === 0);
}

function manifestOf(file: string, edits: Buffer): Manifest {
  try {
    return readManifest(edits);
  } catch (error) {
    throw damaged(file, -1, `the manifest cannot be read (${(error as Error).message})`);
  }
}

async function currentManifest(folder: string, manifests: readonly string[]): Promise<string> {
  const file = join(folder, 'CURRENT');
  const text = await readable(file, readFile(file, 'utf8'));
  const named = text.replace(/\n$/, '');
  if (!text.endsWith('\n') || !manifests.includes(named)) {
    throw damaged(file, 0, `it names ${JSON.stringify(named)}, which is not one of the manifests here`);
  }
  return named;
}

const numberOf = (name: string): number => Number.parseInt(name, 10);

/**
 * LevelDB starts a new log without syncing the previous one, and replays whatever survives of both, so a power failure
 * can leave a gap in the writes. Returns the cuts that remove everything after the first missing write. `oldest` is the
 * number of the first log that is not flushed to tables.
 */
async function checkLogs(folder: string, names: readonly string[], oldest: number): Promise<Cut[]> {
  const live = names.filter((name) => numberOf(name) >= oldest).sort((a, b) => numberOf(a) - numberOf(b));
  if (oldest > 0 && !live.some((name) => numberOf(name) === oldest)) {
    throw damaged(join(folder, `${String(oldest).padStart(6, '0')}.log`), -1, 'the file is missing');
  }
  const read: { readonly file: string; readonly data: Buffer; readonly log: BatchLogEnd }[] = [];
  for (const name of live) {
    const file = join(folder, name);
    const data = await readable(file, readFile(file));
    const log = readBatches(data);
    if (log.fault === 'damage' || (log.fault === 'blank' && wasSynced(data, log.end))) {
      throw damaged(file, log.at, 'a record is damaged (checksum does not match)');
    }
    read.push({ file, data, log });
  }
  const cuts: Cut[] = [];
  const whole = readableLogs(read.map(({ log }) => log));
  for (const [i, { file, data, log }] of read.entries()) {
    if (i >= whole) cuts.push({ file, length: undefined });
    // Keep the file even if it becomes empty: the manifest refers to it until LevelDB has opened the database.
    else if (hasReadableDataAfter(data, log.end)) cuts.push({ file, length: log.end });
  }
  return cuts.reverse();
}

/**
 * Once LevelDB runs, it may merge a damaged block into a new table with a valid checksum. So each table is either
 * verified now, or opened for the scrub, which can then verify it even after LevelDB has deleted it.
 */
async function checkTables(
  folder: string,
  names: readonly string[],
  live: ReadonlyMap<number, number>,
  unverified: UnverifiedTables | undefined,
): Promise<void> {
  const isSmall = [...live.values()].reduce((sum, size) => sum + size, 0) <= limits.unverifiedReadBytes;
  const mayBeDamaged = names.some((name) => DAMAGE_MARKER.test(name) || name === UNVERIFIED_MARKER);
  // LevelDB itself reports a table that is listed in the manifest but missing.
  const tables = names
    .filter((name) => TABLE_FILE.test(name) && live.has(numberOf(name)))
    .sort((a, b) => numberOf(b) - numberOf(a));
  const left = tables.splice(0, isSmall || mayBeDamaged ? 0 : (unverified?.countMax ?? 0));
  for (const name of tables) await verifyTable(join(folder, name), live.get(numberOf(name)) as number);
  const opened = left.map(async (name) => {
    const [file, size] = [join(folder, name), live.get(numberOf(name)) as number];
    const handle = await readable(file, open(file, 'r'));
    unverified?.tables.push({ name, size, handle });
    await checkLength(handle, file, size);
  });
  await Promise.allSettled(opened);
  await Promise.all(opened);
}

/**
 * Checks the marker files that record damaged tables. If the table is still in use, it has just passed the check, so it
 * was restored and the marker is removed. Otherwise the damage was merged into other tables, and this throws.
 */
function checkMarkers(folder: string, names: readonly string[], live: ReadonlyMap<number, number>): Cut[] {
  return names
    .filter((name) => DAMAGE_MARKER.test(name))
    .map((name) => {
      const file = join(folder, name);
      if (live.has(numberOf(name))) return { file, length: undefined };
      throw damaged(file, -1, `table ${numberOf(name)} was damaged, and has been merged into other tables`);
    });
}
