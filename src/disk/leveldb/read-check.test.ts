// Damages the tables of an open store. Every read must return what a model has, or fail with CorruptionError.

import { readdirSync, readFileSync, truncateSync, unlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { seeds } from '../../../test/support/seeds.js';
import { CorruptionError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { KeyRange, OrderedStore } from '../../runtime/ports.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { tablesIn } from './defragment.js';
import { openLevel } from './level-store.js';
import { avoidMappings } from './no-mmap.js';
import type { Db } from './pinned.js';
import { ReadCheck } from './read-check.js';
import { LevelScrub } from './scrub.js';
import type { OpenTable } from './table-format.js';

const NAMES = Array.from({ length: 80 }, (_, i) => `k${100 + i}${'-'.repeat(i % 4)}`);
const tablesOf = (folder: string): string[] =>
  readdirSync(folder).flatMap((name) => (name.endsWith('.ldb') ? join(folder, name) : []));

/** Writes two tables with versions of the same keys. */
async function filled(random: SimRandom) {
  await avoidMappings();
  const folder = await temporaryFolder('read-check-');
  onTestFinished(() => removeFolder(folder));
  const db = new ClassicLevel(folder, { compression: false });
  const model = new Map<string, string>();
  for (const round of ['old', 'new']) {
    const batch = NAMES.filter(() => random.below(5) > 0).map((key) => ({ key, value: `${round} ${key}`.padEnd(300) }));
    await db.batch(batch.map((one) => ({ type: 'put', ...one })));
    for (const { key, value } of batch) model.set(key, value);
    await db.compactRange('\0', '\0');
  }
  await db.close();
  return { folder, model, table: tablesOf(folder).at(-1) as string };
}

/** Turns the put of a key into a deletion, which no checksum of a record can reveal. */
function hide(table: string, name: string): void {
  const bytes = readFileSync(table);
  bytes[bytes.indexOf(`new ${name}`) - 8] = 0;
  writeFileSync(table, bytes);
}

async function scan(from: Pick<OrderedStore, 'iterate'>, range: KeyRange, name: string): Promise<unknown> {
  const iterator = from.iterate(range);
  for (let entries = await iterator.nextMany(3); entries.length > 0; entries = await iterator.nextMany(3)) {
    const reached = entries.find(([key]) => (range.reverse ? String(key) <= name : String(key) >= name));
    if (reached !== undefined) return String(reached[0]) === name ? reached[1] : undefined;
  }
  return undefined;
}

const READS: Record<string, (store: OrderedStore, key: Buffer) => Promise<unknown>> = {
  getSync: async (store, key) => store.getSync(key),
  getMany: async (store, key) => (await store.getMany([key]))[0],
  scan: (store, key) => scan(store, {}, String(key)),
  'empty scan': (store, key) => scan(store, { gte: key, lte: key }, String(key)),
  'reverse scan of a view': (store, key) => scan(store.snapshot(), { reverse: true }, String(key)),
  'preloaded key': async (store, key) => store.snapshot([key]).preloaded(key),
};

it.each(Object.keys(READS))('%s never reports a hidden key as missing', async (kind) => {
  const read = READS[kind] as (typeof READS)[string];
  // The first seed hides a key, which is the main case.
  for (const seed of seeds([2, 1, 3, 4, 5, 6])) {
    const random = new SimRandom(seed);
    const { folder, model, table } = await filled(random);
    const store = await openLevel(folder, { cacheBytes: 0, onDamage: () => {} }, false);
    try {
      for (const name of NAMES.filter(() => random.below(8) === 0))
        expect((await read(store, Buffer.from(name)))?.toString()).toBe(model.get(name));
      const newer = NAMES.filter((name) => model.get(name)?.startsWith('new'));
      const name = newer[random.below(newer.length)] as string;
      if (seed % 6 === 1) truncateSync(table, 0);
      else hide(table, name);
      await expect(read(store, Buffer.from(name)), `seed ${seed}`).rejects.toThrow(CorruptionError);
    } finally {
      await store.close();
    }
  }
});

/** The scrub runs only when the test asks for it. */
async function checked(folder: string, openTablesMax: number) {
  const db: Db = new ClassicLevel(folder, { keyEncoding: 'buffer', valueEncoding: 'buffer', compression: false });
  await db.open();
  const liveTables = () => tablesIn(db.getProperty('leveldb.sstables'));
  const scrub = new LevelScrub({ folder, liveTables, openTablesMax, onDamage: () => {} });
  const track = vi.spyOn(scrub, 'track');
  const check = new ReadCheck(db, scrub);
  onTestFinished(() => Promise.all([check.close(), db.close()]).then(() => scrub.close()));
  check.follow();
  const unreleased = (): number =>
    new Set(track.mock.results.flatMap(({ value }) => (value.isReleased ? [] : value))).size;
  const compact = async (key = 'k150'): Promise<void> => {
    await db.put(Buffer.from(key), Buffer.from('value'));
    await db.compactRange(Buffer.of(0), Buffer.of(0));
    check.follow();
    await db.compactRange(Buffer.from('a'), Buffer.from('z'));
    check.follow();
  };
  return { db, scrub, check, compact, unreleased };
}

it.each([1_000, 10])('replaced tables stay few however rarely the scrub runs, with %i open', async (openMax) => {
  const random = new SimRandom(openMax);
  const { folder } = await filled(random);
  const { scrub, check, compact, unreleased } = await checked(folder, openMax);
  const rounds: Promise<void>[] = [];
  const waiting: number[] = [];
  for (let step = 0; step < 60; step++) {
    if (step > 25 && random.below(12) === 0) rounds.push(scrub.round());
    const name = NAMES[random.below(NAMES.length)] as string;
    await compact(name);
    check.key(Buffer.from(name));
    waiting.push(unreleased() - tablesOf(folder).length);
  }
  await Promise.all(rounds);
  expect(Math.max(...waiting)).toBe(limits.replacedTablesMax);
});

it('a failed read leaves the excess tables to the scrub', async () => {
  const { folder } = await filled(new SimRandom(1));
  const { scrub, compact, unreleased } = await checked(folder, 1_000);
  while (unreleased() <= limits.replacedTablesMax) await compact();
  const release = vi.spyOn(scrub, 'releaseNow').mockImplementation(() => {
    throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', errno: -5, syscall: 'read' });
  });
  await compact();
  expect(release).toHaveBeenCalledOnce();
  await scrub.releaseMerged();
  expect(unreleased()).toBe(tablesOf(folder).length);
});

it('a table is not closed while the scrub reads it', async () => {
  const { folder, table } = await filled(new SimRandom(1));
  const { scrub, compact } = await checked(folder, 10);
  const tracked = scrub.track(basename(table), 0);
  await compact();
  const results: boolean[] = [];
  vi.spyOn(tracked.handle as OpenTable, 'stat').mockImplementation(async () => {
    results.push(scrub.releaseNow(tracked, () => {}));
    return tracked;
  });
  await scrub.releaseMerged();
  expect([results, tracked.isReleased]).toEqual([[false], true]);
});

it.each(['deleted', 'kept for an iterator'])('damage is found in an excess table that is %s', async (state) => {
  const { folder, model } = await filled(new SimRandom(1));
  const { db, check, compact } = await checked(folder, 1_000);
  for (let step = 0; step < limits.replacedTablesMax; step++) await compact();
  const [table] = tablesOf(folder) as [string];
  const iterator = state === 'deleted' ? undefined : db.iterator();
  if (iterator !== undefined) await compact();
  hide(table, NAMES.findLast((one) => model.get(one)?.startsWith('new')) as string);
  await compact();
  await expect(check.range(undefined, undefined)).rejects.toThrow(table);
  await iterator?.close();
});

it('a read fails after a compaction has copied the damage into a table with valid checksums', async () => {
  const { folder, model, table } = await filled(new SimRandom(1));
  const { db, check } = await checked(folder, 10);
  const name = NAMES.findLast((one) => model.get(one)?.startsWith('new')) as string;
  hide(table, name);
  await db.compactRange(Buffer.from('a'), Buffer.from('z'));
  expect([db.getSync(Buffer.from(name)), tablesOf(folder).includes(table)]).toEqual([undefined, false]);
  expect(() => check.key(Buffer.from(name))).toThrow(table);
});

it.each([
  ['deleted', '.ldb'],
  ['truncated', '.ldb'],
  ['truncated', 'MANIFEST'],
  ['deleted', 'CURRENT'],
  ['deleted', '.log'],
])('a %s %s file that nobody reads is reported in the next round', async (how, kind) => {
  const { folder } = await filled(new SimRandom(1));
  const reported: Error[] = [];
  const store = await openLevel(folder, { onDamage: (error) => reported.push(error) }, false);
  onTestFinished(() => store.close());
  const file = join(folder, readdirSync(folder).find((name) => name.includes(kind)) as string);
  if (how === 'deleted') unlinkSync(file);
  else truncateSync(file, 20);
  await vi.waitFor(() => expect(reported[0]).toMatchObject({ file }), LONG_WAIT);
});
