import { expect, it } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { Leaf } from './leaf.js';
import { keyOf, PAGE, Pages } from './page-cache.js';
import { Sealer } from './sealer.js';
import { memoryOf, Ref } from './tree.js';

const LEAF = new Leaf(Buffer.alloc(800));
const refTo = (page: number): Ref => new Ref(page, undefined, 0);
const numbers = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** Returns a cache with room for `room` of the pages 1 to `stored`. */
async function cacheOf(room: number, stored = 0) {
  const world = new SimWorld(1);
  const key = { id: 1, secret: Buffer.alloc(32, 7) };
  const sealer = new Sealer({ current: key, find: () => key }, world.randomOf('test'), 'store', '/store');
  const store = await new SimDisk(world).openStore('/store');
  const batch = store.batch();
  for (const page of numbers(1, stored)) batch.put(keyOf(PAGE, page), sealer.seal(keyOf(PAGE, page), [LEAF.bytes]));
  await world.wait(batch.write({ sync: false }), 60_000);
  const pages = new Pages(store, sealer, room * memoryOf(LEAF));
  const cached = (to: number): number[] => numbers(1, to).filter((page) => pages.known(refTo(page)) !== undefined);
  return { world, pages, cached };
}

it('evicts the oldest unused pages, several at once, when it is full', async () => {
  const { pages, cached } = await cacheOf(256);
  for (const page of numbers(1, 256)) pages.keep(page, LEAF);
  pages.known(refTo(2));
  pages.keep(257, LEAF);
  expect(cached(257)).toEqual([2, ...numbers(5, 257)]);
});

it('stays within its size if every page is in use', async () => {
  const { pages, cached } = await cacheOf(256);
  for (const page of numbers(1, 1_000)) {
    pages.keep(page, LEAF);
    expect(cached(page).length).toBeLessThanOrEqual(256);
  }
  expect(cached(1_000).length).toBeGreaterThan(250);
});

it.each([
  { cache: 'an empty cache', used: 0, expected: numbers(1, 63) },
  { cache: 'a full cache', used: 64, expected: numbers(1, 8) },
])('a scan gets all of its leaves, and adds only the first to $cache', async ({ used, expected }) => {
  const { world, pages, cached } = await cacheOf(64, 100);
  for (const page of numbers(1, used)) pages.keep(1_000 + page, LEAF);
  const found = new Map<number, Leaf>();
  await world.wait(pages.load(numbers(1, 100).map(refTo), found, { cachedBytes: 0 }), 60_000);
  expect([...found.keys()]).toEqual(numbers(1, 100));
  expect(cached(100)).toEqual(expected);
});
