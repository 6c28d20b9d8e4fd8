// One run: a simulated cluster, programs that a supervisor restarts, and the faults of a seed.

import { expect, vi } from 'vitest';
import type { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type Client, type ConnectionOptions, RpcError } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { Faults } from './faults.js';
import { History } from './history.js';
import { compile, type Variables } from './program.js';
import { SimHttp } from './sim-http.js';
import { SimProcess } from './sim-process.js';

/** The time after the last fault within which a program must work again. A lease may get a new TTL from a new leader. */
export const RECOVERY_MS = 25_000;
const RUN_MS_MAX = 900_000;
const RESTART_MS_MAX = 4_000;

export interface Scenario {
  /** The ID of a block, or the path of a file. */
  readonly program: string;
  /** Starts the program, waits for `scene.recovery()`, and checks what the program has claimed against the store. */
  run(scene: Scene): Promise<void>;
}

export interface Supervision {
  /** The number of machines that run the program. Default: 2. */
  readonly machines?: number;
  /** Returns the variables that the program does not declare. */
  given?(process: SimProcess): Variables | Promise<Variables>;
  /** Continues the program after its last line, and its process exits afterwards. Default: the process stays. */
  next?(process: SimProcess): unknown;
  /** The message of the program's own error, with which it may end. */
  readonly throws?: string;
}

/** If a `using` declaration fails to end after another error, the program gets both in one. */
function isFailedRequest(error: unknown): boolean {
  const { name, error: latest, suppressed } = error as Error & { error?: unknown; suppressed?: unknown };
  return error instanceof RpcError || (name === 'SuppressedError' && [latest, suppressed].every(isFailedRequest));
}

/** A send or a timer whose method reads a key times out while its worker cannot reach the store, and is then retried. */
const isAboutOutage = (code: string | undefined, detail: string): boolean =>
  code === 'HEXKEEP_RETRYING' ||
  (code === 'HEXKEEP_METHOD_FAILED' && /^RpcError: the method "\w+" did not return within/.test(detail));

export class Scene {
  readonly cluster: SimCluster;
  readonly random: SimRandom;
  readonly faults: Faults;
  readonly http = new SimHttp(() => this.faults.losesResponse());
  readonly endpoints: readonly string[];
  /** The endpoints of the regions that have another cluster. */
  readonly regions = new Map<string, readonly string[]>();
  /** The defaults in half of the runs. Without `retryWrites`, as on etcd, a program sees every unknown outcome. */
  readonly clientOptions: Partial<ConnectionOptions>;
  /** A client of the test itself. Only the members' faults affect it. */
  readonly client: Client;
  readonly history: History;
  /** All processes so far, in the order of their starts. */
  readonly processes: SimProcess[] = [];
  faultsEndedMs = Number.POSITIVE_INFINITY;
  readonly #program: string;
  readonly #problems: string[] = [];
  #restarts = true;

  constructor(program: string, seed: number) {
    this.cluster = new SimCluster(seed, 3, { partitions: seed % 4 === 0 ? 2 : 1, heartbeatMs: 300, electionMs: 1_500 });
    this.random = this.cluster.world.randomOf('scene');
    this.faults = new Faults(this.cluster);
    this.endpoints = this.cluster.names.map((name) => `${name}:2379`);
    this.clientOptions =
      this.random.below(2) === 0 ? {} : { pipelining: false, retryWrites: this.random.below(3) === 0 };
    this.client = this.cluster.client('test', { retryWrites: true, callTimeoutMs: 10_000 });
    this.history = History.follow(this.client, () => this.nowMs);
    this.#program = program;
  }

  get nowMs(): number {
    return this.cluster.world.nowMs;
  }

  get hasFaults(): boolean {
    return this.nowMs < this.faultsEndedMs;
  }

  get alive(): SimProcess[] {
    return this.processes.filter(({ isAlive }) => isAlive);
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.cluster.world, ms);
  }

  pick<T>(list: readonly T[]): T | undefined {
    return list[this.random.below(list.length)];
  }

  /** Fails the run from code that it does not await. */
  report(problem: string): void {
    this.#problems.push(`${Math.round(this.nowMs)} ms: ${problem}`);
  }

  /** Runs the program, and starts it again whenever it exits, until the end of the recovery. */
  supervise(supervision: Supervision = {}): void {
    const restart = async (name: string): Promise<void> => {
      while (this.#restarts) {
        const process = new SimProcess(this, this.cluster.machine(name), 1_000 + this.processes.length);
        this.processes.push(process);
        void this.#live(process, supervision);
        await process.exited;
        await this.sleep(this.random.float() * RESTART_MS_MAX);
      }
    };
    for (let i = 1; i <= (supervision.machines ?? 2); i++) void restart(`app${i}`);
  }

  async #live(process: SimProcess, { given, next, throws }: Supervision): Promise<void> {
    try {
      await process.run(this.#program, (await given?.(process)) ?? {}, (variables) => {
        Object.assign(process, { hasFinished: true, variables });
        return next === undefined ? process.exited : next(process);
      });
    } catch (error) {
      process.error = error;
      if (!isFailedRequest(error) && (error as Error).message !== throws) this.report(`${(error as Error).stack}`);
    }
    process.kill();
  }

  /** Calls `action` at random intervals with this mean, until the faults end. The calls overlap, and their requests may fail. */
  drive(everyMs: number, action: (number: number) => Promise<unknown>): void {
    void (async () => {
      for (let number = 0; this.hasFaults; number++) {
        action(number).catch((error: Error) => error instanceof RpcError || this.report(`${error.stack}`));
        await this.sleep(2 * everyMs * this.random.float());
      }
    })();
  }

  /** Runs the faults, and gives the programs time to recover, unless they have. No process starts afterwards. */
  async recovery(ms = RECOVERY_MS, hasRecovered = (): boolean => false): Promise<void> {
    await this.faults.run();
    this.faultsEndedMs = this.nowMs;
    while (this.nowMs < this.faultsEndedMs + ms && !hasRecovered()) await this.sleep(500);
    this.#restarts = false;
  }

  /** Kills all processes, and waits until their leases have expired. */
  async killAll(): Promise<void> {
    for (const process of this.alive) process.kill();
    await this.sleep(12_000);
  }

  /** Rejects with what was wrong, and with the faults that led to it. */
  static async play(scenario: Scenario, seed: number): Promise<Scene> {
    await compile(scenario.program);
    const scene = new Scene(scenario.program, seed);
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation((warning, options) => {
      const { code, detail = '' } = (options ?? {}) as { code?: string; detail?: string };
      if (!isAboutOutage(code, detail)) scene.report(`warning: ${warning} ${detail}`);
    });
    try {
      await scene.cluster.startAll();
      let isOver = false;
      const run = scenario.run(scene).finally(() => {
        isOver = true;
      });
      await Promise.all([run, scene.cluster.world.until('the run ends', RUN_MS_MAX, () => isOver, 500)]);
      expect([...scene.#problems, ...scene.cluster.failures]).toEqual([]);
      return scene;
    } catch (error) {
      const story = [`seed ${seed}, ${JSON.stringify(scene.clientOptions)}`, ...scene.faults.log, ...scene.#problems];
      (error as Error).message += `\n${story.join('\n')}`;
      throw error;
    } finally {
      warnings.mockRestore();
    }
  }
}
