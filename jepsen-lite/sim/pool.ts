// Runs many seeds in a pool of worker processes.

import type { PlanOptions } from './plan.js';
import { SeedProcess } from './seed-process.js';
import type { SeedSummary } from './summary.js';

/**
 * What can be simulated: whole clusters (`cluster`), also with changing permissions (`users`); the Raft core (`core`),
 * also with leader leases (`leases`); one group that becomes quiescent and wakes (`quiet`); peer calls (`calls`); and,
 * over groups without consensus, routing changes (`rules`) and placement (`placement`).
 */
export const WORLDS = ['cluster', 'core', 'quiet', 'calls', 'rules', 'placement', 'users', 'leases'] as const;
export type WorldKind = (typeof WORLDS)[number];
export type SmallWorld = Exclude<WorldKind, 'cluster'>;

interface SeedsOptions {
  readonly first: number;
  readonly seeds: number;
  readonly jobs: number;
  readonly plan: PlanOptions;
  readonly world: WorldKind;
  /** Start no more seeds once one has failed. */
  readonly stopAtFirst: boolean;
  readonly onSeed: (summary: SeedSummary) => void;
}

/** A request to a worker; `SeedResponse` is its response. */
export interface SeedRequest {
  readonly seed: number;
  readonly world: WorldKind;
  readonly plan: PlanOptions;
  /** A plan that was read from a file. It runs instead of the plan that the seed determines. */
  readonly savedPlan?: unknown;
}
export type SeedResponse = { readonly summary: SeedSummary } | { readonly error: string };

type Worker = SeedProcess<SeedRequest, SeedResponse>;

/** Runs every seed once. Rejects if a worker fails, and leaves no process running. */
export async function runSeeds(options: SeedsOptions): Promise<void> {
  let next = options.first;
  const end = options.first + options.seeds;
  let stopped = false;
  const take = (): number | undefined => (stopped || next >= end ? undefined : next++);
  const jobs = Math.max(1, Math.min(options.jobs, options.seeds));
  const workers = new Set<Worker>();
  const onSeed = (summary: SeedSummary): void => {
    if (!summary.valid && options.stopAtFirst) stopped = true;
    options.onSeed(summary);
  };
  try {
    await Promise.all(Array.from({ length: jobs }, () => serve(workers, take, options, onSeed)));
    await Promise.all([...workers].map((worker) => worker.dismiss()));
  } finally {
    for (const worker of workers) void worker.kill();
  }
}

/** Runs seeds one after another in one worker process, which is replaced only if it gets stuck. */
async function serve(
  workers: Set<Worker>,
  take: () => number | undefined,
  { plan, world }: SeedsOptions,
  onSeed: (summary: SeedSummary) => void,
): Promise<void> {
  let worker: Worker | undefined;
  for (let seed = take(); seed !== undefined; seed = take()) {
    if (worker === undefined) {
      worker = new SeedProcess(new URL('./worker.js', import.meta.url));
      workers.add(worker);
    }
    const outcome = await worker.run({ seed, world, plan });
    if ('exit' in outcome) throw new Error(`seed ${seed}: the worker exited (${outcome.exit})`);
    if ('stuck' in outcome) {
      workers.delete(worker);
      worker = undefined;
      onSeed(stuck(seed, outcome.stuck, outcome.elapsedMs));
    } else if ('error' in outcome.response) throw new Error(`seed ${seed}: ${outcome.response.error}`);
    else onSeed(outcome.response.summary);
  }
}

function stuck(seed: number, message: string, realMs: number): SeedSummary {
  const anomaly = { seed, workload: '', checker: 'cluster', name: 'stuck', message };
  return { seed, valid: false, anomalies: [anomaly], simulatedMs: 0, realMs, operations: {}, faults: {} };
}
