import { expect, it } from 'vitest';
import { RangeRequest, RangeResponse, ResponseHeader } from '../../../proto/gen/rpc.js';
import { revisionsGoingBack } from './members.js';
import type { Call } from './target.js';

/** A read that lasts for five ticks. */
function read(
  start: number,
  revision: number,
  { key = 'a', memberId = 1n, serializable = true, isBounded = false } = {},
): Call<'range'> {
  return {
    method: 'range',
    request: { ...RangeRequest.empty(), key: Buffer.from(key), serializable },
    response: { ...RangeResponse.empty(), header: { ...ResponseHeader.empty(), memberId, revision } },
    refusal: undefined,
    ...{ start, end: start + 5, startMs: 0, endMs: 0, floor: 1, isBounded },
  };
}

const LINEARIZABLE = { serializable: false };

it.each<[shows: string, calls: Call[]]>([
  ['revisions that stay or rise', [read(0, 5), read(10, 5), read(20, 6)]],
  ['concurrent reads in any order', [read(0, 6), read(1, 5)]],
  ['another member that lags', [read(0, 6), read(10, 5, { memberId: 2n })]],
  ['an older serializable read of another key', [read(0, 6), read(10, 5, { key: 'b' })]],
  ['an older serializable read after a linearizable one', [read(0, 6, LINEARIZABLE), read(10, 5)]],
  ['an older bounded read', [read(0, 6, LINEARIZABLE), read(10, 5, { ...LINEARIZABLE, isBounded: true })]],
  ['a read that fails', [read(0, 6), { ...read(10, 5), response: undefined }]],
])('accepts %s', (_, calls) => {
  expect([...revisionsGoingBack(calls)]).toEqual([]);
});

it.each<[shows: string, calls: Call[]]>([
  ['identical serializable reads', [read(0, 6), read(1, 4), read(10, 5)]],
  ['linearizable reads of different keys', [read(0, 6, LINEARIZABLE), read(10, 5, { ...LINEARIZABLE, key: 'b' })]],
])('reports a revision that goes back across %s', (_, calls) => {
  expect([...revisionsGoingBack(calls)]).toEqual([expect.stringMatching(/#10: .* revision 5 after 6 for range #0/)]);
});
