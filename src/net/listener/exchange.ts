// One request of plain HTTP and its answer, whatever they travel on.

import type { HttpRequest, HttpResponse, HttpRoutes } from '../../rpc/handlers.js';

export const plain = (status: number, body: string): HttpResponse => ({
  status,
  headers: { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' },
  body,
});

/** What a request and its answer travel on. */
export interface Carrier {
  readonly body: AsyncIterable<Uint8Array>;
  answer(response: HttpResponse): void;
  /** The answer can not be given, or not to its end. */
  fail(error: unknown): void;
  /** Runs once, after the last byte of the answer, or when the caller has gone before. */
  onClose(fn: (isAnswered: boolean) => void): void;
}

/** One request until its answer has ended. Its callbacks are the route's: their exceptions end it, not the process. */
export class Exchange {
  readonly #carrier: Pick<Carrier, 'fail'>;
  readonly #closes: (() => void)[] = [];
  readonly #stops: ((isLast: boolean) => void)[] = [];
  #resolve: () => void = () => {};
  readonly over = new Promise<void>((resolve) => {
    this.#resolve = resolve;
  });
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
    this.#resolve();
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

/** What every version of HTTP has. */
export interface RequestLine extends Pick<HttpRequest, 'method' | 'headers' | 'peer' | 'body' | 'isPlaintextHttp1'> {
  /** Path and query. */
  readonly target: string;
}

/** Rejects when the route does. */
export type Answering = (request: RequestLine, exchange: Exchange) => Promise<HttpResponse>;

export const answeringBy =
  (routes: HttpRoutes): Answering =>
  async ({ target, ...request }, exchange) => {
    // The base only makes the parser accept a path; nothing of it is used.
    const url = URL.canParse(target, 'http://localhost') ? new URL(target, 'http://localhost') : undefined;
    if (url === undefined) return plain(400, '400 Bad Request\n');
    const route = routes.get(url.pathname);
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
