import { expect, it } from 'vitest';
import { PutRequest, RangeRequest } from '../../proto/gen/rpc.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { GroupHandle } from './group-handle.js';
import { dataSizeOf, estimateRead, WriteReadEstimate } from './read-estimate.js';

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

it("a write's range counts as its own keys, whatever other keys and their history take", async () => {
  const replica = await Replica.on();
  const put = (key: string, bytes: number): Promise<unknown> =>
    replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from(key), value: Buffer.alloc(bytes) }));
  for (let i = 0; i < 10; i++) await put(`a${i}`, 1);
  for (let i = 0; i < 50; i++) await put(`b${i % 10}`, 998);
  const local = [{ isHere: true, store: replica.store } as unknown as GroupHandle];
  const bytesOf = (start: string, end: string, revision = 0): number =>
    new WriteReadEstimate({ forRange: () => local }, dataSizeOf(local, 1_000)).bytesOf({
      ...RangeRequest.empty(),
      key: Buffer.from(start),
      rangeEnd: Buffer.from(end),
      revision,
    });
  expect([bytesOf('a', 'b'), bytesOf('x', 'y'), bytesOf('b', 'b3')]).toEqual([1_000, 1_000, 3_000]);
  // Revision 4 has three keys.
  expect([bytesOf('x', 'y', 4), bytesOf('a', 'c', 4)]).toEqual([1_000, 3_000]);
});
