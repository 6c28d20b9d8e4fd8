// One life of a program on a simulated machine. It gets the machine's timers and network in place of Node's.

import { EventEmitter } from 'node:events';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import type { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { simEnvironment } from '../../../jepsen-lite/sim/environment.js';
import * as library from '../../../src/client/index.js';
import type { Timers } from '../../../src/runtime/ports.js';
import type { Faults } from './faults.js';
import { type Continuation, evaluate, LIBRARY, type Variables } from './program.js';
import type { SimHttp } from './sim-http.js';

/** What the processes of a run share. */
interface Surroundings {
  readonly nowMs: number;
  readonly faults: Faults;
  readonly http: SimHttp;
  readonly endpoints: readonly string[];
  readonly regions: ReadonlyMap<string, readonly string[]>;
  readonly clientOptions: Partial<library.ConnectionOptions>;
}

export class SimProcess {
  readonly pid: number;
  readonly machine: SimNode;
  /** The arguments of each call of `console.log`, `show` or `process.stdout.write`. */
  readonly lines: Variables[string][][] = [];
  /** The program's `process`. */
  readonly events = new EventEmitter();
  readonly timers: Timers;
  readonly exited: Promise<void>;
  readonly startedMs: number;
  exitedMs = Number.POSITIVE_INFINITY;
  /** Whether the program has run to its last line. */
  hasFinished = false;
  /** What the program has thrown. */
  error: unknown;
  /** The program's top-level variables, once it has finished. */
  variables: Variables = {};
  /** Called after each line. It may throw, like the call of another service for which the line stands. */
  onLine: () => void = () => {};
  readonly #scene: Surroundings;
  readonly #environment: library.ClientEnvironment;
  #onExit = (): void => {};

  constructor(scene: Surroundings, machine: SimNode, pid: number) {
    const runtime = machine.runtime();
    this.pid = pid;
    this.startedMs = scene.nowMs;
    this.machine = machine;
    this.timers = runtime.timers;
    this.exited = new Promise((resolve) => {
      this.#onExit = resolve;
    });
    this.#scene = scene;
    this.#environment = scene.faults.inject(simEnvironment(runtime), this);
  }

  get isAlive(): boolean {
    return this.exitedMs === Number.POSITIVE_INFINITY;
  }

  kill(): void {
    if (!this.isAlive) return;
    this.exitedMs = this.#scene.nowMs;
    this.machine.crash();
    this.#onExit();
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => reject(signal?.reason);
      signal?.addEventListener('abort', abort);
      this.timers.after(ms, () => {
        signal?.removeEventListener('abort', abort);
        resolve();
      });
    });
  }

  client(): library.Client {
    return new library.Client(this.#options(this.#scene.endpoints));
  }

  #options(endpoints: readonly string[]): library.ConnectionOptions {
    return { ...this.#scene.clientOptions, endpoints, environment: this.#environment };
  }

  /** Runs a program. `given` has further variables for it, and may have `argv` and the `files` that it reads. */
  run(id: string, given: Variables, then: Continuation): Promise<void> {
    const log = (...line: unknown[]): void => {
      this.lines.push(line);
      this.onLine();
    };
    const process = Object.assign(this.events, {
      pid: this.pid,
      argv: ['node', id, ...(given['argv'] ?? [])],
      env: { HOST: this.machine.name },
      stdout: { write: log },
      connected: true,
      exit: () => this.kill(),
    });
    const modules = this.#modules(process.argv, given['files']);
    const outer = {
      ...modules[LIBRARY],
      process,
      console: { log, error: () => {} },
      show: log,
      fetch: (url: string, init?: RequestInit) => this.#scene.http.fetch(this, url, init),
      Math: Object.assign(Object.create(Math), { random: this.#environment.random }),
      endpoints: this.#scene.endpoints,
      ...given,
    };
    return evaluate(id, modules, outer, then);
  }

  #modules(argv: readonly string[], files: Variables = {}): Variables {
    const connect = (): library.Client => this.client();
    const inRegions = ({ regions, ...others }: library.RegionalOptions): library.RegionalOptions => {
      const simulated = Object.entries(regions).map(([name, { prefixes }]) => [
        name,
        { prefixes, ...this.#options(this.#scene.regions.get(name) ?? this.#scene.endpoints) },
      ]);
      return { ...others, regions: Object.fromEntries(simulated) };
    };
    return {
      [LIBRARY]: {
        ...library,
        Client: new Proxy(library.Client, { construct: connect, get: (_, name) => name === 'fromEnv' && connect }),
        RegionalClient: new Proxy(library.RegionalClient, {
          construct: (Original, [options]) => new Original(inRegions(options)),
        }),
      },
      'src/timer.ts': { pause: (ms: number) => this.sleep(ms) },
      'node:timers/promises': {
        setTimeout: (ms: number, value: unknown, options?: { signal?: AbortSignal }) =>
          this.sleep(ms, options?.signal).then(() => value),
      },
      'node:http': { createServer: this.#scene.http.createServer.bind(this.#scene.http, this) },
      'node:fs': { readFileSync: (file: string) => files[file] },
      'node:util': { parseArgs: (config: ParseArgsConfig) => parseArgs({ ...config, args: argv.slice(2) }) },
    };
  }
}
