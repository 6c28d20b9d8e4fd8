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
