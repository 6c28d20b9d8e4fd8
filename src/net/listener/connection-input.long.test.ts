// Crowds of clients at a real listener. Progress is measured in event-loop ticks and requests, not in seconds.

import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { setImmediate as nextTick } from 'node:timers/promises';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority } from '../../../test/support/fakes/certificates.js';
import { ManualLoop } from '../../../test/support/fakes/manual-loop.js';
import { closeServed, serve, served, unary } from '../../../test/support/listener.js';
import { limits } from '../../limits.js';
import type { Logger } from '../../runtime/ports.js';
import { realTimers } from '../../runtime/real.js';
import { TickBudget, tickBudgetOf } from '../../runtime/tick-budget.js';
import { FrameType, frame, PREFACE } from '../http2/frames.js';
import { splitAddress } from '../tcp-listen.js';
import { TlsIdentity } from '../tls/credentials.js';
import { OpenHandshakes } from '../tls/open-handshakes.js';
import { createTlsAcceptor } from '../tls/tls-acceptor.js';
import { readRequests } from './connection-input.js';

afterEach(closeServed);

/** Node.js accepts a pair of its own streams, but its types admit only web streams. */
const duplexOf = (readable: Duplex, writable: Duplex): Duplex => Duplex.from({ readable, writable } as never);

const HELLO = Buffer.concat([PREFACE, frame(FrameType.settings, 0, 0, Buffer.alloc(0))]);
const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);
afterEach(() => vi.restoreAllMocks());

function dial(address: string): Socket {
  const socket = connect(address.startsWith('unix:') ? { path: address.slice(7) } : splitAddress(address));
  onTestFinished(() => void socket.destroy());
  return socket.setNoDelay().on('error', () => {});
}

/** Waits until `count` reaches `total`, and returns its largest increase in one tick. */
async function mostPerTick(count: () => number, total: number): Promise<number> {
  let most = 0;
  for (let before = count(); before < total; before = count()) {
    await nextTick();
    most = Math.max(most, count() - before);
  }
  return most;
}

it('a busy listener keeps its ticks short, and greets 100 new connections within a few requests per client', async () => {
  const [READERS, REQUEST_MS] = [16, 5];
  let [requests, clockReads] = [0, 0];
  vi.spyOn(realTimers, 'monotonicMs').mockImplementation(() => requests * REQUEST_MS + 0.1 * clockReads++);
  const address = await serve([unary('/t.S/M', () => ({ version: ++requests }))]);
  for (const session of times(READERS, () => connectHttp2(`http://${address}`))) {
    const read = (): void => {
      if (session.closed || session.destroyed) return;
      const stream = session.request({ ':method': 'POST', ':path': '/t.S/M', 'content-type': 'application/grpc' });
      stream.on('error', () => {});
      stream.on('close', read).resume().end(Buffer.alloc(5));
    };
    session.on('connect', read).on('error', () => {});
    onTestFinished(() => session.destroy());
  }
  expect(await mostPerTick(() => requests, 10 * READERS)).toBeLessThanOrEqual((2 * limits.tickRequestsMs) / REQUEST_MS);
  const before = requests;
  const newcomers = times(100, () => dial(address));
  for (const socket of newcomers) socket.write(HELLO);
  await Promise.all(newcomers.map((socket) => once(socket, 'data')));
  expect(requests - before).toBeLessThan(4 * READERS);
});

it('a keep-alive overtakes the queued requests of other connections, but not those of its own', async () => {
  const loop = new ManualLoop();
  const { requests } = new TickBudget(loop);
  const [call, keepAlive] = [
    frame(FrameType.headers, 0, 3, Buffer.alloc(9)),
    frame(FrameType.data, 0, 1, Buffer.alloc(15)),
  ];
  const [own, other] = [new PassThrough().pause(), new PassThrough().pause()];
  const received: Buffer[] = [];
  requests.enqueue(() => {});
  readRequests(own as never, call, requests, (chunk) => received.push(chunk));
  readRequests(other as never, keepAlive, requests, (chunk) => received.push(chunk));
  await nextTick();
  own.write(keepAlive);
  own.write(call);
  own.resume();
  requests.enqueue(() => {});
  await loop.tick();
  expect(received.splice(0)).toEqual([keepAlive]);
  await loop.tick();
  expect(Buffer.concat(received)).toEqual(Buffer.concat([call, keepAlive, call]));
});

it('a queued connection is paused when it has sent much, and loses nothing', async () => {
  const loop = new ManualLoop();
  const { requests } = new TickBudget(loop);
  const socket = new PassThrough().pause();
  const chunks = [1, 2, 3].map((fill) => Buffer.alloc(limits.queuedInputBytesMax, fill));
  const received: Buffer[] = [];
  requests.enqueue(() => {});
  readRequests(socket as never, HELLO, requests, (chunk) => received.push(chunk));
  for (const chunk of chunks) socket.write(chunk);
  await loop.tick();
  expect([socket.isPaused(), received.length]).toEqual([true, 0]);
  while (!loop.isIdle) await loop.tick();
  expect(Buffer.concat(received).equals(Buffer.concat([HELLO, ...chunks]))).toBe(true);
});

