// Routes all connections of dispatchers and nodes through proxies, so that the demo can partition any of them.

import { Worker } from 'node:worker_threads';
import { type Lines, OverlappingFaults } from '../../jepsen-lite/real/network/lines.js';
import type { LineAnswer, LineCall } from './proxies.js';

/** A request to the proxy thread, before it is given a sequence number. */
type ProxyRequest = LineCall extends infer Call ? (Call extends LineCall ? Omit<Call, 'number'> : never) : never;

/** Runs the proxies in a worker thread. Otherwise Raft messages would be delayed whenever the demo is busy. */
class ProxyThread implements Lines {
  readonly #thread: Worker;
  readonly #waiting = new Map<number, (response: LineAnswer) => void>();
  #next = 1;

  constructor(program: URL) {
    this.#thread = new Worker(program);
    this.#thread.on('message', (response: LineAnswer) => {
      this.#waiting.get(response.number)?.(response);
      this.#waiting.delete(response.number);
    });
  }

  async send(request: ProxyRequest): Promise<LineAnswer> {
    const number = this.#next++;
    const response = await new Promise<LineAnswer>((resolve) => {
      this.#waiting.set(number, resolve);
      this.#thread.postMessage({ ...request, number });
    });
    if (response.error !== undefined) throw response.error;
    return response;
  }

  async setCut(from: string, to: string, cut: boolean): Promise<void> {
    await this.send({ do: 'cut', from, to, cut });
  }

  async close(): Promise<void> {
    await this.send({ do: 'close' });
    await this.#thread.terminate();
  }
}

/** Clients bypass proxies for 127.0.0.1, but not for 127.1, which is a short form of the same address. */
const byProxy = (url: string): string => url.replace('//127.0.0.1:', '//127.1:');

export class CityLines {
  readonly #names = new Set<string>();
  readonly #environments = new Map<string, Readonly<Record<string, string>>>();
  readonly #proxies: ProxyThread;
  readonly #faults: OverlappingFaults;

  /** `program` is the script of the worker thread. Tests pass the location of the compiled one. */
  constructor(program = new URL('./proxies.js', import.meta.url)) {
    this.#proxies = new ProxyThread(program);
    this.#faults = new OverlappingFaults(this.#proxies);
  }

  /** Registers a client or peer URL of the node `name`. */
  async listens(name: string, url: string): Promise<void> {
    this.#names.add(name);
    for (const known of new Set([url, byProxy(url)])) {
      await this.#proxies.send({ do: 'listen', name, address: known.replace(/^https?:\/\//, '') });
    }
  }

  /** Rewrites node URLs so that a client connects to them through its proxy. */
  between(urls: readonly string[]): readonly string[] {
    return urls.map(byProxy);
  }

  /** Creates the proxy for the outgoing connections of the process `name`. */
  async connect(name: string): Promise<void> {
    const { environment = {} } = await this.#proxies.send({ do: 'connect', name });
    this.#environments.set(name, environment);
    this.#names.add(name);
  }

  environment(name: string): Readonly<Record<string, string>> {
    return this.#environments.get(name) ?? {};
  }

  /** Delays the traffic between two processes by `ms` in each direction. */
  async delay(a: string, b: string, ms: number): Promise<void> {
    await this.#proxies.send({ do: 'delay', from: a, to: b, ms });
    await this.#proxies.send({ do: 'delay', from: b, to: a, ms });
  }

  /** Blocks all traffic to and from `name`. Returns a function that heals the partition. */
  async cutOff(name: string): Promise<() => Promise<void>> {
    const others = [...this.#names].filter((other) => other !== name);
    const releases = await Promise.all(others.map((other) => this.#faults.cut(name, other)));
    return async () => {
      await Promise.all(releases.map((release) => release()));
    };
  }

  async close(): Promise<void> {
    await this.#faults.heal();
    await this.#proxies.close();
  }
}
