// How gateway clients share the slots of --max-concurrent-streams and the memory budget.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { KVService, WatchService } from '../../../proto/gen/rpc.js';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { createHttpAcceptor } from '../../net/listener/http1.js';
import type { HttpResponse, RpcMethod } from '../../rpc/handlers.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { createGatewayRoutes } from './routes.js';

const RECEIVE_BYTES_MAX = 2_000_000;
const LARGE_BYTES = 800_000;
const UNFINISHED = `{"value":"${'A'.repeat(LARGE_BYTES)}`;

interface Call {
  readonly body: PassThrough;
  readonly response: Promise<HttpResponse> | undefined;
  disconnect(): void;
}

class Gateway {
  readonly scheduler = new Scheduler();
  readonly #runtime = this.scheduler.host().runtime;
  readonly budget = new MemoryBudget(10 * RECEIVE_BYTES_MAX, this.#runtime.timers);
  /** The calls whose handlers have started, in order, each with a function that ends it. */
  readonly started = new Map<string, (error?: Error) => void>();
  readonly #methods: RpcMethod[] = [
    {
      kind: 'unary',
      ...KVService.put,
      handler: (_, { peer }) =>
        new Promise((resolve, reject) =>
          this.started.set(peer, (error) =>
            error ? reject(error) : resolve({ prevKv: { value: Buffer.alloc(LARGE_BYTES) } }),
          ),
        ),
    },
    {
      kind: 'bidi',
      ...WatchService.watch,
      handler: (_, out, { peer }) => void this.started.set(peer, () => out.end()),
    },
  ];
  readonly routes = createGatewayRoutes(this.#methods, {
    runtime: this.#runtime,
    receiveBytesMax: RECEIVE_BYTES_MAX,
    budget: this.budget,
    callsMax: 2,
  });

  /** Sends `text` as the start of a body. The client reads no response. */
  async call(peer: string, path: string, text = '{}'): Promise<Call> {
    const body = new PassThrough({ objectMode: true });
    const closes: (() => void)[] = [];
    const response = this.routes.get(path)?.({
      ...{ method: 'POST', path, query: new URLSearchParams(), headers: {}, body, peer },
      onClose: (fn) => void closes.push(fn),
      onStop: () => {},
    });
    body.write(Buffer.from(text));
    await this.scheduler.settle();
    const disconnect = (): void => {
      for (const close of closes) close();
    };
    return { body, response, disconnect };
  }
}

it('serves calls in order, and frees a slot when a handler has ended or a client disconnects', async () => {
  const gateway = new Gateway();
  const { started, scheduler } = gateway;
  const calls = new Map<string, Call>();
  for (const peer of 'abcdefg') calls.set(peer, await gateway.call(peer, peer === 'b' ? '/v3/watch' : '/v3/kv/put'));
  const startedAfter = async (step: () => void): Promise<string> => {
    step();
    await scheduler.settle();
    return [...started.keys()].join('');
  };
  expect(await startedAfter(() => calls.get('e')?.disconnect())).toBe('ab');
  expect(await startedAfter(() => started.get('a')?.())).toBe('abc');
  expect(await startedAfter(() => started.get('b')?.())).toBe('abcd');
  expect(await startedAfter(() => calls.get('c')?.disconnect())).toBe('abcdf');
  expect(await startedAfter(() => started.get('d')?.(errors.timeout()))).toBe('abcdfg');
});

it('gives no slot to a client that has not finished its request', async () => {
  const gateway = new Gateway();
  for (const peer of 'ab') await gateway.call(peer, '/v3/kv/put', '{"key":');
  await gateway.call('c', '/v3/kv/put');
  expect([...gateway.started.keys()]).toEqual(['c']);
});

it('takes the memory of a large request back only after its client has stopped sending it', async () => {
  const gateway = new Gateway();
  const { budget, scheduler } = gateway;
  await gateway.call('small', '/v3/kv/put', '{"key":');
  const finished = await gateway.call('finished', '/v3/kv/put', UNFINISHED);
  finished.body.write(Buffer.from('"}'));
  const { body, response } = await gateway.call('stopped', '/v3/kv/put', UNFINISHED);
  for (let step = 0; step < 6; step++) {
    await scheduler.advance(limits.transferStallMs / 2);
    expect(budget.transfers.endOne()).toBe(false);
    body.write(Buffer.from('AAAA'));
    await scheduler.settle();
  }
  await scheduler.advance(2 * limits.transferStallMs);
  const before = budget.bytes;
  expect([budget.transfers.endOne(), budget.transfers.endOne()]).toEqual([true, false]);
  expect(before - budget.bytes).toBeGreaterThan(LARGE_BYTES);
  expect(await response).toMatchObject({ status: 503, body: expect.stringContaining('stopped reading or sending') });
  body.end(Buffer.from('"}'));
  await scheduler.settle();
  expect([...gateway.started.keys()]).toEqual(['finished']);
});

it('takes the memory of an unfinished WebSocket message back', async () => {
  const { budget, routes, scheduler } = new Gateway();
  const acceptor = createHttpAcceptor(routes, RECEIVE_BYTES_MAX, budget);
  const server = createServer((socket) => acceptor.accept(socket, Buffer.alloc(0))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/v3/watch`);
  onTestFinished(() => {
    client.terminate();
    server.close();
  });
  await once(client, 'open');
  await scheduler.advance(3 * limits.transferStallMs);
  expect(budget.transfers.endOne()).toBe(false);
  client.send(UNFINISHED, { fin: false });
  await vi.waitFor(() => expect(budget.bytes).toBeGreaterThan(LARGE_BYTES), LONG_WAIT);
  await scheduler.advance(3 * limits.transferStallMs);
  expect(budget.transfers.endOne()).toBe(true);
  await vi.waitFor(() => expect(budget.bytes).toBe(0), LONG_WAIT);
});
