import { performance } from 'node:perf_hooks';
import { ClassicLevel } from 'classic-level';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { KiB, MiB } from '../../constants/units.js';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { longWork } from '../os/thread-pool.js';
import { openLevel } from './level-store.js';

/** It is compressible, because LevelDB caches no block that it can use in a mapped table. */
const VALUE = Buffer.alloc(4 * KiB, 'value');
const keyOf = (i: number): Buffer => Buffer.from(`k${100_000 + i}`);

afterEach(() => void vi.restoreAllMocks());

/** A store with the buffers of a member, on a clock that only its operations advance. */
async function opened(shortage?: string) {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const open = vi.spyOn(ClassicLevel.prototype, 'open');
  const folder = await temporaryFolder('light-use-');
  const options = { cacheBytes: 64 * MiB, writeBufferBytes: 16 * MiB, onDamage: expect.unreachable };
  const reserve = { shortage, admit: (_: number, write: () => unknown) => write(), release: () => {} };
  const store = await openLevel(folder, options as never, false, () => reserve as never);
  onTestFinished(() => store.close().then(() => removeFolder(folder)));
  const db = open.mock.contexts.at(-1) as ClassicLevel;
  /** The block cache and the write buffers. */
  const usedMiB = (): number => Number(db.getProperty('leveldb.approximate-memory-usage')) / MiB;

  /** Writes 12 MiB, and returns the most memory that LevelDB has used. */
  async function write(kibPerSecond: number): Promise<number> {
    let most = 0;
    for (let first = 0; first < 3_072; first += 64) {
      const batch = store.batch();
      for (let i = first; i < first + 64; i++) batch.put(keyOf(i), VALUE);
      nowMs += (256 / kibPerSecond) * 1_000;
      await batch.write({ sync: false });
      await longWork.run(async () => {});
      most = Math.max(most, usedMiB());
    }
    return most;
  }

  /** Returns the memory that reading these keys has added. */
  function read(from: number, to: number, perSecond: number): number {
    const before = usedMiB();
    for (let i = from; i < to; i++) {
      nowMs += 1_000 / perSecond;
      expect(store.getSync(keyOf(i))?.length).toBe(VALUE.length);
    }
    return Math.round(usedMiB() - before);
  }

  return { store, write, read };
}

it('flushes the write buffer early under slow writes', async () => {
  const { write, read } = await opened();
  expect(await write(100)).toBeLessThan(4);
  read(0, 3_072, 100);
});

it.each([
  ['under fast writes', 500, undefined],
  ['while the disk is short of space', 100, 'no space'],
])('uses the whole write buffer %s', async (_, kibPerSecond, shortage) => {
  const { write } = await opened(shortage);
  expect(await write(kibPerSecond)).toBeGreaterThan(12);
});

it('caches blocks only while reads are frequent', async () => {
  const { store, write, read } = await opened();
  await write(10_000);
  await store.compactRange(keyOf(0), keyOf(3_072));
  expect(read(0, 3_072, 900)).toBe(0);
  // A burst fills the cache before its first second has ended, and goes on doing so in the following ones.
  read(0, 1_000, 100_000);
  expect(read(1_000, 1_512, 100_000)).toBe(2);
  expect(read(1_512, 2_536, 1_100)).toBe(4);
  read(0, 20, 5);
  expect(read(2_536, 3_072, 900)).toBe(0);
});
