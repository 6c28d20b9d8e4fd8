import { createRequire } from 'node:module';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CorruptionError, errors } from '../../errors.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { openLevel } from './level-store.js';
import { READ_AHEAD_BYTES } from './pinned.js';

const binding = createRequire(import.meta.url)('classic-level/binding.js');
const b = (text: string): Buffer => Buffer.from(text, 'latin1');
let folder: string;
let store: OrderedStore;

beforeEach(async () => {
  folder = await temporaryFolder('lookup-');
  store = await openLevel(folder, {}, false);
});
afterEach(async () => {
  vi.restoreAllMocks();
  await store.close();
  await removeFolder(folder);
});

/** Stores each key with itself as the start of its value. */
function write(keys: readonly string[], valueBytes = 0): Promise<void> {
  const batch = store.batch();
  for (const key of keys) batch.put(b(key), b(key.padEnd(valueBytes, ' ')));
  return batch.write({ sync: false });
}

async function read(keys: readonly string[]): Promise<(string | undefined)[]> {
  const values = await store.getMany(keys.map(b));
  return values.map((value) => value && Buffer.from(value).toString('latin1').trimEnd());
}

it.each([
  { name: 'no keys', wanted: [], iterators: 0 },
  { name: 'consecutive keys in any order', wanted: ['p3', 'p1', 'p2'], iterators: 1 },
  { name: 'keys with a gap', wanted: ['p1', 'p3'], iterators: 2 },
  { name: 'keys that also differ before their last byte', wanted: ['p1', 'q2'], iterators: 2 },
  { name: 'keys of different lengths', wanted: ['p5', 'p6a'], iterators: 2 },
  { name: 'a repeated key', wanted: ['p2', 'p1', 'p2'], iterators: 2 },
  { name: 'missing keys at both ends and in the middle', wanted: ['p0', 'p1', 'p2', 'p3', 'p4', 'p5'], iterators: 1 },
  { name: 'a missing last key', wanted: ['p3', 'p4'], iterators: 1 },
  { name: 'consecutive keys with longer ones between them', wanted: ['p6', 'p7'], iterators: 1 },
  { name: 'keys whose last byte carries over', wanted: ['r\xff', 's\x00'], iterators: 2 },
])('reads $name with $iterators iterators', async ({ wanted, iterators }) => {
  const stored = ['p1', 'p2', 'p3', 'p5', 'p6', 'p6a', 'p6b', 'p6c', 'p7', 'q2', 'r\xff', 's\x00'];
  await write(stored);
  const [opened, closed] = [vi.spyOn(binding, 'iterator_init'), vi.spyOn(binding, 'iterator_close')];
  expect(await read(wanted)).toEqual(wanted.map((key) => (stored.includes(key) ? key : undefined)));
  expect([opened.mock.calls.length, closed.mock.calls.length]).toEqual([iterators, iterators]);
});

it('reads consecutive values that do not fit into one batch, and nothing after the last', async () => {
  const keys = ['p1', 'p2', 'p3', 'p4', 'p5'];
  await write(keys, READ_AHEAD_BYTES * 0.6);
  const batches = vi.spyOn(binding, 'iterator_nextv');
  expect(await read(keys)).toEqual(keys);
  // The last call is aborted, and only fetches the status.
  expect(batches.mock.calls.map(([, count]) => count)).toEqual([5, 3, 1, 1]);
});

it('seeks past the longer keys between two consecutive ones', async () => {
  await write(['p1', 'p2', ...Array.from({ length: 100 }, (_, i) => `p1/${i}`)]);
  const batches = vi.spyOn(binding, 'iterator_nextv');
  expect(await read(['p1', 'p2'])).toEqual(['p1', 'p2']);
  expect(batches).toHaveBeenCalledTimes(3);
});

it('lets the caller reuse its keys at once', async () => {
  await write(['p1']);
  const key = b('p1');
  const values = store.getMany([key]);
  key.fill(0);
  expect(await values).toEqual([b('p1')]);
});

it('reports a stopped server if the store closes between two batches', async () => {
  const keys = ['p1', 'p2', 'p3'];
  await write(keys, READ_AHEAD_BYTES);
  const rejected = expect(read(keys)).rejects.toThrow(errors.stopped().message);
  await store.close();
  await rejected;
});

it('returns the values at the time of the call', async () => {
  await write(['p1']);
  const values = read(['p1', 'p2']);
  await write(['p2']);
  expect(await values).toEqual(['p1', undefined]);
});

it('reports a damaged table as a CorruptionError that names the file, and closes its iterators', async () => {
  await write(['p1', 'p3']);
  const file = `${folder}/000005.ldb`;
  const damage = Object.assign(new Error(`Corruption: ${file}: bad block type`), { code: 'LEVEL_CORRUPTION' });
  vi.spyOn(binding, 'iterator_nextv').mockRejectedValue(damage);
  const closed = vi.spyOn(binding, 'iterator_close');
  const error = await read(['p1', 'p3']).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(CorruptionError);
  expect(error).toMatchObject({ file });
  expect(closed).toHaveBeenCalledTimes(2);
});
