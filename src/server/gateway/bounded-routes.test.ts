import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import type { HttpOutput, HttpRequest, HttpResponse } from '../../rpc/handlers.js';
import { boundedRoutes } from './bounded-routes.js';

class Caller {
  readonly #closes: (() => void)[] = [];
  readonly request: HttpRequest;

  constructor(method = 'POST') {
    this.request = {
      method,
      path: '/v3/x',
      query: new URLSearchParams(),
      headers: {},
      body: Readable.from([]),
      peer: 'x:1',
      onClose: (fn) => void this.#closes.push(fn),
      onStop: () => {},
    };
  }

  leave(): void {
    for (const close of this.#closes) close();
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const STREAM: HttpResponse = { status: 200, headers: {}, body: (out) => out.onDrain(() => out.end()) };

it('limits concurrent requests, serves them in order, and frees a slot when a stream ends or a client disconnects', async () => {
  const begun: HttpRequest[] = [];
  const ends: ((response: HttpResponse | Error) => void)[] = [];
  const route = (request: HttpRequest): Promise<HttpResponse> => {
    begun.push(request);
    return new Promise((resolve, reject) =>
      ends.push((answer) => (answer instanceof Error ? reject(answer) : resolve(answer))),
    );
  };
  const bounded = boundedRoutes(new Map([['/v3/x', route]]), 2).get('/v3/x') as typeof route;
  const callers = Array.from({ length: 7 }, () => new Caller());
  const answers = callers.map(({ request }) => bounded(request));
  const requests = callers.map(({ request }) => request);
  await turn();
  expect(begun).toEqual(requests.slice(0, 2));

  ends[0]?.({ status: 200, headers: {}, body: '' });
  await turn();
  expect(begun).toEqual(requests.slice(0, 3));

  // A stream holds its slot until it ends or its client disconnects.
  ends[1]?.(STREAM);
  await turn();
  expect(begun).toHaveLength(3);
  let drained = (): void => {};
  const out: HttpOutput = {
    write: () => true,
    onDrain: (fn) => {
      drained = fn;
    },
    end: () => {},
  };
  const { body } = (await answers[1]) as HttpResponse;
  if (typeof body === 'function') body(out);
  drained();
  await turn();
  expect(begun).toEqual(requests.slice(0, 4));

  // A waiting request whose client disconnects is never started.
  callers[4]?.leave();
  callers[2]?.leave();
  await turn();
  expect(begun).toEqual([...requests.slice(0, 4), requests[5]]);
  ends[3]?.(new Error('broken'));
  await expect(answers[3]).rejects.toThrow('broken');
  await turn();
  expect(begun.at(-1)).toBe(requests[6]);
  // Requests with another method than POST need no slot.
  const asked = new Caller('GET').request;
  void bounded(asked);
  await turn();
  expect(begun.at(-1)).toBe(asked);
});

it('returns the routes unchanged without a limit', () => {
  const routes = new Map();
  expect(boundedRoutes(routes, undefined)).toBe(routes);
});
