import { closeSync, openSync, readdirSync, readFileSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CorruptionError } from '../../errors.js';
import { openStateStore } from '../../storage/shared-state.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { RealDisk } from '../real-disk.js';
import { tablesIn } from './defragment.js';
import { LevelScrub } from './scrub.js';
import { verifyTable } from './table-format.js';

const KEY = 'locks/primary-owner';
const MiB = 1024 * 1024;
const disk = new RealDisk(false);
let folder: string;
let cleanups: (() => Promise<unknown>)[];

beforeEach(async () => {
  folder = await temporaryFolder('scrub-');
  cleanups = [];
});
afterEach(async () => {
  vi.useRealTimers();
  for (const cleanup of cleanups) await cleanup();
  await removeFolder(folder);
});

const named = (suffix: string): string[] =>
  readdirSync(folder)
    .filter((name) => name.endsWith(suffix))
    .sort()
    .map((name) => join(folder, name));

/** Flips a bit in place, as a faulty disk would. A second call restores the byte. */
function flip(file: string, offset: number): void {
  const byte = readFileSync(file).readUInt8(offset);
  const fd = openSync(file, 'r+');
  writeSync(fd, Buffer.of(byte ^ 1), 0, 1, offset);
  closeSync(fd);
}

/** A LevelDB without our checks, whose oldest table holds KEY. */
async function openRaw(value = 'value'): Promise<{ db: ClassicLevel; table: string; damage: () => void }> {
  const db = new ClassicLevel(folder, { compression: false, writeBufferSize: 64 * MiB });
  cleanups.push(() => db.close());
  for (const key of ['a', 'm']) await db.put(key, 'value');
  await db.put(KEY, value);
  await flush(db);
  const [table] = named('.ldb') as [string];
  const offset = readFileSync(table).indexOf(KEY) + KEY.length - 1;
  return { db, table, damage: () => flip(table, offset) };
}

const flush = (db: ClassicLevel): Promise<void> => db.compactRange('\0', '\0');

async function mergeAll(db: ClassicLevel): Promise<void> {
  await db.put('b', 'value');
  await db.compactRange('a', 'z');
}

async function scrubOf(db: ClassicLevel, openTablesMax = 100): Promise<{ scrub: LevelScrub; reported: Error[] }> {
  const reported: Error[] = [];
  const liveTables = () => tablesIn(db.getProperty('leveldb.sstables'));
  const scrub = new LevelScrub({ folder, liveTables, openTablesMax, onDamage: (error) => reported.push(error) });
  cleanups.push(() => scrub.close());
  // The scrub starts to track a table only in the second round that sees it.
  await rounds(scrub, 2);
  return { scrub, reported };
}

async function rounds(scrub: LevelScrub, count: number): Promise<void> {
  for (let round = 0; round < count; round++) await scrub.round();
}

