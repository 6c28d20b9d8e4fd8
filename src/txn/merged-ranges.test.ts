import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeRequest, SortTarget } from '../../proto/gen/rpc.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { shapeRange, shapeScan } from '../mvcc/eval/range-response.js';
import { snapshotAt } from './read-snapshots.js';

async function* inBatches(kvs: readonly KeyValue[]): AsyncGenerator<KeyValue[]> {
  for (let at = 0; at < kvs.length; at += 4) yield kvs.slice(at, at + 4);
}

it('a range over several partitions fetches only what its limit needs, in every order and with filters', async () => {
  const random = new SimRandom(1);
  const all = Array.from({ length: 90 }, (_, i): KeyValue => {
    const [createRevision = 0, modRevision = 0, version = 0] = [0, 0, 0].map(() => 1 + random.below(9));
    return { key: Buffer.of(i), value: Buffer.of(random.below(9)), createRevision, modRevision, version, lease: 0n };
  });
  const owners = all.map(() => random.below(3));
  let fetched: KeyValue[] = [];
  const groups = [0, 1, 2].map((id) => {
    const rangeAt = async (part: RangeRequest) => {
      const response = await shapeScan(inBatches(all.filter((_, i) => owners[i] === id)), part);
      fetched.push(...response.kvs);
      return response;
    };
    return { reader: { rangeAt } } as unknown as GroupHandle;
  });
  for (let i = 0; i < 500; i++) {
    const request = {
      ...RangeRequest.empty(),
      limit: random.below(6),
      sortOrder: random.below(3),
      sortTarget: random.below(5),
      keysOnly: random.below(2) === 0,
      countOnly: random.below(10) === 0,
      minModRevision: random.below(2) * random.below(11),
    } as RangeRequest;
    fetched = [];
    expect(await snapshotAt(groups, 9).range(request)).toEqual(shapeRange(request, all, all.length));
    if (request.limit > 0) expect(fetched.length).toBeLessThanOrEqual(groups.length * (request.limit + 1));
    if (request.keysOnly && request.sortTarget !== SortTarget.VALUE)
      expect(fetched.filter(({ value }) => value.length > 0)).toEqual([]);
  }
});
