import { expect, it } from 'vitest';
import { RangeRequest } from '../../proto/gen/rpc.js';
import type { GroupHandle } from './group-handle.js';
import { dataSizeOf, estimateRead } from './read-estimate.js';

const store = { sizeBytes: 5_000, countMax: () => 700 };
const groups = [true, false, true].map((isHere) => ({ isHere, store }) as unknown as GroupHandle);

it.each([
  [{}, { keys: 1_400, bytes: 10_100, hasRange: true }],
  [{ limit: 9 }, { keys: 20, bytes: 900, hasRange: true }],
  [{ countOnly: true }, { keys: 0, bytes: 0, hasRange: true }],
  [{ rangeEnd: Buffer.alloc(0) }, { keys: 0, bytes: 100, hasRange: false }],
])('a range with %o over two local replicas and a remote one costs %o', (fields, expected) => {
  const range = { ...RangeRequest.empty(), rangeEnd: Buffer.of(0), ...fields };
  expect(estimateRead(groups, [range], dataSizeOf(groups, 100), { isStreamed: false })).toMatchObject(expected);
});

it('the small limits of many ranges do not add up to a long scan if the ranges are empty', () => {
  const empty = [{ isHere: true, store: { ...store, countMax: () => 0 } } as unknown as GroupHandle];
  const ranges = Array(100).fill({ ...RangeRequest.empty(), rangeEnd: Buffer.of(0), limit: 9 });
  expect(estimateRead(empty, ranges, dataSizeOf(empty, 100), { isStreamed: false }).keys).toBe(0);
});
