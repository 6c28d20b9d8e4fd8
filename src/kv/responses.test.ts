import { describe, expect, it } from 'vitest';
import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeResponse } from '../../proto/gen/rpc.js';
import { FakeContext } from '../../test/fakes/call.js';
import { LongMessage } from '../rpc/handlers.js';
import { MemoryBudget } from '../rpc/memory-budget.js';
import { realTimers } from '../runtime/real.js';
import { messagesOf } from '../server/gateway/message-types.js';
import { jsonOf, jsonOfPieces } from '../server/gateway/message-writer.js';
import { RangeEncoder, type RangeEncoderDeps } from './responses.js';

const HEADER = RangeResponse.encode({ header: { clusterId: 5n, revision: 7 } }) as Buffer;
const context = (budget = new MemoryBudget(2 ** 30, realTimers)) =>
  Object.assign(new FakeContext(Buffer.alloc(0), {}), { memory: budget.forUser('a') });

function kvs(count: number, valueBytes: number): KeyValue[] {
  return Array.from({ length: count }, (_, i) => ({
    key: Buffer.from(`key/${i}`),
    createRevision: i + 1,
    modRevision: i + 2,
    version: 1,
    value: Buffer.alloc(valueBytes, i),
    lease: i % 2 === 0 ? 0n : -1n,
  }));
}

function encode(
  shared: RangeEncoderDeps,
  response: RangeResponse,
  caller = context(),
): Promise<Uint8Array | LongMessage> {
  return new RangeEncoder(shared, caller).from(
    () => response,
    () => HEADER,
  );
}

describe('a range response', () => {
  it.each([
    ['no keys', 0, 0],
    ['a few keys', 10, 100],
    ['many keys', 30_000, 20],
    ['long values', 5, 1_000_000],
  ])('with %s matches the generated codec, over gRPC and as JSON', async (_what, count, valueBytes) => {
    const caller = context();
    const response = { header: undefined, kvs: kvs(count, valueBytes), more: count > 10, count: 2 * count };
    const encoded = await encode({ timers: realTimers }, response, caller);
    const expected = Buffer.concat([HEADER, RangeResponse.encode(response)]);
    expect(encoded instanceof LongMessage).toBe(expected.length > 64 * 1024);
    const pieces = encoded instanceof LongMessage ? encoded.pieces : [encoded];
    expect(Buffer.concat(pieces).equals(expected)).toBe(true);
    const type = messagesOf('/etcdserverpb.KV/Range').response;
    expect([...jsonOfPieces(type, pieces)].join('') === [...jsonOf(type, expected)].join('')).toBe(true);
    if (encoded instanceof LongMessage) {
      expect(encoded.bytes).toBe(expected.length);
      expect(caller.memory.bytes).toBeGreaterThan(encoded.bytes / 2);
    }
  });

  it('yields to the event loop while it is encoded', async () => {
    let yields = 0;
    const timers = { ...realTimers, defer: (fn: () => void) => realTimers.defer(() => ++yields && fn()) };
    await encode({ timers }, { header: undefined, kvs: kvs(100, 100_000), more: false, count: 100 });
    expect(yields).toBeGreaterThan(15);
  });

  it('waits for memory, and may exceed the budget if it is the only one', async () => {
    const budget = new MemoryBudget(1_800_000, realTimers);
    const response = { header: undefined, kvs: kvs(20, 100_000), more: false, count: 20 };
    const [first, second] = [context(budget), context(budget)];
    expect(await encode({ timers: realTimers }, response, first)).toBeInstanceOf(LongMessage);
    const waiting = encode({ timers: realTimers }, response, second);
    await expect.poll(() => budget.delayed).toBe(1);
    first.memory.close();
    expect(await waiting).toBeInstanceOf(LongMessage);
  });

  it('is abandoned when the caller cancels', async () => {
    const shared = { timers: realTimers };
    const caller = context();
    const encoded = encode(shared, { header: undefined, kvs: kvs(100, 100_000), more: false, count: 0 }, caller);
    caller.cancel();
    await expect(encoded).rejects.toThrow('context canceled');
    expect(caller.memory.bytes).toBe(0);
  });
});
