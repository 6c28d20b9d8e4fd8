// One plain HTTP request and its response, independent of the transport.

import type { HttpRequest, HttpResponse, HttpRoutes } from '../../rpc/handlers.js';

export const plain = (status: number, body: string): HttpResponse => ({
  status,
  headers: { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' },
  body,
});

/** The transport of one request and its response. */
export interface Carrier {
  readonly body: AsyncIterable<Uint8Array>;
  answer(response: HttpResponse): void;
  /** Reports that the response cannot be sent or completed. */
  fail(error: unknown): void;
  /** `fn` runs once: after the last byte of the response, or when the client disconnects before that. */
  onClose(fn: (isAnswered: boolean) => void): void;
}

/**
 * Tracks one request until its response ends. The route registers the callbacks; if one throws, the request fails but
 * the process does not.
 */
export class Exchange {
  readonly #carrier: Pick<Carrier, 'fail'>;
  readonly #closes: (() => void)[] = [];
  readonly #stops: ((isLast: boolean) => void)[] = [];
  readonly #over = Promise.withResolvers<void>();
  readonly over = this.#over.promise;
  isOver = false;

  constructor(carrier: Pick<Carrier, 'fail'>) {
    this.#carrier = carrier;
  }

  onClose(fn: () => void): void {
    this.#closes.push(fn);
  }

  onStop(fn: (isLast: boolean) => void): void {
    this.#stops.push(fn);
  }

  close(isAnswered: boolean): void {
    if (this.isOver) return;
    this.isOver = true;
    if (!isAnswered) for (const fn of this.#closes) this.#guard(fn);
    this.#over.resolve();
  }

  stop(isLast: boolean): void {
    for (const fn of this.#stops) this.#guard(() => fn(isLast));
  }

  #guard(fn: () => void): void {
    try {
      fn();
    } catch (error) {
      this.#carrier.fail(error);
    }
  }
}

/** The parts of a request that all HTTP versions share. */
export interface RequestLine extends Pick<HttpRequest, 'method' | 'headers' | 'peer' | 'body' | 'isPlaintextHttp1'> {
  /** Path and query. */
  readonly target: string;
}

/** Produces the response to a request. Rejects if the route's handler rejects. */
export type HttpHandler = (request: RequestLine, exchange: Exchange) => Promise<HttpResponse>;

/** The key of a route that gets every OPTIONS request. No request has this path. */
export const OPTIONS_OF_ANY_PATH = '*';

export const httpHandlerFor =
  (routes: HttpRoutes): HttpHandler =>
  async ({ target, ...request }, exchange) => {
    // The base URL is needed only to parse a bare path and is otherwise unused.
    const url = URL.canParse(target, 'http://localhost') ? new URL(target, 'http://localhost') : undefined;
    if (url === undefined) return plain(400, '400 Bad Request\n');
    const route = (request.method === 'OPTIONS' && routes.get(OPTIONS_OF_ANY_PATH)) || routes.get(url.pathname);
    if (route === undefined) return plain(404, '404 page not found\n');
    return route({
      ...request,
      path: url.pathname,
      query: url.searchParams,
      onClose: (fn) => exchange.onClose(fn),
      onStop: (fn) => exchange.onStop(fn),
      over: exchange.over,
    });
  };