describe('TLS handshakes', () => {
  const CLIENTS = 40;
  const authority = new TestAuthority();
  afterAll(() => authority.remove());
  const tls = { ...authority.issue('own'), trustedCaFile: authority.caFile, clientCertAuth: true };
  const secureContext = createSecureContext({ cert: tls.cert, key: tls.key, ca: authority.ca.cert });
  const open = (url = 'https://127.0.0.1:0'): Promise<string> => serve([], { listen: [url], tls, logger });
  const { handshakes } = tickBudgetOf(realTimers);

  async function greeted(socket: Duplex, maxVersion?: 'TLSv1.2' | 'TLSv1.3'): Promise<void> {
    const own = { cert: tls.cert, key: tls.key, ca: authority.ca.cert };
    const secure = connectTls({
      socket,
      host: 'localhost',
      ...(maxVersion ? { ...own, maxVersion } : { secureContext }),
    });
    secure.on('error', () => {}).write(HELLO);
    await new Promise((resolve) => secure.once('data', resolve));
  }

  /** Connected clients whose output stays in `unsent` until the test sends it. */
  async function stalled(address: string, version?: 'TLSv1.2' | 'TLSv1.3') {
    const clients = times(CLIENTS, () => {
      const [socket, unsent] = [dial(address), new PassThrough()];
      return { socket, unsent, greeting: greeted(duplexOf(socket, unsent), version) };
    });
    for (let i = 0; i < 2 * CLIENTS; i++) await nextTick();
    return clients;
  }

  /** Keeps the queue of handshakes from advancing until the returned function is called. */
  function blockQueue(): () => void {
    const renew = vi.spyOn(handshakes, 'renew').mockReturnValue();
    return () => renew.mockRestore();
  }

  it.each([
    ['TLSv1.3', 'TCP'],
    ['TLSv1.2', 'TCP'],
    ['TLSv1.3', 'a Unix socket'],
  ] as const)(
    'of %s over %s begin and end a few per tick, though each flight arrives at once',
    async (version, over) => {
      const begun = vi.spyOn(OpenHandshakes.prototype, 'add').mock.calls;
      const ended = vi.spyOn(OpenHandshakes.prototype, 'ended').mock.calls;
      const clients = await stalled(await open(over === 'TCP' ? undefined : `unixs://${authority.folder}/s`), version);
      for (const { socket, unsent } of clients) socket.write(unsent.read());
      expect(await mostPerTick(() => begun.length, CLIENTS)).toBeLessThanOrEqual(limits.tickHandshakesMax);
      while (clients.some(({ unsent }) => unsent.readableLength === 0)) await nextTick();
      for (const { socket, unsent } of clients) unsent.pipe(socket);
      expect(await mostPerTick(() => ended.length, CLIENTS)).toBeLessThanOrEqual(limits.tickHandshakeEndsMax);
      await Promise.all(clients.map(({ greeting }) => greeting));
    },
  );

  it('that stall before, in or after the ClientHello block no other, and can continue', async () => {
    const begun = vi.spyOn(OpenHandshakes.prototype, 'add').mock.calls;
    const address = await open();
    const clients = await stalled(address);
    for (const [i, { socket, unsent }] of clients.entries()) socket.write(unsent.read([0, 3, 50][i % 4]) ?? '');
    await greeted(dial(address));
    expect(begun).toHaveLength(CLIENTS / 4 + 1);
    for (const { socket, unsent } of clients) unsent.pipe(socket);
    await Promise.all(clients.map(({ greeting }) => greeting));
  });

  it.each(['the client leaves', 'the listener closes'])('that are queued never begin if %s', async (event) => {
    const begun = vi.spyOn(OpenHandshakes.prototype, 'add').mock.calls;
    const unblock = blockQueue();
    const socket = dial(await open());
    const unsent = new PassThrough();
    void greeted(duplexOf(new PassThrough(), unsent));
    unsent.pipe(socket);
    while (handshakes.waiting === 0) await nextTick();
    const closed = once(socket.resume(), 'close');
    if (event === 'the client leaves') socket.end();
    else await served()?.close(0);
    await closed;
    unblock();
    await handshakes.wait();
    expect(begun).toEqual([]);
  });

  it('of peers and probes do not wait for those of clients', async () => {
    const probeAddresses = [`unixs://${authority.folder}/probes`];
    const address = await serve([], {
      listen: ['https://127.0.0.1:0', ...probeAddresses],
      probeAddresses,
      tls,
      logger,
    });
    const identity = await TlsIdentity.open(tls);
    const onConnection = (socket: Socket): void => void socket.end('hello');
    const peers = createServer(
      createTlsAcceptor({ identity, logger, caller: 'peer', protocols: [], onConnection }).accept,
    );
    onTestFinished(() => void peers.close());
    await once(peers.listen(0, '127.0.0.1'), 'listening');
    const unblock = blockQueue();
    const client = greeted(dial(address));
    while (handshakes.waiting === 0) await nextTick();
    await greeted(dial(`127.0.0.1:${(peers.address() as AddressInfo).port}`));
    await greeted(dial(served()?.addresses[1] ?? ''));
    expect(handshakes.waiting).toBe(1);
    unblock();
    await client;
  });
});
