import { EventEmitter, once } from 'node:events';
import http2 from 'node:http2';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setImmediate as nextTick } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Code, type RpcError } from '../../errors.js';
import { pause } from '../../timer.js';
import { grpcEnvironment } from './grpc-environment.js';

const SETTINGS = { connectTimeoutMs: 20_000, keepaliveTimeMs: 40, keepaliveTimeoutMs: 40 };

async function listening(server: Server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Opens a call that the server never answers, directly or through a proxy. The server does respond to pings. */
async function openCall(isDirect = false) {
  const server = http2.createServer().on('stream', (stream) => stream.on('error', () => {}));
  const port = await listening(server);
  const sockets: Socket[] = [];
  const proxy = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    sockets.push(near.pipe(far).on('error', () => {}));
    sockets.push(far.pipe(near).on('error', () => {}));
  });
  const channel = grpcEnvironment.channel(`127.0.0.1:${isDirect ? port : await listening(proxy)}`, SETTINGS, () => {});
  onTestFinished(() => {
    channel.close();
    for (const socket of sockets) socket.destroy();
  });
  const ends: (RpcError | undefined)[] = [];
  const stream = channel.stream('/test.Test/Wait', false, { onMessage: () => {}, onEnd: (error) => ends.push(error) });
  await once(server, 'stream');
  return { ends, stream, sockets, stall: () => sockets.map((socket) => socket.unpipe()) };
}

it('a server that stops responding to pings loses its calls', async () => {
  const { ends, stall } = await openCall();
  await pause(100);
  stall();
  await expect.poll(() => ends, { timeout: 20_000 }).toMatchObject([{ code: Code.unavailable, retryable: false }]);
});

it('a process that is busy for longer than the timeout keeps its connection', async () => {
  // The proxy runs in this process too, and would need several more ticks.
  const { ends } = await openCall(true);
  for (let step = 0; step < 12; step++) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.5 * SETTINGS.keepaliveTimeoutMs);
    await nextTick();
  }
  expect(ends).toEqual([]);
});

it('a connection without calls may be silent, because it gets no pings', async () => {
  const { stream, sockets } = await openCall();
  stream.cancel();
  await pause(400);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false]);
});

it('a server that keeps asking for fewer pings keeps its healthy connections, and loses a dead one', async () => {
  const sessions: http2.ServerHttp2Session[] = [];
  const server = http2.createServer().on('stream', (stream) => stream.on('error', () => {}));
  server.on('session', (session) => sessions.push(session.on('error', () => {})));
  const port = await listening(server);
  const sockets: Socket[] = [];
  const proxy = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    sockets.push(near.pipe(far).on('error', () => {}));
    sockets.push(far.pipe(near).on('error', () => {}));
  });
  const settings = { ...SETTINGS, keepaliveTimeMs: 100, keepaliveTimeoutMs: 200 };
  const channel = grpcEnvironment.channel(`127.0.0.1:${await listening(proxy)}`, settings, () => {});
  onTestFinished(() => {
    channel.close();
    for (const socket of sockets) socket.destroy();
  });
  /** Opens a call, and resolves when its connection has sent a ping. A connection that is cut before fails the test. */
  const callUntilPing = async () => {
    const startMs = performance.now();
    const ended = new EventEmitter();
    const end = once(ended, 'end');
    channel.stream('/test.Test/Wait', false, { onMessage: () => {}, onEnd: (error) => ended.emit('end', error) });
    await once(server, 'stream');
    const session = sessions.at(-1) as http2.ServerHttp2Session;
    expect(await Promise.race([once(session, 'ping').then(() => 'pinged'), end])).toBe('pinged');
    return { session, end, waitedMs: performance.now() - startMs };
  };
  for (let refusals = 0; refusals < 4; refusals++) {
    const { session, end } = await callUntilPing();
    session.goaway(http2.constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from('too_many_pings'));
    await end;
    session.destroy();
  }
  await callUntilPing();
  // A channel that was closed, as after an outage, remembers the interval of 1,600 ms.
  channel.close();
  const { end, waitedMs } = await callUntilPing();
  expect(waitedMs).toBeGreaterThan(400);
  expect(sessions).toHaveLength(6);
  for (const socket of sockets) socket.unpipe();
  // The backstop of grpc-js would take a minute.
  expect(await Promise.race([end, pause(30_000)])).toMatchObject([{ code: Code.unavailable }]);
});
