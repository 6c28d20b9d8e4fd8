// Copies the records of a damaged LevelDB that are certainly the newest of their keys into a new one. LevelDB's own repair
// would instead bring back the versions that a lost block has replaced.
//
// Everything is copied from oldest to newest, and a lost block deletes the range of keys that it may have had.

import { readdir, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { fromName } from '../../bytes.js';
import { isMissing, systemCodeOf } from '../../runtime/io-errors.js';
import { ALL_RECORDS, type OrderedStore, type Salvage } from '../../runtime/ports.js';
import { BLOCKS_FOLDER } from '../blocks/framed-files.js';
import { openLevel } from './level-store.js';
import { BATCH_HEAD_BYTES, readBatches, readRecords } from './log-format.js';
import { readableLogs } from './log-order.js';
import { type ListedTable, type Manifest, readManifest, records, tableName, varint } from './manifest.js';
import { type Operation, partsOf, type TablePart } from './salvage-table.js';
import { DAMAGE_MARKER } from './scrub.js';

const numberOf = (name: string): number => Number.parseInt(name.replace('MANIFEST-', ''), 10);
const sorted = (names: readonly string[], pattern: RegExp): string[] =>
  names.filter((name) => pattern.test(name)).sort((a, b) => numberOf(a) - numberOf(b));

const contentOf = (folder: string, name: string): Promise<Buffer> =>
  readFile(join(folder, name)).catch((error: unknown) => {
    if (isMissing(error) || systemCodeOf(error) === 'EIO') return Buffer.alloc(0);
    throw error;
  });

/** The intact start of a manifest describes an earlier state of the database. */
async function manifestIn(folder: string, names: readonly string[]): Promise<Manifest | undefined> {
  const manifests = sorted(names, /^MANIFEST-\d+$/);
  const current = String(await contentOf(folder, 'CURRENT')).trim();
  const name = manifests.includes(current) ? current : manifests[0];
  if (name === undefined) return undefined;
  const data = await contentOf(folder, name);
  const manifest = readManifest(data.subarray(0, readRecords(data).end));
  const isMerged = sorted(names, DAMAGE_MARKER).some((marker) => !manifest.tables.has(numberOf(marker)));
  // Once a damaged table has been merged, valid checksums prove nothing about any table.
  return manifest.log === 0 || isMerged ? undefined : manifest;
}

/** The versions of one key may continue in the next table of a level. */
const oldestFirst = (a: ListedTable, b: ListedTable): number =>
  b.level - a.level || (a.level === 0 ? a.number - b.number : a.first < b.first || a.last < b.last ? 1 : -1);

function operationsIn(batch: Buffer): Operation[] {
  const operations: Operation[] = [];
  let at = BATCH_HEAD_BYTES;
  const take = (): Buffer => {
    const [bytes, start] = varint(batch, at);
    at = start + bytes;
    return batch.subarray(start, at);
  };
  while (at < batch.length) {
    const isPut = batch[at++] === 1;
    operations.push([take().toString('latin1'), isPut ? take() : undefined]);
  }
  return operations;
}

async function* partsIn(folder: string, names: readonly string[], salvage: Salvage): AsyncGenerator<TablePart> {
  const manifest = await manifestIn(folder, names);
  if (manifest === undefined) salvage.lost.push(ALL_RECORDS);
  for (const table of [...(manifest?.tables.values() ?? [])].sort(oldestFirst)) {
    const parts = [...partsOf(await contentOf(folder, tableName(table.number)), table)];
    for (const part of parts.reverse()) yield Array.isArray(part) ? part.reverse() : part;
  }
  const live = sorted(names, /^\d+\.log$/).filter((name) => numberOf(name) >= (manifest?.log ?? 0));
  const files = await Promise.all(live.map((name) => contentOf(folder, name)));
  const logs = files.map((data) => ({ data, ...readBatches(data) }));
  const readable = manifest === undefined || numberOf(live[0] ?? '') === manifest.log ? readableLogs(logs) : 0;
  // An empty log may have been truncated.
  const isCut = logs.some(({ data, end }) => end === 0 || end < data.length);
  if (isCut || readable < Math.max(1, logs.length)) salvage.mayBeOutdated = true;
  for (const { data, end } of logs.slice(0, readable))
    for (const [batch] of records(data.subarray(0, end))) yield operationsIn(batch);
}

/** The new store is inside `folder`, and takes over the block files. */
export async function salvageLevel(folder: string, salvage: Salvage): Promise<OrderedStore> {
  const names = await readdir(folder);
  const store = await openLevel(join(folder, 'salvaged'), {}, false);
  try {
    if (names.includes(BLOCKS_FOLDER)) await rename(join(folder, BLOCKS_FOLDER), join(store.path, BLOCKS_FOLDER));
    for await (const part of partsIn(folder, names, salvage)) {
      if (!Array.isArray(part)) {
        salvage.lost.push(part);
        await store.clear(fromName(part.start), fromName(part.end));
        continue;
      }
      const batch = store.batch();
      for (const [key, value] of part) {
        if (value === undefined) batch.del(fromName(key));
        else batch.put(fromName(key), value);
      }
      await batch.write({ sync: false });
    }
    return store;
  } catch (error) {
    await store.close();
    throw error;
  }
}
