import { expect, it } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { RangeRequest } from '../../../proto/gen/rpc.js';
import { PageCounts } from './page-counts.js';

const [KEYS, LIMIT, BATCH] = [250, 10, 4];

it.each([LIMIT, 3])('a list that advances by %i keys per page counts the rest only once', async (step) => {
  const all = Array.from({ length: KEYS }, (_, i) => ({ ...KeyValue.empty(), key: Buffer.of(i) }));
  let read = 0;
  async function* scan(from: number): AsyncGenerator<KeyValue[]> {
    for (let at = from; at < KEYS; at += BATCH) {
      read += BATCH;
      yield all.slice(at, at + BATCH);
    }
  }
  const counts = new PageCounts();
  for (let from = 0; from < KEYS; from += step) {
    const key = from === 0 ? Buffer.of(0) : Buffer.of(from - 1, 0);
    const request = { ...RangeRequest.empty(), key, rangeEnd: Buffer.of(0), limit: LIMIT };
    read = 0;
    const { kvs, count, more } = await counts.shape(scan(from), request, 5, undefined, undefined);
    expect([kvs, count, more]).toEqual([all.slice(from, from + LIMIT), KEYS - from, KEYS - from > LIMIT]);
    if (from > 0) expect(read).toBeLessThanOrEqual(LIMIT + BATCH);
  }
});

it.each([
  ['end', 100, 5],
  ['revision', 200, 6],
])('does not use the count of a list with another %s', async (_, end, revision) => {
  const counts = new PageCounts();
  const countOf = async (keys: number, rangeEnd: number, at: number): Promise<number> => {
    async function* scan(): AsyncGenerator<KeyValue[]> {
      for (let i = 0; i < keys; i++) yield [{ ...KeyValue.empty(), key: Buffer.of(i) }];
    }
    const request = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(rangeEnd), limit: LIMIT };
    return (await counts.shape(scan(), request, at, undefined, undefined)).count;
  };
  expect([await countOf(200, 200, 5), await countOf(100, end, revision)]).toEqual([200, 100]);
});
