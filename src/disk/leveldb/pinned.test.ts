import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { KeyRange, OrderedStore, StoreIterator } from '../../runtime/ports.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { openLevel } from './level-store.js';

const b = (text: string): Buffer => Buffer.from(text, 'latin1');
const text = (bytes: Uint8Array | undefined): string | undefined =>
  bytes && Buffer.from(bytes).toString('latin1', 0, 8);
/** Larger than a table, so a compaction starts a new table right after this value. */
const LARGE = 'new'.padEnd(2_200_000, '.');
let folder: string;
let store: OrderedStore;

const open = (): Promise<OrderedStore> => openLevel(folder, { compression: false }, false);

beforeEach(async () => {
  folder = await temporaryFolder('pinned-');
  store = await open();
});
afterEach(async () => {
  vi.restoreAllMocks();
  await store.close();
  await removeFolder(folder);
});

function write(records: Record<string, string | undefined>): Promise<void> {
  const batch = store.batch();
  for (const [key, value] of Object.entries(records)) {
    if (value === undefined) batch.del(b(key));
    else batch.put(b(key), b(value));
  }
  return batch.write({ sync: false });
}

async function drain(iterator: StoreIterator, count = 100): Promise<string[]> {
  const all: string[] = [];
  for (let some = await iterator.nextMany(count); some.length > 0; some = await iterator.nextMany(count)) {
    expect(some.length).toBeLessThanOrEqual(count);
    all.push(...some.map(([key, value]) => `${text(key)}=${text(value)}`));
  }
  await iterator.close();
  return all;
}

// If a snapshot is open, compacting [a, b] writes the tables [a .. k (new)] and [k (old) .. z] to level 1, and then moves
// only the first one to level 2.
describe('a compaction that would split the versions of a key over two tables', () => {
  beforeEach(async () => {
    // Two tables in level 2. The second one keeps LevelDB from widening the compaction of the first.
    await write({ a: LARGE, y: '1' });
    await store.compactRange(b('a'), b('b'));
    await write({ k: 'old', z: '1' });
    // Recovery writes the log to a table in level 0.
    await store.close();
    store = await open();
  });

  const readers: Record<string, () => () => StoreIterator> = {
    view: () => {
      const view = store.snapshot();
      return () => view.iterate({});
    },
    iterator: () => {
      const iterator = store.iterate({});
      return () => iterator;
    },
  };

  it.each(Object.entries(readers))('returns no stale value under an open %s', async (_, start) => {
    const reader = start();
    await write({ k: LARGE });
    await store.compactRange(b('a'), b('b'));
    expect(text(store.getSync(b('k')))).toBe('new.....');
    expect(await drain(reader())).toEqual(['a=new.....', 'k=old', 'y=1', 'z=1']);
  });

  it.each(Object.entries(readers))('brings back no deleted key under an open %s', async (_, start) => {
    const reader = start();
    await write({ k: LARGE });
    await write({ k: undefined });
    await store.compactRange(b('a'), b('b'));
    expect(text(store.getSync(b('k')))).toBeUndefined();
    expect(await drain(reader())).toEqual(['a=new.....', 'k=old', 'y=1', 'z=1']);
  });

  // If the first expectation fails after an upgrade, LevelDB has been fixed, and views can be plain snapshots again.
  it('leaves a stale value under a LevelDB snapshot, which a full compaction repairs', async () => {
    await store.close();
    const db = new ClassicLevel(folder, { compression: false });
    await db.open();
    db.snapshot();
    await db.put('k', LARGE);
    await db.put('a', '2');
    await db.compactRange('a', 'b');
    await db.close();
    store = await open();
    expect(text(store.getSync(b('k')))).toBe('old');
    expect(await drain(store.iterate({ gte: b('k'), lte: b('k') }))).toEqual(['k=new.....']);
    await store.compactRange(b('a'), b('~'));
    expect(text(store.getSync(b('k')))).toBe('new.....');
  });
});

