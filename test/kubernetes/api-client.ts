// A small client of the Kubernetes API. Unlike kubectl it costs no process per request, and never retries or relists.

import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { ControlPlane } from '../recovery/control-plane.js';

/** The fields of Kubernetes objects that the tests use. */
export interface KubeObject {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly nodeName?: string; readonly size?: number };
  readonly status?: { readonly phase?: string; readonly replicas?: number; readonly readyReplicas?: number };
}

export interface KubeList {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly KubeObject[];
}

export interface WatchEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: KubeObject;
}

/** A response with a status of 300 or above. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Resolves to the HTTP status with which the request fails, or to 200. */
export const statusOf = (response: Promise<unknown>): Promise<number> =>
  response.then(
    () => 200,
    (error: unknown) => (error instanceof ApiError ? error.status : Promise.reject(error)),
  );

export interface Watch {
  /** All events so far. */
  readonly events: readonly WatchEvent[];
  readonly isOpen: boolean;
  close(): void;
}

export class ApiClient {
  readonly #access: ControlPlane['access'];
  readonly #agent: Agent;

  constructor(access: ControlPlane['access']) {
    this.#access = access;
    this.#agent = new Agent({ keepAlive: true, maxSockets: 24, ca: access.ca });
  }

  get(path: string): Promise<KubeObject> {
    return this.#json('GET', path);
  }

  list(path: string): Promise<KubeList> {
    return this.#json('GET', path);
  }

  create(path: string, object: object): Promise<KubeObject> {
    return this.#json('POST', path, object);
  }

  update(path: string, object: object): Promise<KubeObject> {
    return this.#json('PUT', path, object);
  }

  patch(path: string, patch: object): Promise<KubeObject> {
    return this.#json('PATCH', path, patch);
  }

  delete(path: string, options?: object): Promise<unknown> {
    return this.#json('DELETE', path, options);
  }

  /** The sum of the API server's series of the metric that have all of `labels`. */
  async metric(name: string, ...labels: string[]): Promise<number> {
    return (await text(await this.#send('GET', '/metrics')))
      .split('\n')
      .filter((line) => line.startsWith(`${name}{`) && labels.every((label) => line.includes(label)))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  async watch(path: string, query: string, onEvent?: (event: WatchEvent) => void, onEnd?: () => void): Promise<Watch> {
    const response = await this.#send('GET', `${path}?watch=true&${query}`);
    const watch = { events: [] as WatchEvent[], isOpen: true, close: () => void response.destroy() };
    const end = (): void => {
      if (!watch.isOpen) return;
      watch.isOpen = false;
      onEnd?.();
    };
    const lines = createInterface({ input: response }).on('close', end).on('error', end);
    lines.on('line', (line) => {
      const event = JSON.parse(line) as WatchEvent;
      watch.events.push(event);
      onEvent?.(event);
    });
    return watch;
  }

  /**
   * Like `watch`, but continues after the last event when the API server ends the stream. Its watch cache does that to a
   * watcher that is a few events behind, which any burst causes on a busy machine. An ERROR event ends the watch.
   */
  async follow(path: string, query: string, from: string, onEvent?: (event: WatchEvent) => void): Promise<Watch> {
    const events: WatchEvent[] = [];
    let stream: Watch | undefined;
    const close = (): void => {
      watch.isOpen = false;
      stream?.close();
    };
    const watch = { events, isOpen: true, close };
    const record = (event: WatchEvent): void => {
      events.push(event);
      if (event.type === 'ERROR') close();
      onEvent?.(event);
    };
    const open = async (): Promise<void> => {
      if (!watch.isOpen) return;
      const version = events.at(-1)?.object.metadata.resourceVersion ?? from;
      stream = await this.watch(path, `resourceVersion=${version}&${query}`, record, () => void open().catch(close));
      if (!watch.isOpen) stream.close();
    };
    await open();
    return watch;
  }

  close(): void {
    this.#agent.destroy();
  }

  async #json<T>(method: string, path: string, body?: object): Promise<T> {
    return JSON.parse(await text(await this.#send(method, path, body))) as T;
  }

  /** Rejects with ApiError if the server refuses the request. */
  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const { port, token } = this.#access;
    const payload = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(payload),
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ host: '127.0.0.1', port, method, path, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(payload);
    });
    const { statusCode = 0 } = response;
    if (statusCode >= 300) throw new ApiError(statusCode, `${method} ${path}: ${await text(response)}`);
    return response;
  }
}
