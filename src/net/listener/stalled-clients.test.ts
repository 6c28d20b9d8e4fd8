// A client that stops in the middle of a large message keeps its memory only until another caller needs it.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { block, H2Caller } from '../../../test/support/fakes/h2-caller.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { Flag, FrameType, frame, uint32 } from '../http2/frames.js';
import { createHttpAcceptor } from './http1.js';

const BUDGET_BYTES = 2_000_000;
const LARGE_BYTES = 800_000;

const codecs = { path: '/t.S/Large', request: KeyValue, response: KeyValue };
const large = (): object => ({ value: Buffer.alloc(LARGE_BYTES) });
const UNARY: RpcMethod = { kind: 'unary', ...codecs, handler: large };
const STREAM: RpcMethod = { kind: 'serverStream', ...codecs, handler: (_, out) => void out.send(large()) };

const HEAD = block([
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', codecs.path],
  [':authority', 'x'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
]);
const prefix = (bytes: number, flags: number): Buffer =>
  frame(FrameType.data, flags, 1, Buffer.concat([Buffer.of(0), uint32(bytes)]));
const READ_MORE = [0, 1].map((stream) => frame(FrameType.windowUpdate, 0, stream, uint32(100)));
const SEND_MORE = [frame(FrameType.data, 0, 1, Buffer.alloc(100))];

it.each([
  ['reading a response', UNARY, prefix(0, Flag.endStream), READ_MORE],
  ['reading a stream', STREAM, prefix(0, Flag.endStream), READ_MORE],
  ['sending a request', UNARY, prefix(LARGE_BYTES, 0), SEND_MORE],
])('a client that stops %s', async (_, method, request, progress) => {
  const scheduler = new Scheduler();
  const budget = new MemoryBudget(BUDGET_BYTES, scheduler.host().runtime.timers);
  const caller = new H2Caller([method], BUDGET_BYTES, budget).begin(
    frame(FrameType.headers, Flag.endHeaders, 1, HEAD),
    request,
  );
  const isEnded = async (): Promise<boolean> => {
    await caller.heard();
    return caller.frames.some(({ payload }) => payload.includes(errors.transferStalled().message));
  };
  await caller.heard();
  // This takes the overdraft, so that the next caller has to wait.
  expect(budget.forUser('busy').grow(BUDGET_BYTES)).toBeUndefined();
  let isGranted: boolean | undefined;
  const need = (): void => {
    isGranted = undefined;
    const waiting = budget.forUser('other').grow(900_000);
    waiting
      ?.then(
        () => true,
        () => false,
      )
      .then((outcome) => (isGranted = outcome));
  };

  need();
  while (isGranted === undefined) {
    await caller.send(...progress).heard();
    await scheduler.advance(limits.transferStallMs / 2);
  }
  await scheduler.advance(10 * limits.transferStallMs);
  expect([isGranted, await isEnded()]).toEqual([false, false]);

  need();
  await scheduler.advance(limits.memoryStallMs);
  expect([isGranted, await isEnded()]).toEqual([true, true]);
  caller.leave();
});

it('an HTTP/1.1 client counts as stopped only when it no longer reads one long write', async () => {
  // A step is larger than the kernel's buffers, so the server must have sent more after each.
  const stepBytes = 24 * 2 ** 20;
  const scheduler = new Scheduler();
  const budget = new MemoryBudget(BUDGET_BYTES, scheduler.host().runtime.timers);
  const response = { status: 200, headers: {}, body: Buffer.alloc(5 * stepBytes) };
  const acceptor = createHttpAcceptor(new Map([['/', async () => response]]), 1, budget);
  const request = Buffer.from('GET / HTTP/1.1\r\nhost: x\r\n\r\n');
  const server = createServer((socket) => acceptor.accept(socket, request)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  for (let step = 1; step <= 3; step++) {
    while (client.bytesRead < step * stepBytes) if (client.read() === null) await once(client, 'readable');
    await scheduler.advance(limits.transferStallMs);
    expect(budget.transfers.endOne()).toBe(false);
  }
  // The kernel's buffers fill first.
  while (!budget.transfers.endOne()) await scheduler.advance(limits.transferStallMs);
  await once(client.resume(), 'close');
  expect(client.bytesRead).toBeLessThan(response.body.length);
});
