import { ClassicLevel } from 'classic-level';
import { expect, it, onTestFinished, vi } from 'vitest';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { CLEAR_SLICE_KEYS, openLevel, writeBufferOf } from './level-store.js';

it('only a staggered store has a randomized write buffer, which never exceeds the requested size', () => {
  const sizes = (staggered: boolean): number[] =>
    [0, 0.333, 1].map((chance) => writeBufferOf({ writeBufferBytes: 1_000, staggered }, chance));
  expect(sizes(false)).toEqual([1_000, 1_000, 1_000]);
  expect(sizes(true)).toEqual([1_000, 917, 750]);
});

it('a write during the removal of a long range waits for one slice only', async () => {
  const folder = await temporaryFolder('level-store-');
  const store = await openLevel(folder, {}, false);
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await store.close();
    await removeFolder(folder);
  });
  const write = (keys: readonly string[]): Promise<void> => {
    const batch = store.batch();
    for (const key of keys) batch.put(Buffer.from(key), Buffer.from('value'));
    return batch.write({ sync: false });
  };
  await write(['a', 'c', ...Array.from({ length: 2 * CLEAR_SLICE_KEYS + 1 }, (_, i) => `b${i}`)]);

  // The first slice starts a write. The later ones would never end if that waited for them.
  let concurrent: Promise<void> | undefined;
  const { clear } = ClassicLevel.prototype;
  const slices = vi.spyOn(ClassicLevel.prototype, 'clear').mockImplementation(async function (this: unknown, ...args) {
    const clearing = Reflect.apply(clear, this, args);
    if (concurrent === undefined) concurrent = write(['d']);
    else await concurrent;
    await clearing;
  });
  await store.clear(Buffer.from('b'), Buffer.from('c'));
  expect(slices).toHaveBeenCalledTimes(3);
  const iterator = store.iterate({});
  const left = await iterator.nextMany(10).finally(() => iterator.close());
  expect(left.map(([key]) => String(key))).toEqual(['a', 'c', 'd']);
});
