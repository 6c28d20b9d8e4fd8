import { expect, it } from 'vitest';
import { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import { SharedRanges } from './shared-ranges.js';

const list = (limit = 0) => ({ ...RangeRequest.empty(), key: Buffer.from('b'), rangeEnd: Buffer.from('d'), limit });
const sized = (bytes: number) => ({ ...RangeResponse.empty(), encoded: { pieces: [], bytes } });

function readTwice(ranges: SharedRanges, limit = 0, bytes = 10): void {
  for (let i = 0; i < 2; i++) ranges.offer(ranges.find(list(limit)), sized(bytes));
}

it('keeps the response of a repeated request, for that request only', () => {
  const ranges = new SharedRanges();
  ranges.offer(ranges.find(list()), sized(1));
  readTwice(ranges);
  expect(ranges.find({ ...list(), serializable: true }).response).toEqual(sized(10));
  expect(ranges.find({ ...list(), keysOnly: true }).response).toBeUndefined();
});

it.each(Object.entries({ a: true, b: false, c: false, d: true }))(
  'after a change of %s, keeps [b, d): %s',
  (name, isKept) => {
    const ranges = new SharedRanges();
    ranges.find(list());
    const reading = ranges.find(list());
    ranges.changed(name);
    ranges.find(list());
    ranges.offer(reading, sized(10));
    expect(ranges.find(list()).response !== undefined).toBe(isKept);
  },
);

it('stays within its limits', () => {
  const ranges = new SharedRanges();
  for (let limit = 1; limit < 10; limit++) readTwice(ranges, limit);
  expect(ranges.all).toHaveLength(limits.sharedRangesMax);
  const half = limits.sharedRangesBytesMax / 2;
  for (const bytes of [half, half + 1, 3 * half]) readTwice(ranges, bytes, bytes);
  expect(ranges.all.flatMap(({ response }) => response ?? [])).toEqual([sized(half + 1)]);
});
