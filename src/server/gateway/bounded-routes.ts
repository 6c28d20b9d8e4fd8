// Limits the number of concurrent JSON gateway requests. etcd's gateway forwards all requests over one gRPC connection,
// so the per-connection stream limit applies to all gateway clients together. Further requests wait.

import type { HttpRequest, HttpResponse, HttpRoutes } from '../../rpc/handlers.js';

type Route = (request: HttpRequest) => Promise<HttpResponse>;

class Semaphore {
  #free: number;
  /** Callbacks that give a slot to a waiting request, in arrival order. */
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#free = count;
  }

  /** Resolves to a function that releases the slot, or to undefined if the client disconnects while waiting. */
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

/** Wraps `routes` so that at most `max` POST requests are served at a time. An undefined `max` means no limit. */
export function boundedRoutes(routes: HttpRoutes, max: number | undefined): HttpRoutes {
  if (max === undefined) return routes;
  const slots = new Semaphore(max);
  const bounded =
    (route: Route): Route =>
    async (request) => {
      if (request.method !== 'POST') return route(request);
      const end = await slots.take(request);
      if (end === undefined) return { status: 408, headers: {}, body: '' };
      try {
        const response = await route(request);
        const { body } = response;
        if (typeof body !== 'function') {
          end();
          return response;
        }
        const releasingBody: typeof body = (out) =>
          body({
            write: (text) => out.write(text),
            onDrain: (fn) => out.onDrain(fn),
            end: () => {
              end();
              out.end();
            },
          });
        return { ...response, body: releasingBody };
      } catch (error) {
        end();
        throw error;
      }
    };
  return new Map([...routes].map(([path, route]) => [path, bounded(route)]));
}
