// How many answers of the JSON gateway are under way at a time. etcd's gateway is a client of its own server, with one
// connection for all who use it: what a connection may have open holds for them together, and the others wait.

import type { HttpRequest, HttpResponse, HttpRoutes } from '../../rpc/handlers.js';

type Route = (request: HttpRequest) => Promise<HttpResponse>;

class Places {
  #free: number;
  /** In the order in which they came; each is told that it has a place. */
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#free = count;
  }

  /** Resolves to what gives the place back; to undefined when the caller has gone before there was one. */
  take(request: HttpRequest): Promise<(() => void) | undefined> {
    return new Promise((resolve) => {
      const begin = (): void => {
        this.#waiting.delete(begin);
        this.#free--;
        let isOver = false;
        const end = (): void => {
          if (isOver) return;
          isOver = true;
          this.#free++;
          for (const next of this.#waiting) return next();
        };
        request.onClose(end);
        resolve(end);
      };
      if (this.#free > 0) return begin();
      this.#waiting.add(begin);
      request.onClose(() => {
        if (this.#waiting.delete(begin)) resolve(undefined);
      });
    });
  }
}

/** The same routes; of their POSTs at most `max` are answered at a time. Undefined: no bound. */
export function boundedRoutes(routes: HttpRoutes, max: number | undefined): HttpRoutes {
  if (max === undefined) return routes;
  const places = new Places(max);
  const bounded =
    (route: Route): Route =>
    async (request) => {
      if (request.method !== 'POST') return route(request);
      const end = await places.take(request);
      if (end === undefined) return { status: 408, headers: {}, body: '' };
      try {
        const response = await route(request);
        const { body } = response;
        if (typeof body !== 'function') {
          end();
          return response;
        }
        const tell: typeof body = (out) =>
          body({
            write: (text) => out.write(text),
            onDrain: (fn) => out.onDrain(fn),
            end: () => {
              end();
              out.end();
            },
          });
        return { ...response, body: tell };
      } catch (error) {
        end();
        throw error;
      }
    };
  return new Map([...routes].map(([path, route]) => [path, bounded(route)]));
}
