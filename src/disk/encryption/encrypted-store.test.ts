// Counts the work that operations of an encrypted store need.

import { afterEach, expect, it, vi } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { limits } from '../../limits.js';
import type { KeyRange } from '../../runtime/ports.js';
import { EncryptedStore } from './encrypted-store.js';
import { Table } from './memtable.js';
import { PAGE } from './page-cache.js';
import { Sealer } from './sealer.js';

const LIMIT_MS = 600_000;
const KEYS = 20_000;
const keyOf = (i: number): string => `k${String(i).padStart(6, '0')}`;
const keysOf = (count: number, step = 1): string[] => Array.from({ length: count }, (_, i) => keyOf(i * step));

afterEach(() => {
  vi.restoreAllMocks();
});

async function opened({ pageBytes = 8_192, cacheBytes = 1e6 } = {}) {
  const world = new SimWorld(1);
  const key = { id: 1, secret: Buffer.alloc(32, 7) };
  const sealer = new Sealer({ current: key, find: () => key }, world.randomOf('test'), 'store', '/store');
  const inner = await new SimDisk(world).openStore('/store');
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, LIMIT_MS);
  const store = await wait(EncryptedStore.open(inner, sealer, { pageBytes, tableBytes: 1e8, cacheBytes }));
  const put = (names: readonly string[], value: Buffer): Promise<void> => {
    const batch = store.batch();
    for (const name of names) batch.put(Buffer.from(name), value);
    return wait(batch.write({ sync: false }));
  };
  /** Merges the writes into the tree. Returns the number of pages that each step has written. */
  const merge = async (): Promise<number[]> => {
    const steps: number[] = [];
    const [seal, batch] = [sealer.seal.bind(sealer), inner.batch.bind(inner)];
    const spies = [
      vi.spyOn(inner, 'batch').mockImplementation(() => {
        steps.push(0);
        return batch();
      }),
      vi.spyOn(sealer, 'seal').mockImplementation((place, parts) => {
        if (place[0] === PAGE) steps.push((steps.pop() as number) + 1);
        return seal(place, parts);
      }),
    ];
    await wait(store.compactRange());
    for (const spy of spies) spy.mockRestore();
    return steps.filter((pages) => pages > 0);
  };
  const scan = async (range: KeyRange = {}): Promise<[Uint8Array, Uint8Array][]> => {
    const iterator = store.iterate(range);
    const all: [Uint8Array, Uint8Array][] = [];
    for (let more = true; more;) more = all.length < all.push(...(await wait(iterator.nextMany(1_000))));
    await iterator.close();
    return all;
  };
  /** The number of pages that `work` decrypts. */
  const decrypted = async (work: () => unknown): Promise<number> => {
    const open = vi.spyOn(sealer, 'open');
    await work();
    const { length } = open.mock.calls;
    open.mockRestore();
    return length;
  };
  /** All stored pages, decrypted. */
  const pages = async (): Promise<Buffer[]> => {
    const iterator = inner.iterate({ gte: Buffer.of(PAGE), lt: Buffer.of(PAGE + 1) });
    const all: [Uint8Array, Uint8Array][] = [];
    for (let more = true; more;) more = all.length < all.push(...(await wait(iterator.nextMany(1_000))));
    return all.map(([key, sealed]) => sealer.open(key, sealed, 'a page'));
  };
  return { wait, pages, store, put, merge, scan, decrypted };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

it('clears a range with a constant number of steps per key', async () => {
  const { store, wait, put, scan } = await opened();
  await put(['a', 'z', ...keysOf(10_000)], Buffer.of(1));
  const steps = vi.spyOn(Table.prototype, 'find');
  await wait(store.clear(Buffer.from('k'), Buffer.from('l')));
  expect(steps.mock.calls.length).toBeLessThan(11_000);
  expect((await scan()).map(([name]) => String(name))).toEqual(['a', 'z']);
});

it('a merge of adjacent keys writes few more pages than the tree then has', async () => {
  const { put, merge, scan } = await opened();
  await put(keysOf(KEYS), Buffer.alloc(85));
  // Each entry takes 100 bytes. In steps of 50 keys, the merge would write the root 400 times.
  const leaves = (KEYS * 100) / 8_192;
  expect(sum(await merge())).toBeLessThan(1.25 * leaves);
  expect((await scan()).map(([name]) => String(name))).toEqual(keysOf(KEYS));
});

