import { connect as connectHttp2 } from 'node:http2';
import { connect, Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { CallObserver, ConnectionCounts, RpcListener } from '../../rpc/handlers.js';
import { Connections, connectionsFor, PROBE_CONNECTIONS } from './connection-limit.js';
import { createFront } from './listener.js';

let front: RpcListener | undefined;
const sockets: Socket[] = [];

afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  await front?.close(0);
});

describe('client connections', () => {
  let counts: ConnectionCounts | undefined;
  const port = (): number => Number(front?.addresses[0]?.split(':')[1]);

  async function serve(max: number, probeAddresses: string[] = []): Promise<void> {
    const observer: CallObserver = {
      started() {},
      finished() {},
      received() {},
      sent() {},
      connections: (told) => {
        counts = told;
      },
    };
    const http = new Map([['/x', async () => ({ status: 200, headers: {}, body: 'here' })]]);
    front = await createFront(
      { listen: ['127.0.0.1:0'], methods: [], http, receiveBytesMax: 1_000, observer, probeAddresses },
      new Connections(max),
    );
  }

  /** Sends a request on a new connection, which stays open, and resolves to the first data received. */
  function ask(): Promise<string> {
    const socket = connect(port(), '127.0.0.1', () => socket.write('GET /x HTTP/1.1\r\nHost: x\r\n\r\n'));
    sockets.push(socket);
    return new Promise((resolve, reject) => {
      socket.once('data', (heard) => resolve(String(heard)));
      socket.once('error', reject);
    });
  }

  it('are rejected in their own protocol above the limit, and accepted again after others close', async () => {
    await serve(2);
    expect(await ask()).toContain('200 OK');
    expect(await ask()).toContain('200 OK');
    expect(await ask()).toMatch(/^HTTP\/1.1 503 [\s\S]*this member has 2 connections, which is its limit\n$/);
    const session = connectHttp2(`http://127.0.0.1:${port()}`);
    session.on('error', () => {});
    const [code, , reason] = await new Promise<[number, number, Buffer]>((resolve) => {
      session.once('goaway', (...told) => resolve(told as [number, number, Buffer]));
    });
    expect([code, String(reason)]).toEqual([11, 'this member has 2 connections, which is its limit']);
    expect(counts).toMatchObject({ open: 2, max: 2, refused: 2 });
    const [first] = sockets;
    first?.destroy();
    while (counts?.open === 2) await new Promise(setImmediate);
    expect(await ask()).toContain('200 OK');
  });

  it('are accepted a little beyond the limit on an address for probes', async () => {
    await serve(2, ['127.0.0.1:0']);
    for (let i = 0; i < 2 + PROBE_CONNECTIONS; i++) expect(await ask()).toContain('200 OK');
    expect(await ask()).toContain('503 Service Unavailable');
  });

  it('share their limit with the connections of peers, except for those that are set aside', () => {
    const connections = new Connections(2, 1);
    const [client, peer] = [new Socket(), new Socket()];
    const [admit, admitPeer] = [() => connections.admit(new Socket()), () => connections.admitPeer(new Socket())];
    expect([connections.admit(client), admit(), admit()]).toEqual([true, true, false]);
    expect([connections.admitPeer(peer), admitPeer()]).toEqual([true, false]);
    client.emit('close');
    expect([admitPeer(), admitPeer(), admit()]).toEqual([true, false, false]);
    peer.emit('close');
    expect([admit(), admit()]).toEqual([true, false]);
  });

  it('leave file descriptors for the stores', () => {
    expect(connectionsFor(1_024)).toBe(669);
    expect(connectionsFor(65_536)).toBe(52_428 - 374);
    expect(connectionsFor(256)).toBe(54);
    expect(connectionsFor(Number.POSITIVE_INFINITY)).toBe(Number.POSITIVE_INFINITY);
    expect(() => connectionsFor(100)).toThrow('this process may open 100 files, but needs at least 256');
  });
});
