import { Metadata, status } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import {
  call,
  client,
  closeServed,
  failure,
  key,
  parse,
  RECEIVE_MAX,
  raw,
  serve,
  unary,
} from '../../../test/support/listener.js';
import { Code, RpcError } from '../../errors.js';
import type { CallContext, ServerStream } from '../../rpc/handlers.js';

afterEach(closeServed);

describe('concurrent calls on one connection', () => {
  it('are limited to the configured number, and further calls wait', async () => {
    const ends: (() => void)[] = [];
    const wait = unary('/t.S/Wait', (request) => new Promise((resolve) => ends.push(() => resolve(request))));
    const to = client(await serve([wait], { callsPerConnectionMax: 2 }));
    const answers = Array.from({ length: 3 }, (_, i) => call(to, '/t.S/Wait', KeyValue.encode(key(`${i}`))));
    await vi.waitFor(() => expect(ends).toHaveLength(2), LONG_WAIT);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(ends).toHaveLength(2);
    ends[0]?.();
    await vi.waitFor(() => expect(ends).toHaveLength(3), LONG_WAIT);
    for (const end of ends) end();
    expect((await Promise.all(answers)).map((answer) => String(answer.key))).toEqual(['0', '1', '2']);
  });
});

describe('unary calls', () => {
  it("accepts a handler's response as a promise, a value or encoded bytes", async () => {
    const address = await serve([
      unary('/t.S/Later', async (request) => ({ ...request, version: 1 })),
      unary('/t.S/Now', (request) => ({ ...request, version: 2 })),
      unary('/t.S/Bytes', (request) => KeyValue.encode({ ...request, version: 3 })),
    ]);
    const to = client(address);
    const request = KeyValue.encode(key('k'));
    const versions = await Promise.all(
      ['Later', 'Now', 'Bytes'].map(async (name) => (await call(to, `/t.S/${name}`, request)).version),
    );
    expect(versions).toEqual([1, 2, 3]);
  });

  it('passes metadata, raw bytes, peer and deadline to the handler', async () => {
    let seen: CallContext | undefined;
    const address = await serve([
      unary('/t.S/M', (_request, context) => {
        seen = context;
        expect(context.deadlineMs).toBeGreaterThan(1_000);
        return {};
      }),
    ]);
    const metadata = new Metadata();
    metadata.set('HasLeader', 'true');
    const request = KeyValue.encode({ ...key('k'), lease: -1n });
    await call(client(address), '/t.S/M', request, { metadata, deadline: Date.now() + 600_000 });
    expect(seen?.metadata.get('hasleader')).toBe('true');
    expect(Buffer.from(seen?.raw ?? []).equals(Buffer.from(request))).toBe(true);
    expect(seen?.peer).toMatch(/^127\.0\.0\.1:\d+$/);
  });

  it('keeps the code and text of an RpcError, and reports other errors as Unknown with their message', async () => {
    const address = await serve([
      unary('/t.S/Rpc', async () => {
        throw new RpcError(Code.outOfRange, 'etcdserver: 100% "bad" — naïve\nline');
      }),
      unary('/t.S/Sync', () => {
        throw new RpcError(Code.notFound, 'etcdserver: requested lease not found');
      }),
      unary('/t.S/Any', async () => {
        throw new Error('auth: permission denied');
      }),
    ]);
    const to = client(address);
    const results = await Promise.all(
      ['Rpc', 'Sync', 'Any'].map((name) => failure(call(to, `/t.S/${name}`, new Uint8Array(0)))),
    );
    expect(results.map((error) => [error.code, error.details])).toEqual([
      [status.OUT_OF_RANGE, 'etcdserver: 100% "bad" — naïve\nline'],
      [status.NOT_FOUND, 'etcdserver: requested lease not found'],
      [status.UNKNOWN, 'auth: permission denied'],
    ]);
  });

  it('rejects malformed protobuf, oversized requests and unknown methods', async () => {
    const address = await serve([unary('/t.S/M', (request) => request)]);
    const to = client(address);
    const malformed = await failure(call(to, '/t.S/M', Buffer.from([0x0a, 0x7f, 1])));
    expect(malformed.code).toBe(status.INTERNAL);
    const large = await failure(call(to, '/t.S/M', KeyValue.encode({ key: Buffer.alloc(RECEIVE_MAX) })));
    expect(large.code).toBe(status.RESOURCE_EXHAUSTED);
    expect(large.details).toMatch(/larger than max/);
    const unknown = await failure(call(to, '/t.S/Nope', new Uint8Array(0)));
    expect(unknown.code).toBe(status.UNIMPLEMENTED);
    // The connection is still usable.
    expect((await call(to, '/t.S/M', KeyValue.encode(key('k')))).key.toString()).toBe('k');
  });

  it('accepts requests up to the limit and sends responses of many megabytes', async () => {
    const big = Buffer.alloc(20 * 1024 * 1024, 7);
    const address = await serve([
      unary('/t.S/Big', () => ({ value: big })),
      unary('/t.S/Size', (request) => ({ version: request.value.length })),
    ]);
    const to = client(address);
    const answer = await call(to, '/t.S/Big', new Uint8Array(0));
    expect(big.equals(answer.value)).toBe(true);
    const value = Buffer.alloc(RECEIVE_MAX - 100);
    expect((await call(to, '/t.S/Size', KeyValue.encode({ value }))).version).toBe(value.length);
  });

  it('notifies the handler of a cancellation and of an expired deadline', async () => {
    const started = new Set<string>();
    const cancelled: string[] = [];
    const address = await serve([
      unary('/t.S/Hang', (request, context) => {
        const name = Buffer.from(request.key).toString();
        started.add(name);
        context.onCancel(() => cancelled.push(name));
        return new Promise(() => {});
      }),
    ]);
    const to = client(address);
    const ended = vi.fn();
    const made = to.makeUnaryRequest('/t.S/Hang', raw, parse, KeyValue.encode(key('gone')), ended);
    await vi.waitFor(() => expect(started).toContain('gone'), LONG_WAIT);
    made.cancel();
    await vi.waitFor(() => expect(ended.mock.calls[0]?.[0]).toMatchObject({ code: status.CANCELLED }), LONG_WAIT);
    // On a busy machine a short deadline can expire before the handler has started.
    for (let ms = 150; !started.has('late'); ms *= 2) {
      const late = await failure(call(to, '/t.S/Hang', KeyValue.encode(key('late')), { deadline: Date.now() + ms }));
      expect(late.code).toBe(status.DEADLINE_EXCEEDED);
    }
    await vi.waitFor(() => expect(cancelled).toEqual(['gone', 'late']), LONG_WAIT);
  });

  it('serves a thousand calls on one connection', async () => {
    const address = await serve([unary('/t.S/M', async (request) => ({ version: request.version + 1 }))]);
    const to = client(address);
    const answers = await Promise.all(
      Array.from({ length: 1_000 }, (_, i) => call(to, '/t.S/M', KeyValue.encode({ version: i }))),
    );
    expect(answers.map((answer) => answer.version)).toEqual(Array.from({ length: 1_000 }, (_, i) => i + 1));
  });
});

