import { expect, test } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { type RangeRequestInit, RangeResponse, ResponseHeader } from '../../../proto/gen/rpc.js';
import { Code, errors, RpcError } from '../../errors.js';
import { textOf } from '../base/bytes.js';
import type { Connection } from '../connection/connection.js';
import { snapshotThenWatch } from '../watch/near-cache.js';
import type { Watches } from '../watch/watch.js';
import { Kv } from './kv.js';

const KEYS = Array.from({ length: 40 }, (_, i) => `k${10 + i}`);

/** A member that refuses responses with more than `keysMax` keys, and whose revision grows with each response. */
function member(keysMax: number, refusal: RpcError = errors.beyondMemoryBudget(1)) {
  const served: RangeRequestInit[] = [];
  const refused: RangeRequestInit[] = [];
  const unary = async (_: unknown, request: RangeRequestInit): Promise<RangeResponse> => {
    const rest = KEYS.filter((key) => key >= textOf(request.key ?? Buffer.of()));
    const keys = rest.slice(0, request.limit || undefined);
    (keys.length > keysMax ? refused : served).push(request);
    if (keys.length > keysMax) throw refusal;
    return {
      ...RangeResponse.empty(),
      header: { ...ResponseHeader.empty(), revision: 100 + served.length },
      kvs: keys.map((key) => ({ ...KeyValue.empty(), key: Buffer.from(key) })),
      more: keys.length < rest.length,
    };
  };
  // Like etcd before 3.7.
  const stream = () => Promise.reject(new RpcError(Code.unimplemented, 'unknown method RangeStream'));
  return { kv: new Kv({ unary, stream } as unknown as Connection), served, refused };
}

async function scanned(kv: Kv): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of kv.scan('k')) keys.push(textOf(key));
  return keys;
}

const watches = { prefix: (_: unknown, options: unknown) => options } as unknown as Watches;

test('a scan shrinks pages that exceed the memory budget, and stays at one revision', async () => {
  const { kv, served } = member(20);
  expect(await scanned(kv)).toEqual(KEYS);
  expect(served.map(({ revision }) => revision ?? 0)).toEqual([0, 101, 101]);
});

test('a scan fails if a single key exceeds the memory budget', async () => {
  const { kv, refused } = member(0);
  await expect(scanned(kv)).rejects.toThrow('memory budget');
  expect(refused.map(({ limit }) => limit)).toEqual([1_000, 250, 63, 16, 4, 1]);
});

test('a scan does not shrink its pages after another refusal', async () => {
  const { kv, refused } = member(20, errors.tooManyRequests());
  await expect(scanned(kv)).rejects.toThrow('too many requests');
  expect(refused).toHaveLength(1);
});

test.each([
  { keysMax: 40, responses: 1 },
  { keysMax: 20, responses: 3 },
])('snapshotThenWatch reads $responses pages and watches from the revision of the first', async (row) => {
  const { kv, served } = member(row.keysMax);
  const { kvs, revision, watch } = await snapshotThenWatch(kv, watches, 'k');
  expect(kvs.map(({ key }) => textOf(key))).toEqual(KEYS);
  expect(served).toHaveLength(row.responses);
  expect({ revision, watch }).toEqual({ revision: 101, watch: { startRevision: 102 } });
});
