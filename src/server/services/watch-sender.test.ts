import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Event, KeyValue } from '../../../proto/gen/kv.js';
import { WatchResponse } from '../../../proto/gen/rpc.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { NEVER } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { realTimers } from '../../runtime/real.js';
import { nextTick } from '../../runtime/sleep.js';
import { encodedSlices, response } from '../../watch/response.js';
import { createApi } from '../api.js';
import { EventEncoder } from './event-encoder.js';
import { WatchSender } from './watch-sender.js';

const usual = { ...limits };
beforeEach(() => void Object.assign(limits, { watchSliceEvents: 4 }));
afterEach(() => void Object.assign(limits, usual));

/** Every number has its longest encoding, so the response only just fits into the estimate of its size. */
function responseOf(count: number): WatchResponse {
  const most = Number.MAX_SAFE_INTEGER;
  const events = Array.from({ length: count }, (_, i): Event => {
    const numbers = { createRevision: most, modRevision: most, version: most, lease: -1n };
    const kv = { ...KeyValue.empty(), ...numbers, key: Buffer.from(`key ${i}`), value: Buffer.alloc(20_000, i) };
    return { ...Event.empty(), kv, prevKv: i % 2 === 0 ? kv : undefined };
  });
  return { ...response(7, 42), fragment: true, events };
}

async function setUp(hasRoom = true) {
  const { services } = await FakeNode.create();
  const api = createApi({ ...services, runtime: { ...services.runtime, timers: realTimers } });
  const budget = new MemoryBudget(2 ** 28, NEVER);
  const memory = budget.forUser('a');
  const sent: WatchResponse[] = [];
  const transport = { drain: (): void => {} };
  const handlers = { sending: vi.fn(), drained: vi.fn(), failed: vi.fn() };
  const out = {
    send: (bytes: unknown) => sent.push(WatchResponse.decode(bytes as Uint8Array)) > 0 && hasRoom,
    onDrain: (fn: () => void) => void Object.assign(transport, { drain: fn }),
    end: () => {},
    fail: () => {},
  };
  return {
    sender: new WatchSender(api, new EventEncoder(api), out, memory, handlers),
    sent,
    handlers,
    transport,
    budget,
    memory,
  };
}

async function ticks(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await nextTick(realTimers);
}

it.each([5, 8, 10])('sends %i events as one response, and encodes one slice per tick', async (count) => {
  const { sender, sent, handlers, budget } = await setUp();
  const long = responseOf(count);
  expect(sender.send(long)).toBe(false);
  for (let tick = 0; sent.length === 0; tick++) {
    expect(handlers.sending.mock.calls.length).toBeLessThanOrEqual(tick);
    expect(handlers.drained).not.toHaveBeenCalled();
    await ticks(1);
  }
  expect(sent).toEqual([{ ...long, header: expect.objectContaining({ revision: 42 }) }]);
  expect(sent[0]?.header?.memberId).not.toBe(0n);
  expect(handlers.sending).toHaveBeenCalledTimes(Math.ceil(count / 4));
  expect(handlers.sending.mock.calls.flatMap(([events]) => events)).toEqual(long.events);
  expect(handlers.drained).toHaveBeenCalledTimes(1);
  expect(budget.bytes).toBe(0);
});

it('holds the backpressure and the memory until the response is encoded and the transport has drained', async () => {
  const { sender, sent, handlers, transport, budget } = await setUp(false);
  sender.send(responseOf(10));
  transport.drain();
  await ticks(5);
  expect(sent).toHaveLength(1);
  expect(handlers.drained).not.toHaveBeenCalled();
  expect(budget.bytes).toBeGreaterThan(15 * 20_000);
  transport.drain();
  expect(handlers.drained).toHaveBeenCalledTimes(1);
  expect(budget.bytes).toBe(0);
});

it('stops encoding when the stream is closed', async () => {
  const { sender, sent, handlers } = await setUp();
  sender.send(responseOf(20));
  await ticks(2);
  sender.close();
  await ticks(10);
  expect(handlers.sending.mock.calls.length).toBeLessThanOrEqual(2);
  expect(sent).toEqual([]);
  expect(handlers.drained).not.toHaveBeenCalled();
});

it('fails without encoding if the memory budget refuses the response', async () => {
  const { sender, sent, handlers, memory } = await setUp();
  const refusal = errors.tooManyRequests();
  vi.spyOn(memory, 'grow').mockRejectedValue(refusal);
  sender.send(responseOf(10));
  await ticks(5);
  expect(handlers.failed.mock.calls).toEqual([[refusal]]);
  expect(handlers.sending).not.toHaveBeenCalled();
  expect(sent).toEqual([]);
});

it('encodes the events that several watches share once', async () => {
  const shared = responseOf(10);
  encodedSlices.set(shared.events, []);
  const all = [await setUp(), await setUp()];
  const encode = vi.spyOn(WatchResponse, 'encode');
  for (const [watchId, { sender }] of all.entries()) sender.send({ ...shared, watchId });
  while (all.some(({ sender }) => sender.isEncoding)) await nextTick(realTimers);
  expect(encode.mock.calls.filter(([{ events = [] }]) => events.length > 0)).toHaveLength(3);
  encode.mockRestore();
  const keys = shared.events.map(({ kv }) => String(kv?.key));
  const received = all.map(({ sent }) => [sent[0]?.watchId, sent[0]?.events.map(({ kv }) => String(kv?.key))]);
  expect(received).toEqual([
    [0, keys],
    [1, keys],
  ]);
});
