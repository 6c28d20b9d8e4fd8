import { expect, it } from 'vitest';
import { writeBufferOf } from './level-store.js';

it('only a staggered store has a randomized write buffer, which never exceeds the requested size', () => {
  const sizes = (staggered: boolean): number[] =>
    [0, 0.333, 1].map((chance) => writeBufferOf({ writeBufferBytes: 1_000, staggered }, chance));
  expect(sizes(false)).toEqual([1_000, 1_000, 1_000]);
  expect(sizes(true)).toEqual([1_000, 917, 750]);
});
