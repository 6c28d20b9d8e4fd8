import { expect, it } from 'vitest';
import { RANGE_BLOCKS } from '../mvcc/state-machine-types.js';
import { RangeBlocks } from './txn-changes.js';

const { start, size, keys } = RANGE_BLOCKS;

it.each([
  [1, 1],
  [keys, 1],
  [keys + 1, 2],
  [size + keys + 1, 3],
])('a deletion of %i keys takes %i blocks, so that the next changes come after all its keys', (deleted, count) => {
  const blocks = new RangeBlocks();
  expect([blocks.reserve(deleted), blocks.reserve(1)]).toEqual([true, true]);
  const end = start + count * size;
  expect(blocks.assigned).toEqual([
    { first: start, next: end - size + keys },
    { first: end, next: end + keys },
  ]);
});
