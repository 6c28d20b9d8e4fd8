import { beforeEach, describe, expect, it } from 'vitest';
import { PutRequest, RangeRequest, RangeResponse } from '../../proto/gen/rpc.js';
import { eventually, FakeCaller, type FakeStream } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { Code } from '../errors.js';
import { limits } from '../limits.js';
import { type CallContext, type CallObserver, LongMessage, type RpcMethod } from '../rpc/handlers.js';
import { createApi } from './api.js';
import { createMethods } from './methods.js';
import { createPipelineMethod } from './pipeline.js';

const RUN = '/hexkeep.v1.Pipeline/Run';
const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';
const b = (text: string): Buffer => Buffer.from(text);

interface Answer {
  readonly number: number;
  readonly response: Uint8Array;
  readonly code: number;
  readonly error: string;
}
const answers = (stream: FakeStream): Answer[] => stream.sent.flatMap((message) => message.answers);

let node: FakeNode;
/** Waits for `condition`, running callbacks that were deferred to the end of the event-loop tick. */
const waitFor = (condition: () => boolean): Promise<void> =>
  eventually(() => {
    for (const fn of node.host.deferred.splice(0)) fn();
    return condition();
  });

beforeEach(async () => {
  node = await FakeNode.create();
});

describe('pipelined calls', () => {
  const put = (number: number, key: string, more: object = {}) => ({
    number,
    request: PutRequest.encode({ key: b(key), value: b('v') }),
    ...more,
  });

  it("reach the server's methods, and each gets its own response or error", async () => {
    const counted: string[] = [];
    const observer = {
      started: ({ path }: RpcMethod) => counted.push(path),
      finished: ({ path }: RpcMethod, code: number) => counted.push(`${path} ${code}`),
    } as unknown as CallObserver;
    const stream = new FakeCaller(createMethods(createApi(node.services), observer)).stream(RUN);
    const calls = [put(1, 'b', { method: PUT }), put(3, ''), { number: 4, method: '/a.B/C' }];
    stream.write({ calls });
    await waitFor(() => answers(stream).length === 3);
    const told = answers(stream)
      .map(({ number, code, error }) => [number, code, error])
      .sort();
    expect(told).toEqual([
      [1, 0, ''],
      [3, Code.invalidArgument, 'etcdserver: key is not provided'],
      [4, Code.unimplemented, '/a.B/C is not a unary method of this server'],
    ]);
    expect(counted.sort()).toEqual([PUT, PUT, `${PUT} 0`, `${PUT} 3`]);
    stream.write({ calls: [{ number: 1, method: RANGE, request: RangeRequest.encode({ key: b('b') }) }] });
    await waitFor(() => answers(stream).length === 4);
    expect(RangeResponse.decode(answers(stream).at(-1)?.response as Uint8Array).count).toBe(1);
  });

  it('are counted as DeadlineExceeded when their deadline passes, as other calls are', async () => {
    const codes: number[] = [];
    const observer = {
      started() {},
      finished: (_: RpcMethod, code: number) => codes.push(code),
    } as unknown as CallObserver;
    const handler = (): Promise<never> => new Promise(() => {});
    const hung: RpcMethod = { kind: 'unary', path: RANGE, request: RangeRequest, response: RangeResponse, handler };
    const stream = new FakeCaller([createPipelineMethod([hung], node.services.runtime, observer)]).stream(RUN);
    stream.write({ calls: [{ number: 1, method: RANGE, timeoutMs: 100 }] });
    await node.scheduler.advance(5_000);
    expect(codes).toEqual([Code.deadlineExceeded]);
  });

  it('get a large response whole, in its own message', async () => {
    const pieces = [Buffer.alloc(100_000, 1), Buffer.alloc(100_000, 2)];
    const handler = (): LongMessage => new LongMessage(pieces, 200_000, () => {});
    const long: RpcMethod = { kind: 'unary', path: RANGE, request: RangeRequest, response: RangeResponse, handler };
    const stream = new FakeCaller([createPipelineMethod([long], node.services.runtime)]).stream(RUN);
    stream.write({ calls: [{ number: 300, method: RANGE }] });
    await waitFor(() => answers(stream).length === 1);
    const [{ number, code, response }] = answers(stream) as [Answer];
    expect([number, code, Buffer.compare(response, Buffer.concat(pieces))]).toEqual([300, 0, 0]);
  });

  it('carry metadata', async () => {
    const stream = new FakeCaller(createMethods(createApi(node.services))).stream(RUN);
    const metadata = [{ name: 'idempotency-key', value: 'x'.repeat(200) }];
    stream.write({ calls: [put(1, 'a', { method: PUT, metadata })] });
    await waitFor(() => answers(stream).length === 1);
    expect(answers(stream)[0]?.error).toMatch(/idempotency-key must have 1 to 128/);
  });
});

