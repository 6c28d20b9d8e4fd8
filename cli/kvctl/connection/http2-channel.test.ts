import { once } from 'node:events';
import {
  constants,
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Channel } from '../../../src/client/base/environment.js';
import { hadNoEffect } from '../../../src/client/base/timing.js';
import { grpcEnvironment } from '../../../src/client/connection/grpc-environment.js';
import { Code } from '../../../src/errors.js';
import { http2Environment } from './http2-channel.js';

type Handler = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;

const GRPC = { ':status': 200, 'content-type': 'application/grpc' };

function framed(text: string): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(text.length, 1);
  return Buffer.concat([prefix, Buffer.from(text)]);
}

function respond(stream: ServerHttp2Stream, ...pieces: Buffer[]): void {
  stream.respond(GRPC, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  const next = (): void => void (pieces.length === 0 ? stream.end() : stream.write(pieces.shift(), next));
  next();
}

const status =
  (code: Code, more: object = {}): Handler =>
  (stream) =>
    stream.respond({ ...GRPC, 'grpc-status': String(code), ...more }, { endStream: true });

// grpc-js runs the same tests, because kvctl uses either channel and must behave the same.
describe.each([
  ['node:http2', http2Environment()],
  ['grpc-js', grpcEnvironment],
])('a channel on %s', (name, environment) => {
  let server: Http2Server;
  let port: number;
  let channel: Channel;
  let handle: Handler;
  let sockets: Socket[];
  let onChange: () => void;

  async function until(isDone: () => boolean): Promise<void> {
    while (!isDone())
      await new Promise<void>((resolve) => {
        onChange = resolve;
      });
  }

  async function call(handler: Handler, timeoutMs = 600_000) {
    handle = handler;
    await until(() => channel.connect());
    return new Promise<object>((resolve) => {
      const deadlineMs = environment.nowMs() + timeoutMs;
      channel.unary(
        '/s/m',
        Buffer.from('request'),
        deadlineMs,
        (error, response) => resolve(error ?? { text: String(response) }),
        { token: 't' },
      );
    });
  }

  beforeEach(async () => {
    sockets = [];
    onChange = () => {};
    server = createServer().on('connection', (socket) => sockets.push(socket));
    server.on('stream', (stream: ServerHttp2Stream, headers) => handle(stream.on('error', () => {}).resume(), headers));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    ({ port } = server.address() as AddressInfo);
    const settings = { keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 600_000, connectTimeoutMs: 600_000 };
    channel = environment.channel(`127.0.0.1:${port}`, settings, () => onChange());
  });

  afterEach(() => {
    channel.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  test('sends the metadata and the timeout', async () => {
    const echo: Handler = (stream, headers) =>
      respond(stream, framed(`${headers['token']} ${headers['grpc-timeout']}`));
    expect(await call(echo)).toEqual({ text: expect.stringMatching(/^t \d{6}m$/) });
  });

  test('receives a response that is larger than the window', async () => {
    const text = 'x'.repeat(5 * 2 ** 20);
    expect(await call((stream) => respond(stream, framed(text)))).toEqual({ text });
  });

  test.each<[string, Handler, Code, boolean]>([
    ['a status', status(Code.notFound), Code.notFound, false],
    ['a delay', status(Code.resourceExhausted, { 'grpc-retry-pushback-ms': '5' }), Code.resourceExhausted, true],
    ['a delay with another code', status(Code.unavailable, { 'grpc-retry-pushback-ms': '5' }), Code.unavailable, false],
    ['a refused stream', (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM), Code.unavailable, true],
    ['a lost connection', () => sockets[0]?.destroy(), Code.unavailable, false],
    ['an HTTP error', (stream) => stream.respond({ ':status': 503 }, { endStream: true }), Code.unavailable, false],
  ])('reports %s, and whether a write may be retried', async (_what, handler, code, retryable) => {
    expect(await call(handler)).toMatchObject({ code, retryable });
  });

  test('reports a reset during a graceful shutdown as a lost connection', async () => {
    const error = await call(({ session, id }) => {
      session?.goaway(constants.NGHTTP2_NO_ERROR, id);
      // The response shows that the client has read the GOAWAY frame.
      session?.ping(() => sockets[0]?.resetAndDestroy());
    });
    expect(error).toMatchObject({ code: Code.unavailable, retryable: false });
  });

  // grpc-js cannot tell a GOAWAY frame with REFUSED_STREAM from a refused stream.
  const goawayCodes = Array.from({ length: constants.NGHTTP2_HTTP_1_1_REQUIRED }, (_, i) => i + 1).filter(
    (code) => name === 'node:http2' || code !== constants.NGHTTP2_REFUSED_STREAM,
  );

  test.each(goawayCodes)(
    'leaves open the outcome of a write that a GOAWAY frame with code %i includes',
    async (code) => {
      const error = await call(({ session, id }) => session?.on('error', () => {}).goaway(code, id));
      expect(error).toMatchObject({ retryable: false, ...(name === 'node:http2' && { code: Code.unavailable }) });
      expect(hadNoEffect(error)).toBe(false);
    },
  );

  test('decodes the message of a status', async () => {
    expect(await call(status(Code.unknown, { 'grpc-message': '%C3%BC 5%25' }))).toMatchObject({ message: 'ü 5%' });
  });

  test('times out', async () => {
    expect(await call(() => {}, 20)).toMatchObject({ code: Code.deadlineExceeded, retryable: false });
  });

  test('finishes a call after a GOAWAY, and then connects again', async () => {
    const last: Handler = (stream) => {
      stream.session?.close();
      respond(stream, framed('last'));
    };
    expect(await call(last)).toEqual({ text: 'last' });
    expect([await call((stream) => respond(stream, framed('new'))), sockets.length]).toEqual([{ text: 'new' }, 2]);
  });

  test('connects to a server that starts later', async () => {
    // The `close` of an HTTP/2 server returns nothing.
    await new Promise((closed) => server.close(closed));
    await until(() => !channel.connect() && channel.isUnreachable);
    expect(await channel.trouble?.()).toContain('ECONNREFUSED');
    server.listen(port, '127.0.0.1');
    expect(await call((stream) => respond(stream, framed('up')))).toEqual({ text: 'up' });
  });

  test.each([1, 3, 7, 100])('delivers the messages of a stream that arrive in pieces of %i bytes', async (size) => {
    const body = Buffer.concat(['one', '', 'three'].map(framed));
    const pieces = Array.from({ length: Math.ceil(body.length / size) }, (_, i) =>
      body.subarray(i * size, (i + 1) * size),
    );
    handle = (stream) => respond(stream, ...pieces);
    await until(() => channel.connect());
    const seen: string[] = [];
    const error = await new Promise((onEnd) =>
      channel.stream('/s/m', false, { onMessage: (message) => seen.push(String(message)), onEnd }).send(Buffer.of(1)),
    );
    expect([error, seen]).toEqual([undefined, ['one', '', 'three']]);
  });
});
