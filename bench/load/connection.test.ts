// Tests the load generator against Node's HTTP/2 server, which enforces flow control and decodes HPACK independently.

import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream, type Settings } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { KVService, type RangeResponseInit, WatchService } from '../../proto/gen/rpc.js';
import { Call } from './call.js';
import { closedLoop } from './closed-loop.js';
import { Connection } from './connection.js';
import { BENCH_KEYS, Keys, randomBelow, randomValue, scatter } from './data.js';
import { fill } from './fill.js';
import { frame } from './grpc-frames.js';
import { CountingWatch, pagedList } from './reads.js';
import { gets, puts } from './requests.js';

type Handler = (request: Buffer, headers: IncomingHttpHeaders) => Uint8Array | Error;

function respond(stream: ServerHttp2Stream, response: Uint8Array | Error): void {
  if (stream.destroyed) return;
  stream.respond({ ':status': 200 }, { waitForTrailers: true });
  const isError = response instanceof Error;
  const trailers = isError ? { 'grpc-status': '8', 'grpc-message': response.message } : { 'grpc-status': '0' };
  stream.on('wantTrailers', () => stream.sendTrailers(trailers));
  stream.end(isError ? undefined : frame(response));
}

async function connectTo(
  onStream: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void,
  settings: Settings = {},
): Promise<Connection> {
  const server = createServer({ settings, maxSessionMemory: 100 }).listen(0, '127.0.0.1');
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    // The client closes its connection without waiting for open streams.
    stream.on('error', () => undefined);
    onStream(stream, headers);
  });
  await once(server, 'listening');
  const connection = new Connection(`127.0.0.1:${(server.address() as AddressInfo).port}`, {
    metadata: { token: 't' },
  });
  onTestFinished(() => {
    connection.close();
    server.close();
  });
  return connection;
}

const serve = (handle: Handler, settings?: Settings): Promise<Connection> =>
  connectTo((stream, headers) => {
    const chunks: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('end', () => respond(stream, handle(Buffer.concat(chunks).subarray(5), headers)));
  }, settings);

const echo: Handler = (request) =>
  KVService.put.response.encode({ prevKv: { value: KVService.put.request.decode(request).value } });

describe('the connection', () => {
  it('sends the right path and metadata when methods alternate', async () => {
    const seen: string[] = [];
    const connection = await serve((_, headers) => {
      seen.push(`${headers[':path']} ${headers['token']}`);
      return new Uint8Array();
    });
    const { put, range, txn } = KVService;
    const methods = [put, put, put, range, put, range, txn, range, put];
    for (const { path } of methods) await connection.unary({ ...put, path }, {});
    expect(seen).toEqual(methods.map(({ path }) => `${path} t`));
  });

  it('sends and receives messages that exceed the frames and the windows', async () => {
    const connection = await serve(echo);
    const values = [5_000_000, 1, 16_380, 70_000].map((bytes) => randomValue(bytes));
    const responses = await Promise.all(values.map((value) => connection.unary(KVService.put, { value })));
    expect(responses.map(({ prevKv }, i) => values[i]?.equals(prevKv?.value ?? Buffer.alloc(0)))).not.toContain(false);
  });

  it("keeps to the server's limit on concurrent streams", async () => {
    const connection = await serve(echo, { maxConcurrentStreams: 2 });
    await connection.unary(KVService.put, {});
    const calls = Array.from({ length: 20 }, (_, i) => connection.unary(KVService.put, { value: Buffer.of(i) }));
    expect((await Promise.all(calls)).map(({ prevKv }) => prevKv?.value[0])).toEqual([...calls.keys()]);
  });

  it('reports an error status between successful calls', async () => {
    let calls = 0;
    const connection = await serve(() => (++calls % 4 === 0 ? new Error('no space') : new Uint8Array()));
    const outcomes: string[] = [];
    for (let i = 0; i < 9; i++) outcomes.push(await connection.unary(KVService.put, {}).then(() => 'ok', String));
    const failed = 'Error: /etcdserverpb.KV/Put: status 8: no space';
    expect(outcomes).toEqual(['ok', 'ok', 'ok', failed, 'ok', 'ok', 'ok', failed, 'ok']);
  });

  it('fails running and later calls when the server goes away', async () => {
    const connection = await connectTo((stream) => stream.session?.destroy());
    await expect(connection.unary(KVService.put, {})).rejects.toThrow(/GOAWAY|closed|reset|ECONNRESET/);
    await expect(connection.unary(KVService.put, {})).rejects.toThrow(/GOAWAY|closed|ECONNRESET/);
  });

  it('reassembles messages wherever the frames divide them', () => {
    const messages = ['first', '', 'the third message'];
    const bytes = Buffer.concat(messages.map((message) => frame(Buffer.from(message))));
    for (let size = 1; size <= bytes.length; size++) {
      const found: string[] = [];
      const call = new Call('', { onMessage: (message) => found.push(message.toString()), onEnd: () => {} }, true);
      for (let at = 0; at < bytes.length; at += size) call.take(bytes, at, Math.min(bytes.length, at + size));
      expect(found).toEqual(messages);
    }
  });
});

