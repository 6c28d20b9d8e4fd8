import { connect, type Http2Session, constants as http2 } from 'node:http2';
import { connect as connectTcp, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { status } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { KeyValue } from '../../../proto/gen/kv.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { call, client, closeServed, failure, serve, served, unary } from '../../../test/support/listener.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { realTimers } from '../../runtime/real.js';
import { splitAddress } from '../tcp-listen.js';
import { createHttpAcceptor } from './http1.js';
import { createFront } from './listener.js';

afterEach(closeServed);

describe('one port, two protocols', () => {
  it('serves clients with any HPACK table size, even when the size changes', async () => {
    const address = await serve([unary('/t.S/M', (request) => request)]);
    for (const headerTableSize of [0, 60, 128, 255, 256, 1_000, 4_095, 4_096, 65_536]) {
      const session = connect(`http://${address}`, { settings: { headerTableSize } });
      const ask = (): Promise<unknown> =>
        new Promise((resolve, reject) => {
          const stream = session.request({
            [http2.HTTP2_HEADER_METHOD]: 'POST',
            [http2.HTTP2_HEADER_PATH]: '/t.S/M',
            [http2.HTTP2_HEADER_CONTENT_TYPE]: 'application/grpc',
          });
          stream.on('trailers', (trailers) => resolve(trailers['grpc-status']));
          session.once('close', reject);
          stream.on('error', reject).resume().end(Buffer.alloc(5));
        });
      for (const size of [headerTableSize, 300, 0, 4_096]) {
        expect([headerTableSize, size, await ask(), await ask()]).toEqual([headerTableSize, size, '0', '0']);
        await new Promise<void>((resolve) => session.settings({ headerTableSize: size }, () => resolve()));
      }
      session.close();
    }
  });

  it('serves plain HTTP, even when the first bytes arrive one at a time', async () => {
    const address = await serve([unary('/t.S/M', (request) => request)]);
    const response = await fetch(`http://${address}/version?q=1`, { method: 'POST', body: 'body' });
    expect([response.status, await response.text()]).toEqual([200, 'POST 1 body']);
    expect((await fetch(`http://${address}/nope`)).status).toBe(404);
    const broken = await fetch(`http://${address}/broken`);
    expect([broken.status, await broken.text()]).toEqual([500, 'route failed\n']);

    const { host, port } = splitAddress(address);
    const socket = connectTcp(port, host);
    const closed = new Promise((resolve) => socket.on('close', resolve));
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk.toString();
    });
    for (const letter of 'PUT /version?q=2 HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 2\r\n\r\nhi') {
      socket.write(letter);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await closed;
    expect(text).toMatch(/^HTTP\/1\.1 200 OK/);
    expect(text).toMatch(/PUT 2 hi$/);
  });

  it('stops reading a connection while many pipelined requests are pending', async () => {
    let go = (): void => {};
    const held = new Promise<void>((resolve) => {
      go = resolve;
    });
    const plain = { status: 200, headers: {}, body: 'x' };
    const acceptor = createHttpAcceptor(
      new Map([['/', () => held.then(() => plain)]]),
      1,
      new MemoryBudget(2 ** 30, realTimers),
    );
    let text = '';
    const socket = new Duplex({
      read() {},
      write(chunk, _encoding, done) {
        text += chunk.toString();
        done();
      },
    });
    const timeouts: number[] = [];
    Object.assign(socket, { setTimeout: (ms: number) => void timeouts.push(ms) });
    acceptor.accept(socket as Socket, Buffer.from('GET / HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(150)));
    await vi.waitFor(() => expect(socket.isPaused()).toBe(true), LONG_WAIT);
    go();
    await vi.waitFor(() => expect(text.split('HTTP/1.1 200 OK')).toHaveLength(151), LONG_WAIT);
    expect([socket.isPaused(), timeouts.at(0), timeouts.at(-1)]).toEqual([false, 60_000, 0]);
    socket.destroy();
  });

  it('accepts an HTTP/2 preface that arrives in pieces', async () => {
    const address = await serve([unary('/t.S/M', (request) => ({ version: request.version + 1 }))]);
    const { host, port } = splitAddress(address);
    const session: Http2Session = await new Promise((resolve) => {
      const made = connect(`http://${address}`, {
        createConnection: () => {
          const socket = connectTcp(port, host);
          socket.setNoDelay(true);
          return socket;
        },
      });
      made.on('connect', () => resolve(made));
    });
    const stream = (session as ReturnType<typeof connect>).request({
      [http2.HTTP2_HEADER_METHOD]: 'POST',
      [http2.HTTP2_HEADER_PATH]: '/t.S/M',
      [http2.HTTP2_HEADER_TE]: 'trailers',
      [http2.HTTP2_HEADER_CONTENT_TYPE]: 'application/grpc',
    });
    const chunks: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    const ended = new Promise((resolve) => stream.on('end', resolve));
    const trailing = new Promise<Record<string, unknown>>((resolve) => stream.on('trailers', resolve));
    const message = KeyValue.encode({ version: 41 });
    const frame = Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]);
    for (const byte of frame) {
      stream.write(Buffer.from([byte]));
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
    stream.end();
    const trailers = await trailing;
    await ended;
    expect(trailers['grpc-status']).toBe('0');
    expect(KeyValue.decode(Buffer.concat(chunks).subarray(5)).version).toBe(42);
    session.close();
  });

  it('uses the latest grace period when closed twice', async () => {
    let arrived = (): void => {};
    const underWay = new Promise<void>((resolve) => {
      arrived = resolve;
    });
    const never = unary('/t.S/Never', () => {
      arrived();
      return new Promise(() => {});
    });
    const outcome = failure(call(client(await serve([never])), '/t.S/Never', new Uint8Array(0)));
    await underWay;
    const first = served()?.close(3_600_000);
    await served()?.close(0);
    await first;
    expect([status.UNAVAILABLE, status.CANCELLED, status.INTERNAL]).toContain((await outcome).code);
  });

  it('reports which port is in use', async () => {
    const address = await serve([]);
    await expect(createFront({ listen: [address], methods: [], http: new Map(), receiveBytesMax: 1 })).rejects.toThrow(
      `cannot listen on ${address}: the port is in use`,
    );
  });
});
