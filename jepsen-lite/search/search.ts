// Runs consecutive seeds of several worlds for a given time, and gives each world the same share of CPU time.

import { SeedProcess } from '../sim/seed-process.js';
import type { Coverage } from './branches/coverage.js';
import type { MeasuredResult, SearchRequest, SearchResponse } from './worker.js';
import type { World } from './worlds.js';

export interface SearchOptions {
  readonly worlds: readonly World[];
  readonly first: number;
  /** The most seeds of each world. */
  readonly seeds: number;
  /** No seed starts after this much wall-clock time. Those that are running finish. */
  readonly durationMs: number;
  readonly jobs: number;
  /** The CPU time after which a seed counts as stuck. */
  readonly seedCpuMsMax?: number;
  readonly coverage?: Coverage | undefined;
  readonly onAnomalies: (world: World, seed: number, anomalies: readonly string[]) => void;
}

export interface WorldTotals {
  readonly world: World;
  started: number;
  /** Seeds that have ended, and those of them that had anomalies. */
  seeds: number;
  failed: number;
  operations: number;
  cpuMs: number;
}

type Worker = SeedProcess<SearchRequest, SearchResponse>;

export const STOP_SIGNALS: readonly string[] = ['SIGINT', 'SIGTERM'];
/** A seed that crashes between two measurements is charged this much, so that its world cannot starve the others. */
const CRASH_CPU_MS_MIN = 1_000;

/** Counts each running seed at the world's mean cost. */
const expectedCpuMs = ({ cpuMs, started, seeds }: WorldTotals): number =>
  seeds === 0 ? started : (cpuMs / seeds) * started;

export class Search {
  readonly totals: readonly WorldTotals[];
  readonly #options: SearchOptions;
  /** The process of each job. */
  readonly #workers = new Map<number, Worker>();
  #isStopped = false;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.totals = options.worlds.map((world) => ({ world, started: 0, seeds: 0, failed: 0, operations: 0, cpuMs: 0 }));
  }

  /** Rejects if a world cannot be loaded. Leaves no process running. */
  async run(): Promise<void> {
    const endMs = performance.now() + this.#options.durationMs;
    try {
      await Promise.all(Array.from({ length: this.#options.jobs }, (_, job) => this.#serve(job, endMs)));
    } finally {
      await this.stop();
    }
  }

  /** Ends the search at once. The seeds that are running are not counted. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#workers.values()].map((worker) => worker.kill()));
  }

  async #serve(job: number, endMs: number): Promise<void> {
    const { first, seeds, coverage, onAnomalies } = this.#options;
    while (!this.#isStopped && performance.now() < endMs) {
      const [totals] = this.totals
        .filter(({ started }) => started < seeds)
        .sort((a, b) => expectedCpuMs(a) - expectedCpuMs(b));
      if (totals === undefined) break;
      const seed = first + totals.started++;
      const result = await this.#runSeed(job, totals.world, seed);
      if (result === undefined) return this.stop();
      totals.seeds++;
      totals.operations += result.operations;
      totals.cpuMs += result.cpuMs;
      coverage?.add(result.reached);
      if (result.anomalies.length === 0) continue;
      totals.failed++;
      onAnomalies(totals.world, seed, result.anomalies);
      // A failed seed may leave its limits or its work behind, and the next one would then not replay.
      await this.#workers.get(job)?.kill();
      this.#workers.delete(job);
    }
    await this.#workers.get(job)?.dismiss();
  }

  /** Resolves to undefined if the search was interrupted. */
  async #runSeed(job: number, world: World, seed: number): Promise<MeasuredResult | undefined> {
    const instrumented = this.#workers.has(job) ? undefined : this.#options.coverage?.instrumented;
    const worker: Worker = this.#workers.get(job) ?? new SeedProcess(new URL('./worker.js', import.meta.url));
    this.#workers.set(job, worker);
    const outcome = await worker.run({ world, seed, instrumented }, this.#options.seedCpuMsMax);
    if ('response' in outcome) {
      if ('loadError' in outcome.response)
        throw new Error(`cannot load the world ${world.name}: ${outcome.response.loadError}`);
      return outcome.response;
    }
    // A signal to the process group may end a worker before this process handles it.
    if ('exit' in outcome && (this.#isStopped || STOP_SIGNALS.includes(outcome.exit))) return undefined;
    const anomaly = 'stuck' in outcome ? `stuck: ${outcome.stuck}` : `crash: the process exited (${outcome.exit})`;
    return { operations: 0, anomalies: [anomaly], cpuMs: Math.max(outcome.cpuMs, CRASH_CPU_MS_MIN), reached: [] };
  }
}