describe('the load', () => {
  it('puts incompressible values to all of the keys, and counts each put', async () => {
    const [keys, values] = [new Set<string>(), [] as Uint8Array[]];
    const connection = await serve((request) => {
      const { key, value } = KVService.put.request.decode(request);
      keys.add(key.toString());
      return KVService.put.response.encode({ header: { revision: values.push(value) } });
    });
    let next = 0;
    const callers = Array.from({ length: 20 }, () => ({
      connection,
      requests: puts(BENCH_KEYS, () => next++ % 17, 256),
    }));
    const { operations } = await closedLoop(callers, 0.05);
    expect(operations).toBe(values.length);
    expect(keys).toEqual(new Set(Array.from({ length: 17 }, (_, n) => BENCH_KEYS.at(n).toString())));
    expect(gzipSync(Buffer.concat(values)).length).toBeGreaterThan(values.length * 256);
  });

  it('rejects a put whose revision does not advance', () => {
    const requests = puts(BENCH_KEYS, () => 0, 8);
    const response = Buffer.from(KVService.put.response.encode({ header: { revision: 7 } }));
    requests.check(response);
    expect(() => requests.check(response)).toThrow('revision 7 after revision 7');
  });

  it.each<[string, (key: Uint8Array) => RangeResponseInit | Error, RegExp]>([
    ['no key', () => ({}), /did not return its value/],
    ['another key', () => ({ kvs: [{ key: BENCH_KEYS.at(99), value: randomValue(8) }] }), /did not return its value/],
    ['a short value', (key) => ({ kvs: [{ key, value: randomValue(7) }] }), /did not return its value/],
    ['an error', () => new Error('too many requests'), /too many requests/],
  ])('fails if a get returns %s', async (_, reply, message) => {
    const connection = await serve((request) => {
      const response = reply(KVService.range.request.decode(request).key);
      return response instanceof Error ? response : KVService.range.response.encode(response);
    });
    const requests = gets(BENCH_KEYS, () => randomBelow(10), 8, false);
    await expect(closedLoop([{ connection, requests }], 10)).rejects.toThrow(message);
  });

  it('fills each key once, in transactions of at most 100 puts', async () => {
    const txns: number[][] = [];
    const connection = await serve((request) => {
      const { success } = KVService.txn.request.decode(request);
      txns.push(success.map(({ requestPut }) => BENCH_KEYS.numberOf(requestPut?.key ?? new Uint8Array())));
      return new Uint8Array();
    });
    await fill(connection, BENCH_KEYS, 250, 10);
    expect(txns.map((txn) => txn.length)).toEqual([100, 100, 50]);
    expect(txns.flat()).toEqual([...Array(250).keys()]);
  });

  it("lists at the first page's revision, and fails if keys are missing", async () => {
    const revisions: number[] = [];
    const connection = await serve((request) => {
      const page = revisions.push(KVService.range.request.decode(request).revision);
      const kvs = [{ key: BENCH_KEYS.at(page) }];
      return KVService.range.response.encode({ header: { revision: 10 * page }, kvs, count: 5 - page, more: page < 3 });
    });
    await expect(pagedList(connection, BENCH_KEYS.range, 4)).rejects.toThrow('returned 3 keys, not 4');
    expect(revisions).toEqual([0, 10, 10]);
  });

  it('counts the events of a watch, and fails if there are too many', async () => {
    const connection = await connectTo((stream) => {
      stream.respond({ ':status': 200 });
      for (const response of [{ created: true }, { events: [{}, {}] }, { events: [{}] }])
        stream.write(frame(WatchService.watch.response.encode(response)));
    });
    const watch = new CountingWatch(connection, BENCH_KEYS.range);
    await watch.received(3);
    await expect(watch.received(2)).rejects.toThrow('3 events, not 2');
  });

  it('has keys that sort by number within their range, and new keys that never repeat', () => {
    const keys = new Keys('a/');
    const sorted = [keys.range.key, ...[0, 9, 10, 255, 2 ** 32 - 1].map((n) => keys.at(n)), keys.range.rangeEnd];
    expect(sorted.toSorted(Buffer.compare)).toEqual(sorted);
    expect(new Set(Array.from({ length: 100_000 }, (_, n) => scatter(n))).size).toBe(100_000);
  });
});