describe('a pipeline', () => {
  /** The calls of a method that responds only when the test tells it to. */
  const calls: { readonly context: CallContext; answer(text: string): void; cancelled: boolean | undefined }[] = [];
  const wait: RpcMethod = {
    kind: 'unary',
    path: '/t.S/Wait',
    request: RangeRequest,
    response: RangeResponse,
    handler: (_request, context) =>
      new Promise((resolve) => {
        const call = {
          context,
          answer: (text: string) => resolve(b(text)),
          cancelled: undefined as boolean | undefined,
        };
        context.onCancel((byCaller) => {
          call.cancelled = byCaller;
        });
        calls.push(call);
      }),
  };
  const open = (): FakeStream => new FakeCaller([createPipelineMethod([wait], node.services.runtime)]).stream(RUN);
  const ask = (...numbers: number[]) => ({ calls: numbers.map((number) => ({ number, method: wait.path })) });

  beforeEach(() => {
    calls.length = 0;
  });

  it('responds out of order, and batches responses that are ready together', async () => {
    const stream = open();
    stream.write(ask(1, 2, 3));
    calls[2]?.answer('c');
    calls[0]?.answer('a');
    await waitFor(() => stream.sent.length === 1);
    expect(answers(stream).map(({ number, response }) => `${number}${Buffer.from(response)}`)).toEqual(['3c', '1a']);
  });

  it('cancels the handler of a cancelled call and sends no response for it', async () => {
    const stream = open();
    stream.write(ask(1, 2));
    stream.write({ cancelled: [1] });
    expect(calls.map((call) => call.cancelled)).toEqual([true, undefined]);
    calls[0]?.answer('late');
    calls[1]?.answer('b');
    await waitFor(() => stream.sent.length === 1);
    expect(answers(stream).map(({ number }) => number)).toEqual([2]);
    stream.write(ask(3));
    stream.context?.cancel();
    expect(calls[2]?.cancelled).toBe(true);
  });

  it('reports a cancellation to a handler that listens only later, as a read does after its ReadIndex round', () => {
    const stream = open();
    stream.write(ask(1, 2));
    stream.write({ cancelled: [1] });
    const reported: [number, boolean][] = [];
    for (const [i, { context }] of calls.entries()) context.onCancel((byCaller) => reported.push([i + 1, byCaller]));
    expect(reported).toEqual([[1, true]]);
  });

  it('responds to all started calls before it ends', async () => {
    const stream = open();
    stream.write(ask(1));
    stream.halfClose();
    expect(stream.status).toBeUndefined();
    calls[0]?.answer('a');
    await waitFor(() => stream.status !== undefined);
    expect([stream.status?.code, answers(stream).length]).toEqual([Code.ok, 1]);
  });

  it('rejects a call number that is in use', () => {
    const stream = open();
    stream.write(ask(1, 1));
    expect(stream.status).toMatchObject({ code: Code.invalidArgument });
    expect(calls.map((call) => call.cancelled)).toEqual([false]);
  });

  it('applies backpressure to a client that has too many open calls or does not read', async () => {
    const stream = open();
    stream.write(ask(...Array.from({ length: limits.pipelinedCallsMax + 1 }, (_, i) => i)));
    expect([stream.paused, calls.length]).toEqual([1, limits.pipelinedCallsMax]);
    calls[1]?.answer('b');
    await waitFor(() => calls.length > limits.pipelinedCallsMax);
    stream.sent.length = 0;
    stream.full = true;
    calls[0]?.answer('a');
    await waitFor(() => stream.sent.length === 1);
    expect(stream.paused).toBe(1);
    stream.drain();
    expect(stream.paused).toBe(0);
  });

  it('yields to the event loop when its calls take long', () => {
    let nowMs = 0;
    const deferred: (() => void)[] = [];
    const runtime = {
      clock: { monotonicMs: () => nowMs, wallMs: () => 0 },
      timers: { ...node.host.runtime.timers, defer: (fn: () => void) => void deferred.push(fn) },
    };
    const slow = {
      kind: 'unary',
      path: PUT,
      request: PutRequest,
      response: PutRequest,
      handler: () => {
        nowMs += limits.pipelineYieldMs / 2;
        return new Promise(() => {});
      },
    } as const;
    const stream = new FakeCaller([createPipelineMethod([slow], runtime)]).stream(RUN);
    const takes = (number: number): boolean => {
      stream.write({ calls: [{ number, method: PUT, request: PutRequest.encode({ key: b('a') }) }] });
      return stream.paused === 0;
    };
    expect([takes(1), takes(2), takes(3)]).toEqual([true, true, false]);
    for (const fn of deferred.splice(0)) fn();
    expect([stream.paused, takes(4), takes(5), takes(6)]).toEqual([0, true, true, false]);
  });
});
