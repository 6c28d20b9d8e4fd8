// The parts of `node:http` and `fetch` that the examples use, between simulated processes.

import { EventEmitter } from 'node:events';
import type { Timers } from '../../../src/runtime/ports.js';

const LATENCY_MS = 1;

interface Peer {
  readonly pid: number;
  readonly timers: Timers;
  readonly exited: Promise<void>;
}

interface SimResponse {
  readonly ok: boolean;
  readonly status: number;
  text(): Promise<string>;
}

interface Outgoing {
  statusCode: number;
  writeHead(status: number): Outgoing;
  end(body?: string): void;
}

type Handler = (request: object, response: Outgoing) => void;

export class SimHttp {
  /** By port. Each process listens on its PID, and the host does not matter. */
  readonly #servers = new Map<
    number,
    { readonly process: Peer; readonly handler: Handler; readonly events: EventEmitter }
  >();
  readonly #losesResponse: () => boolean;

  constructor(losesResponse: () => boolean) {
    this.#losesResponse = losesResponse;
  }

  createServer(process: Peer, handler: Handler): EventEmitter {
    const server: EventEmitter = Object.assign(new EventEmitter().setMaxListeners(0), {
      listen: () => {
        this.#servers.set(process.pid, { process, handler, events: server });
        process.timers.defer(() => server.emit('listening'));
        return server;
      },
      address: () => ({ port: process.pid }),
      unref: () => server,
      closeAllConnections: () => void server.emit('cut'),
      [Symbol.asyncDispose]: async () => void this.#servers.delete(process.pid),
    });
    return server;
  }

  /** The server continues with a request that its sender has aborted. */
  fetch(from: Pick<Peer, 'timers'>, url: string, init: RequestInit = {}): Promise<SimResponse> {
    const { port, pathname, search } = new URL(url);
    const server = this.#servers.get(Number(port));
    return new Promise((resolve, reject) => {
      const fail = (): void => void from.timers.after(LATENCY_MS, () => reject(new Error('fetch failed')));
      if (server === undefined) return fail();
      void server.process.exited.then(fail);
      server.events.once('cut', fail);
      init.signal?.addEventListener('abort', fail);
      const request = {
        method: init.method ?? 'GET',
        url: pathname + search,
        headers: init.headers ?? {},
        async *[Symbol.asyncIterator]() {
          yield init.body;
        },
      };
      const response: Outgoing = {
        statusCode: 200,
        writeHead: (statusCode) => Object.assign(response, { statusCode }),
        end: (body = '') => {
          const status = response.statusCode;
          if (this.#losesResponse()) fail();
          else from.timers.after(LATENCY_MS, () => resolve({ ok: status < 300, status, text: async () => body }));
        },
      };
      server.process.timers.after(LATENCY_MS, () => server.handler(request, response));
    });
  }
}