it('a step of a merge is limited by bytes', async () => {
  const { put, merge } = await opened();
  await put(keysOf(1_000), Buffer.alloc(2_000));
  expect(Math.max(...(await merge()))).toBeLessThan(40);
});

it.each([
  { tree: 'two levels', pageBytes: 8_192, every: 100, pagesMax: 51 },
  { tree: 'four levels', pageBytes: 512, every: 5, pagesMax: 60 },
  { tree: 'four levels, with changes far apart', pageBytes: 512, every: 100, pagesMax: 110 },
])('a step of a merge rewrites at most 50 leaves in a tree of $tree', async ({ pageBytes, every, pagesMax }) => {
  const { put, merge, scan } = await opened({ pageBytes });
  await put(keysOf(KEYS), Buffer.alloc(85, 0));
  await merge();
  await put(keysOf(KEYS / every, every), Buffer.alloc(85, 1));
  const steps = await merge();
  expect(Math.max(...steps)).toBeLessThanOrEqual(pagesMax);
  expect(steps).toHaveLength(KEYS / every / 50);
  const changed = (await scan()).filter(([, value]) => value[0] === 1);
  expect(changed.map(([name]) => String(name))).toEqual(keysOf(KEYS / every, every));
});

it('a compaction leaves no separator of a deleted key, in a tree of several levels', async () => {
  const { store, put, merge, scan, wait, pages } = await opened({ pageBytes: 200 });
  // Each of these follows its own prefix, so a separator in front of it is the whole key.
  const deleted = keysOf(500).map((name) => `${name}!`);
  await put([...keysOf(500), ...deleted], Buffer.alloc(10));
  await merge();
  const batch = store.batch();
  for (const name of deleted) batch.del(Buffer.from(name));
  await wait(batch.write({ sync: false }));
  await merge();
  expect((await pages()).filter((page) => /k\d{6}!/.test(page.toString('latin1')))).toEqual([]);
  expect((await scan()).map(([key]) => String(key))).toEqual(keysOf(500));
  expect(keysOf(500).filter((name) => store.getSync(Buffer.from(name)) === undefined)).toEqual([]);
});

it('a long scan does not evict the pages that are in use', async () => {
  const { store, put, merge, scan, decrypted } = await opened({ cacheBytes: 400_000 });
  await put(keysOf(KEYS), Buffer.alloc(85));
  await merge();
  const readSome = (): unknown => keysOf(10, 1_000).map((name) => store.getSync(Buffer.from(name)));
  expect(await decrypted(readSome)).toBe(10);
  expect(await decrypted(() => scan({ gte: Buffer.from(keyOf(10_000)) }))).toBeGreaterThan(80);
  expect(await decrypted(readSome)).toBe(0);
});

it('a scan of less than an eighth of a full cache is cached', async () => {
  const { put, merge, scan, decrypted } = await opened({ cacheBytes: 1_500_000 });
  await put(keysOf(KEYS), Buffer.alloc(85));
  await merge();
  const short = () => scan({ lt: Buffer.from(keyOf(1_000)) });
  expect(await decrypted(short)).toBeGreaterThan(0);
  expect(await decrypted(short)).toBe(0);
});

it('a short scan evicts other pages if point reads have left no room in the cache', async () => {
  const { store, put, merge, scan, decrypted } = await opened({ cacheBytes: 400_000 });
  await put(keysOf(KEYS), Buffer.alloc(85));
  await merge();
  // A merge can leave room in the cache. These reads touch five times as many leaves as fit into it.
  for (const name of keysOf(KEYS / 50, 50)) store.getSync(Buffer.from(name));
  const short = () => scan({ lt: Buffer.from(keyOf(200)) });
  expect(await decrypted(short)).toBeGreaterThan(1);
  expect(await decrypted(short)).toBe(0);
});

it.each([false, true])('returns large values a few at a time (merged into the tree: %s)', async (isMerged) => {
  const { store, wait, put, merge } = await opened();
  await put(keysOf(10), Buffer.alloc(limits.encryptedReadBytes / 2));
  if (isMerged) await merge();
  const iterator = store.iterate({});
  expect((await wait(iterator.nextMany(10))).map(([key]) => String(key))).toEqual(keysOf(2));
  await iterator.close();
});
