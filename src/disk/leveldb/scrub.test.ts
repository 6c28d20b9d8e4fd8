import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CorruptionError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { openStateStore } from '../../storage/shared-state.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { RealDisk } from '../real-disk.js';
import { tablesIn } from './defragment.js';
import { LevelScrub } from './scrub.js';
import { checkLevel } from './start-check.js';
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
  utimesSync(file, 0, 0);
}

/** A LevelDB without our checks, whose oldest table holds KEY. */
async function openRaw(): Promise<{ db: ClassicLevel; table: string; damage: () => void }> {
  const db = new ClassicLevel(folder, { compression: false, writeBufferSize: 64 * MiB });
  cleanups.push(() => db.close());
  for (const key of ['a', 'm']) await db.put(key, 'value');
  await db.put(KEY, 'value');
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
  // A failing disk changes no modification time, so `flip` restores this one.
  for (const file of named('.ldb')) utimesSync(file, 0, 0);
  await scrub.round();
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

  it('prevents the start of a member with a small store', async () => {
    const { db, table, damage } = await openRaw();
    await db.close();
    damage();
    await expect(checkLevel(folder, { countMax: 100, tables: [] })).rejects.toMatchObject({ file: table });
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

  it('is found in the next round if another program has written it', async () => {
    const { db, table, damage } = await openRaw();
    const { scrub } = await scrubOf(db);
    damage();
    utimesSync(table, 1, 1);
    await expect(scrub.round()).rejects.toThrow(table);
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

describe('a store with more than 64 MiB of tables', () => {
  let large: Awaited<ReturnType<typeof openRaw>>;
  let reported: Error[];

  beforeEach(async () => {
    large = await openRaw();
    reported = [];
    // Tables that overlap no other are not merged with it.
    for (let i = 0; i < 5; i++) {
      await large.db.put(`z${i}`, 'x'.repeat(14 * MiB));
      await flush(large.db);
    }
    await large.db.close();
    large.damage();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  });

  const options = { onDamage: (error: Error) => reported.push(error) };
  const refusal = () => ({ name: 'CorruptionError', file: large.table });

  async function openAsMember(): Promise<OrderedStore> {
    const member = new RealDisk(false);
    await member.openReserve([]);
    const store = await member.openStore(folder, options);
    cleanups.push(() => store.close());
    return store;
  }

  it('is verified in the first rounds after a member has opened it, and then before every start', async () => {
    // The store has other timers, so only the scrub itself shows when a round has ended.
    using started = vi.spyOn(LevelScrub.prototype, 'round');
    const store = await openAsMember();
    for (let round = 0; round < 2 && reported.length === 0; round++) {
      vi.advanceTimersByTime(round * limits.scrubRoundMs);
      expect(started).toHaveBeenCalledTimes(round + 1);
      await Promise.allSettled([started.mock.results[round]?.value]);
    }
    expect(reported).toMatchObject([refusal()]);
    await store.close();
    await expect(openAsMember()).rejects.toMatchObject(refusal());
  });

  it('has a table verified that LevelDB has compacted before the first round', async () => {
    const store = await openAsMember();
    // This is what the scrub sees of a compaction.
    rmSync(large.table);
    await store.close();
    expect(reported).toMatchObject([refusal()]);
  });

  it('is verified before it is opened by an offline tool, or if descriptors are lacking', async () => {
    await expect(disk.openStore(folder, options)).rejects.toMatchObject(refusal());
    await expect(checkLevel(folder, { countMax: 5, tables: [] })).rejects.toMatchObject(refusal());
  });

  it('is not opened by a member if a table is truncated or missing', async () => {
    truncateSync(large.table, 100);
    await expect(openAsMember()).rejects.toMatchObject(refusal());
    rmSync(large.table);
    await expect(openAsMember()).rejects.toThrow(large.table);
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

it('does not report an intact table that a merge has removed', async () => {
  const { db, table } = await openRaw();
  const { scrub, reported } = await scrubOf(db);
  await mergeAll(db);
  expect(named('.ldb')).not.toContain(table);
  await rounds(scrub, 2);
  expect(reported).toEqual([]);
});

it('reports the first damage that a read finds, and refuses reads from then on', async () => {
  const { db, table } = await openRaw();
  const { scrub, reported } = await scrubOf(db);
  const found = [0, 1].map((offset) => new CorruptionError(table, offset, 'a block is damaged', 'Repair it.'));
  for (const error of found) scrub.found(basename(table), error);
  expect(() => scrub.refuseIfTableDamaged()).toThrow(found[0]);
  await scrub.round().catch(() => {});
  expect(reported).toEqual([found[0]]);
});
