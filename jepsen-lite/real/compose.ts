// An already running cluster as a test target. With Docker Compose, its nodes can also be killed and paused, and are
// named after their services.

import { output } from './network/command.js';
import type { Availability } from './network/types.js';
import type { Processes, Target } from './target.js';

export type Run = (program: string, args: readonly string[]) => Promise<string>;

export interface ComposeOptions {
  /** The Compose file. Default: the one that Docker Compose finds itself. */
  readonly file?: string;
  /** Replaces command execution in tests. */
  readonly run?: Run;
}

/** Runs Docker Compose commands for one cluster. */
export class Compose implements Processes {
  readonly #file: readonly string[];
  readonly #run: Run;
  readonly #down = new Set<string>();
  readonly #paused = new Set<string>();

  constructor(options: ComposeOptions = {}) {
    this.#file = options.file === undefined ? [] : ['--file', options.file];
    this.#run = options.run ?? output;
  }

  command(...args: readonly string[]): string[] {
    return ['compose', ...this.#file, ...args];
  }

  /** Checks that the Docker engine responds, Compose is installed, and all `services` are running. */
  async available(services: readonly string[]): Promise<Availability> {
    const no = (why: string, error: unknown): Availability => ({
      ok: false,
      why: `${why}: ${(error as Error).message.split('\n')[0]}`,
    });
    try {
      await this.#run('docker', ['info', '--format', '{{.ServerVersion}}']);
    } catch (error) {
      return no('the Docker engine does not respond', error);
    }
    let running: string[];
    try {
      running = (await this.#run('docker', this.command('ps', '--services', '--status', 'running'))).split('\n');
    } catch (error) {
      return no('docker compose cannot be used', error);
    }
    const missing = services.filter((s) => !running.includes(s));
    if (missing.length === 0) return { ok: true };
    return {
      ok: false,
      why: `these services are not running: ${missing.join(', ')}; docker compose up --build --wait`,
    };
  }

  isRunning(name: string): boolean {
    return !this.#down.has(name);
  }

  isPaused(name: string): boolean {
    return this.#paused.has(name);
  }

  async start(name: string): Promise<void> {
    if (!this.#down.has(name)) return;
    await this.#run('docker', this.command('start', name));
    this.#down.delete(name);
  }

  async kill(name: string): Promise<void> {
    // Docker refuses to kill a paused container.
    await this.resume(name);
    this.#down.add(name);
    await this.#run('docker', this.command('kill', '--signal', 'SIGKILL', name));
  }

  async pause(name: string): Promise<void> {
    this.#paused.add(name);
    await this.#run('docker', this.command('pause', name));
  }

  async resume(name: string): Promise<void> {
    if (!this.#paused.delete(name)) return;
    await this.#run('docker', this.command('unpause', name));
  }
}

interface RunningOptions {
  /** `host:port` of each node. */
  readonly endpoints: readonly string[];
  /**
   * The Docker Compose services behind the endpoints, in the same order. Without them, process faults are unavailable.
   */
  readonly services?: readonly string[];
  readonly compose?: ComposeOptions;
  /** The cluster's number of partitions. Default 1. */
  readonly partitions?: number;
}

/** Rejects if services are given but Docker Compose cannot reach them. */
export async function runningTarget(options: RunningOptions): Promise<Target> {
  const { endpoints, services } = options;
  if (endpoints.length === 0) throw new RangeError('at least one endpoint is needed');
  if (services !== undefined && services.length !== endpoints.length) {
    throw new RangeError(`${endpoints.length} endpoints need as many services: ${services.length} are named`);
  }
  const compose = services === undefined ? undefined : new Compose(options.compose);
  if (compose !== undefined && services !== undefined) {
    const available = await compose.available(services);
    if (!available.ok) throw new Error(available.why);
  }
  const names = services ?? endpoints;
  const limits = ['no network or disk faults: the cluster was not started by jepsen-lite'];
  if (compose === undefined) limits.unshift('no process faults: no Docker Compose services were given');
  return {
    description: compose === undefined ? `a running cluster of ${names.length}` : `${names.length} Compose services`,
    names,
    partitions: options.partitions ?? 1,
    limits,
    ...(compose !== undefined && { processes: compose }),
    address: (name) => endpoints[names.indexOf(name)] as string,
    isRunning: (name) => compose?.isRunning(name) ?? true,
    isPaused: (name) => compose?.isPaused(name) ?? false,
    access: () => ({ endpoints }),
    // Docker restarts containers itself (restart: unless-stopped), without notifying us.
    onEnded: () => {},
    start: async () => {},
    close: async () => {
      for (const name of names) {
        await compose?.resume(name);
        await compose?.start(name);
      }
    },
  };
}
