// Runs single seeds in a build of the simulation. Its processes are reused, because a first seed takes twice as long.

import { pathToFileURL } from 'node:url';
import type { SearchRequest, SearchResponse } from '../search/worker.js';
import type { SeedRequest, SeedResponse } from '../sim/pool.js';
import { type Outcome, SeedProcess } from '../sim/seed-process.js';
import type { FoundAnomaly } from '../sim/summary.js';
import { builtModule } from './build.js';
import { type Hint, MutantError } from './types.js';

/** One run: a request to the worker of `sim`, or a seed of a world of `search`. */
export type Trial = SeedRequest | { readonly seed: number; readonly search: string };

export type Anomaly = Pick<FoundAnomaly, 'checker' | 'name' | 'message'>;

const SIM_WORKER = 'sim/worker';
const SEARCH_WORKER = 'search/worker';
const worldModule = (name: string): string => `search/${name}/run`;

export function trialOf(seed: number, { search, world, ...plan }: Hint = {}): Trial {
  if (search !== undefined) return { seed, search };
  // Features would change the runs for which the hints were chosen. One partition is enough for most bugs, and fastest.
  return { seed, world: world ?? 'cluster', plan: { features: [], partitions: 1, ...plan } };
}

/** The modules that a build needs for a trial. */
export const modulesOf = (trial: Trial): string[] =>
  'search' in trial ? [SEARCH_WORKER, worldModule(trial.search)] : [SIM_WORKER];

export class Simulator {
  readonly #folder: string;
  /** By the module that they run. */
  readonly #processes = new Map<string, SeedProcess<object, unknown>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Rejects with MutantError if the build does not load or the trial cannot run. Runs one trial at a time. */
  async anomaliesOf(trial: Trial): Promise<readonly Anomaly[]> {
    const anomalies = await ('search' in trial ? this.#search(trial.search, trial.seed) : this.#simulate(trial));
    // A failed seed may leave its limits or its work behind, which would change the next one.
    if (anomalies.length > 0) await this.close();
    return anomalies;
  }

  /** Ends the processes. A later trial starts new ones. */
  async close(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((one) => one.kill()));
    this.#processes.clear();
  }

  async #simulate(request: SeedRequest): Promise<readonly Anomaly[]> {
    const outcome = await this.#run<SeedResponse>(SIM_WORKER, request);
    if ('stuck' in outcome) return [{ checker: 'cluster', name: 'stuck', message: outcome.stuck }];
    if ('exit' in outcome) return this.#fail(`it does not load, or ends the process (${outcome.exit})`);
    if ('error' in outcome.response) return this.#fail(`seed ${request.seed} could not run: ${outcome.response.error}`);
    return outcome.response.summary.anomalies;
  }

  async #search(name: string, seed: number): Promise<readonly Anomaly[]> {
    const url = pathToFileURL(builtModule(this.#folder, worldModule(name))).href;
    const request: SearchRequest = { world: { name, url }, seed, instrumented: undefined };
    const outcome = await this.#run<SearchResponse>(SEARCH_WORKER, request);
    const anomaly = (message: string): Anomaly => ({ checker: `the search world \`${name}\``, name, message });
    if ('stuck' in outcome) return [anomaly(`stuck: ${outcome.stuck}`)];
    if ('exit' in outcome) return this.#fail(`seed ${seed} ends the process (${outcome.exit})`);
    if ('loadError' in outcome.response) return this.#fail(`it does not load: ${outcome.response.loadError}`);
    return outcome.response.anomalies.map(anomaly);
  }

  #run<Response>(module: string, request: object): Promise<Outcome<Response>> {
    const child = this.#processes.get(module) ?? new SeedProcess(pathToFileURL(builtModule(this.#folder, module)));
    this.#processes.set(module, child);
    return child.run(request) as Promise<Outcome<Response>>;
  }

  async #fail(why: string): Promise<never> {
    await this.close();
    throw new MutantError(why);
  }
}