describe('streams', () => {
  it('sends a server stream and its error', async () => {
    const address = await serve([
      {
        kind: 'serverStream',
        path: '/t.S/Stream',
        request: KeyValue,
        response: KeyValue,
        handler: (request: KeyValue, out: ServerStream<object>) => {
          for (let i = 1; i <= 3; i++) out.send({ version: i });
          if (request.version === 0) out.end();
          else out.fail(new RpcError(Code.unavailable, 'etcdserver: no leader'));
        },
      },
    ]);
    const to = client(address);
    const read = (version: number) =>
      new Promise<{ got: number[]; code: number; details: string }>((resolve) => {
        const stream = to.makeServerStreamRequest('/t.S/Stream', raw, parse, KeyValue.encode({ version }));
        const got: number[] = [];
        stream.on('data', (message: KeyValue) => got.push(message.version));
        stream.on('error', () => {});
        stream.on('status', ({ code, details }) => resolve({ got, code, details }));
      });
    expect(await read(0)).toMatchObject({ got: [1, 2, 3], code: 0 });
    expect(await read(1)).toEqual({ got: [1, 2, 3], code: status.UNAVAILABLE, details: 'etcdserver: no leader' });
  });

  it('echoes a bidirectional stream, sees half-close and malformed messages', async () => {
    let cancelled = 0;
    const address = await serve([
      {
        kind: 'bidi',
        path: '/t.S/Echo',
        request: KeyValue,
        response: KeyValue,
        handler: (input, out, context) => {
          context.onCancel(() => cancelled++);
          input.onMessage((message: KeyValue) => out.send(message));
          input.onEnd(() => out.end());
        },
      },
    ]);
    const to = client(address);
    const stream = to.makeBidiStreamRequest('/t.S/Echo', raw, parse);
    const got: number[] = [];
    stream.on('data', (message: KeyValue) => got.push(message.version));
    const done = new Promise<number>((resolve) => stream.on('status', ({ code }) => resolve(code)));
    for (let i = 1; i <= 100; i++) stream.write(KeyValue.encode({ version: i }));
    stream.end();
    expect(await done).toBe(0);
    expect(got).toEqual(Array.from({ length: 100 }, (_, i) => i + 1));
    expect(cancelled).toBe(0);

    const bad = to.makeBidiStreamRequest('/t.S/Echo', raw, parse);
    bad.on('error', () => {});
    const code = new Promise<number>((resolve) => bad.on('status', (result) => resolve(result.code)));
    bad.write(Buffer.from([0xff]));
    expect(await code).toBe(status.INTERNAL);
    await expect.poll(() => cancelled, LONG_WAIT).toBe(1);
  });

  it('applies backpressure to a sending handler and notifies it on drain', async () => {
    const chunk = Buffer.alloc(64 * 1024);
    let refused = 0;
    let sent = 0;
    const address = await serve([
      {
        kind: 'serverStream',
        path: '/t.S/Flood',
        request: KeyValue,
        response: KeyValue,
        handler: (_request, out) => {
          const fill = (): void => {
            while (sent < 400) {
              sent++;
              if (!out.send({ value: chunk })) {
                refused++;
                return;
              }
            }
            out.end();
          };
          out.onDrain(fill);
          fill();
        },
      },
    ]);
    const stream = client(address).makeServerStreamRequest('/t.S/Flood', raw, parse, new Uint8Array(0));
    let got = 0;
    stream.on('data', () => got++);
    stream.pause();
    await new Promise((resolve) => setTimeout(resolve, 300));
    // While the client does not read, the server buffers only part of the stream.
    expect(sent).toBeLessThan(300);
    stream.resume();
    await new Promise((resolve) => stream.on('status', resolve));
    expect(got).toBe(400);
    expect(refused).toBeGreaterThan(0);
  });

  it('applies backpressure to a client whose messages the handler does not consume', async () => {
    let taken = 0;
    let resume = (): void => {};
    let begin = (): void => {};
    const begun = new Promise<void>((resolve) => {
      begin = resolve;
    });
    const address = await serve([
      {
        kind: 'bidi',
        path: '/t.S/Slow',
        request: KeyValue,
        response: KeyValue,
        handler: (input, out) => {
          resume = () => input.resume();
          input.onMessage(() => {
            taken++;
            if (taken > 1) return;
            input.pause();
            begin();
          });
          input.onEnd(() => out.end());
        },
      },
    ]);
    const stream = client(address).makeBidiStreamRequest('/t.S/Slow', raw, parse);
    stream.on('data', () => {});
    const done = new Promise((resolve) => stream.on('status', resolve));
    const value = Buffer.alloc(32 * 1024);
    for (let i = 0; i < 200; i++) stream.write(KeyValue.encode({ value }));
    stream.end();
    await begun;
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(taken).toBeLessThan(150);
    resume();
    await done;
    expect(taken).toBe(200);
  });
});
