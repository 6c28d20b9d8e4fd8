// The processes, ports and data of one run, which end together.

import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { freePorts, releasePorts } from '../../../src/net/free-ports.js';
import { removeFolder, temporaryFolder, track } from '../../../test/support/harness/cleanup.js';
import { Cluster, type ClusterOptions } from '../../../test/support/harness/cluster.js';
import { until } from '../../../test/support/harness/wait.js';
import { withinSeconds } from '../../measure/time-limit.js';

const HOST = '127.0.0.1';
const LOG_CHARS_MAX = 3_000;
const START_MS_MAX = 120_000;
const START_POLL_MS = 100;

export class Processes implements AsyncDisposable {
  /** The working directory of the processes, and the place for their data. */
  readonly folder = temporaryFolder('cells');
  readonly #children: ChildProcess[] = [];
  readonly #ends: Promise<unknown>[] = [];
  readonly #ports: number[] = [];
  #cluster: Cluster | undefined;
  #log = '';
  #ended: string | undefined;

  get pids(): number[] {
    return [...(this.#cluster?.pids ?? []), ...this.#children.flatMap(({ pid }) => pid ?? [])];
  }

  /** The end of what the processes have printed. */
  get log(): string {
    return `${this.#log}\n${this.#cluster?.logs(LOG_CHARS_MAX) ?? ''}`;
  }

  /** Reserves a loopback port, and returns it as `host:port`. */
  async freeEndpoint(): Promise<string> {
    const ports = await freePorts(1);
    this.#ports.push(...ports);
    return `${HOST}:${ports[0]}`;
  }

  start(program: string, args: readonly string[], environment: Readonly<Record<string, string>> = {}): void {
    const env = { ...process.env, ...environment };
    const child = spawn(program, args, { cwd: this.folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
    track(child);
    const log = (text: unknown): void => {
      this.#log = `${this.#log}${text}`.slice(-LOG_CHARS_MAX);
    };
    for (const output of [child.stdout, child.stderr]) output.on('data', log);
    child.on('error', log).once('close', (code, signal) => {
      this.#ended ??= `${[program, ...args].join(' ')} ended with ${signal ?? code}`;
    });
    this.#children.push(child);
    this.#ends.push(new Promise((resolve) => child.once('close', resolve)));
  }

  async startCluster(options: ClusterOptions): Promise<Cluster> {
    this.#cluster = await Cluster.start(options);
    return this.#cluster;
  }

  /** Starts a module of this folder. */
  startModule(name: string, args: readonly string[], environment?: Readonly<Record<string, string>>): void {
    this.start(process.execPath, [fileURLToPath(new URL(`${name}.js`, import.meta.url)), ...args], environment);
  }

  /** Repeats `probe` until it succeeds. It stops trying if a process ends. */
  async untilSuccess(what: string, probe: () => Promise<unknown>): Promise<void> {
    let failure = '';
    const succeeds = async (): Promise<boolean> => {
      if (this.#ended !== undefined) throw new Error(this.#ended);
      try {
        await withinSeconds(START_MS_MAX / 1_000, probe());
        return true;
      } catch (error) {
        failure = `The last attempt: ${(error as Error).message}`;
        return false;
      }
    };
    await until(what, succeeds, START_MS_MAX, START_POLL_MS).catch((error: Error) => {
      throw new Error(`${error.message}\n${failure}`);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) child.kill('SIGKILL');
    await Promise.all(this.#ends);
    await this.#cluster?.close();
    releasePorts(this.#ports.splice(0));
    removeFolder(this.folder);
  }
}