it('no operation leaves a snapshot open in the binding, or lets the binding take its own', async () => {
  await write({ a: '1', b: '2' });
  type Native = Record<string, (...args: unknown[]) => unknown>;
  const binding = createRequire(import.meta.url)('classic-level/binding.js') as Native;
  const nativeClear = binding['db_clear'] as Native[string];
  const calls = (name: string): unknown[][] => vi.spyOn(binding, name).mock.calls;
  const [taken, released] = [calls('snapshot_init'), calls('snapshot_close')];
  const [iterators, clears] = [calls('iterator_init'), calls('db_clear')];
  const lookups = [calls('db_get'), calls('db_get_many')];

  const view = store.snapshot();
  const iterator = store.iterate({});
  const values = store.getMany([b('b'), b('c'), b('a')]);
  // Nothing has been awaited: the native iterators exist, and their snapshots are gone.
  expect([taken.length, released.length, iterators.length]).toEqual([3, 3, 5]);

  // A removal first looks for its keys, so its native call comes later.
  const openSnapshots: number[] = [];
  vi.spyOn(binding, 'db_clear').mockImplementation((...args) => {
    queueMicrotask(() => openSnapshots.push(taken.length - released.length));
    return nativeClear(...args);
  });
  await store.clear(b('a'), b('b'));
  expect(openSnapshots).toEqual([0]);
  for (const call of [...iterators, ...clears]) expect(call.at(-1)).toBeDefined();

  expect((await values).map(text)).toEqual(['2', undefined, '1']);
  expect(await drain(iterator)).toEqual(['a=1', 'b=2']);
  expect(text(await view.get(b('a')))).toBe('1');
  expect(await drain(store.iterate({}))).toEqual(['b=2']);
  expect(lookups.flat()).toEqual([]);
});

it('a defragmentation removes the tables that a concurrent getMany was reading', async () => {
  await write({ a: '1', k: 'old secret', z: '1' });
  await store.compactRange(b('a'), b('~'));
  await write({ k: 'new' });
  // The lookup stays in flight until the defragmentation has flushed and rewritten the table.
  const binding = createRequire(import.meta.url)('classic-level/binding.js');
  const { iterator_nextv: read, db_compact_range: compact } = binding;
  const rewritten = new Promise<void>((resolve) => {
    vi.spyOn(binding, 'db_compact_range').mockImplementation(async (...args: unknown[]) => {
      await compact(...args);
      if ((args[1] as Buffer).length > 0) resolve();
    });
  });
  vi.spyOn(binding, 'iterator_nextv').mockImplementation((...args) => rewritten.then(() => read(...args)));
  const values = store.getMany([b('k')]);
  await store.compactRange(b('a'), b('~'));
  expect((await values).map(text)).toEqual(['new']);
  const tables = readdirSync(folder).filter((name) => name.endsWith('.ldb'));
  expect(tables.filter((name) => readFileSync(join(folder, name)).includes('old secret'))).toEqual([]);
});

it('concurrent scans of a view return what iterators returned, after its records were compacted away', async () => {
  const keys = [...Array.from({ length: 60 }, (_, i) => `k${10 + i}`), '\xff', '\xff\xff\x01'];
  await write(Object.fromEntries(keys.map((key) => [key, key])));
  const ranges: KeyRange[] = [];
  const ends = ['a', 'k10', 'k305', 'k50', '\xff\xff\x02'].map(b);
  for (const lower of [{}, ...ends.flatMap((key) => [{ gte: key }, { gt: key }])]) {
    for (const upper of [{}, ...ends.flatMap((key) => [{ lte: key }, { lt: key }])]) {
      for (const reverse of [false, true]) {
        for (const limit of [{}, { limit: 0 }, { limit: 1 }, { limit: 11 }]) {
          ranges.push({ ...lower, ...upper, reverse, ...limit });
        }
      }
    }
  }
  const expected = await Promise.all(ranges.map((range) => drain(store.iterate(range))));
  const view = store.snapshot([b('k10'), b('a')]);
  await store.clear(b('k'), b('l'));
  await write({ a: 'later', k20: 'later' });
  await store.compactRange(b('a'), b('z'));

  const counts = [1, 7, 100];
  expect(await Promise.all(ranges.map((range, i) => drain(view.iterate(range), counts[i % 3])))).toEqual(expected);
  expect([view.preloaded(b('k10')), view.preloaded(b('a'))].map(text)).toEqual(['k10', undefined]);
  expect([await view.get(b('k20')), await view.get(b('a'))].map(text)).toEqual(['k20', undefined]);
  await view.close();
});