describe('a flipped bit in a key', () => {
  it('is not noticed by LevelDB, whose merge gives it a valid checksum', async () => {
    const { db, table, damage } = await openRaw();
    damage();
    expect(await db.get(KEY)).toBeUndefined();
    await mergeAll(db);
    expect(named('.ldb')).not.toContain(table);
    for (const file of named('.ldb')) await verifyTable(file, statSync(file).size);
  });

  it('prevents the start, even in a table that is older than 256 MiB of other tables', async () => {
    const value = 'x'.repeat(16 * MiB);
    const { db, table, damage } = await openRaw(value);
    // Tables that overlap no other are not merged with it.
    for (let i = 10; i < 26; i++) {
      await db.put(`z${i}`, value);
      await flush(db);
    }
    await db.close();
    damage();
    await expect(disk.openStore(folder)).rejects.toMatchObject({ name: 'CorruptionError', file: table });
  });

  it.each([100, 0])('is found by the scrub within 30 rounds, with %i tables open', async (openTablesMax) => {
    const { db, table, damage } = await openRaw();
    const { scrub, reported } = await scrubOf(db, openTablesMax);
    await rounds(scrub, 30);
    damage();
    await expect(rounds(scrub, 30)).rejects.toThrow(CorruptionError);
    await expect(scrub.round()).rejects.toThrow(table);
    expect(reported).toMatchObject([{ file: table }]);
  });

  it.each(['round', 'close'] as const)(
    'is found after a merge has hidden it, by the next %s and by every start',
    async (step) => {
      const { db, table, damage } = await openRaw();
      const { scrub, reported } = await scrubOf(db);
      damage();
      await mergeAll(db);
      await scrub[step]().catch(() => {});
      expect(reported).toMatchObject([{ file: table }]);
      await db.close();
      await expect(disk.openStore(folder)).rejects.toThrow(/\.damaged: table \d+ was damaged, and has been merged/);
    },
  );

  it('no longer prevents the start when the table has been restored', async () => {
    const { db, damage } = await openRaw();
    const { scrub } = await scrubOf(db);
    damage();
    await expect(rounds(scrub, 30)).rejects.toThrow(CorruptionError);
    await db.close();
    expect(named('.damaged')).toHaveLength(1);
    damage();
    await (await disk.openStore(folder)).close();
    expect(named('.damaged')).toEqual([]);
  });

  it('fails a defragmentation before the table is rewritten', async () => {
    const { db, table, damage } = await openRaw();
    await db.close();
    const store = await disk.openStore(folder);
    cleanups.push(() => store.close());
    damage();
    await expect(store.compactRange(Buffer.from('a'), Buffer.from('z'))).rejects.toMatchObject({ file: table });
    expect(named('.ldb')).toContain(table);
  });

  it('fails an idle state store, with the name of the file', async () => {
    const { db, table, damage } = await openRaw();
    await db.close();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const store = await openStateStore({ disk }, folder);
    cleanups.push(() => store.close());
    const failures: Error[] = [];
    store.onFailure((error) => failures.push(error));
    damage();
    while (failures.length === 0) {
      vi.advanceTimersToNextTimer();
      await new Promise(setImmediate);
    }
    expect(failures).toMatchObject([{ file: table }]);
  });
});

it('a round reads a bounded amount, and the next rounds read the rest', async () => {
  const { db } = await openRaw();
  for (const key of ['x', 'y']) {
    await db.put(key, 'x'.repeat(8 * MiB));
    await flush(db);
  }
  const { scrub } = await scrubOf(db);
  await rounds(scrub, 29);
  const last = named('.ldb').at(-1) as string;
  flip(last, MiB);
  await scrub.round();
  await expect(scrub.round()).rejects.toMatchObject({ file: last });
});

it('a flipped bit anywhere in a table is found, except in the padding of its footer', async () => {
  const { db, table } = await openRaw();
  await db.close();
  const { size } = statSync(table);
  const padding = { from: readFileSync(table).subarray(0, -8).findLastIndex(Boolean) + 1, to: size - 8 };
  for (let offset = 0; offset < size; offset++) {
    if (offset >= padding.from && offset < padding.to) continue;
    flip(table, offset);
    await expect(verifyTable(table, size), `offset ${offset}`).rejects.toThrow(CorruptionError);
    flip(table, offset);
  }
});

it('a defragmentation leaves no overwritten or deleted value in any file', async () => {
  const store = await disk.openStore(folder, { compression: false });
  cleanups.push(() => store.close());
  const batch = store.batch();
  for (const key of ['b', 'c', 'd']) batch.put(Buffer.from(key), Buffer.from('former value'));
  for (const key of ['b', 'd']) batch.put(Buffer.from(key), Buffer.from('present value'));
  batch.del(Buffer.from('c'));
  await batch.write({ sync: false });
  await store.compactRange(Buffer.from('a'), Buffer.from('z'));
  const stored = Buffer.concat([...named('.ldb'), ...named('.log')].map((file) => readFileSync(file)));
  expect([stored.includes('former value'), stored.includes('present value')]).toEqual([false, true]);
});
