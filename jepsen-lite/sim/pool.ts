// Runs many seeds in a pool of worker processes.

import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { PlanOptions } from './plan.js';
import { whyStuck, workedMs } from './stuck.js';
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
}
export type SeedResponse = { readonly summary: SeedSummary } | { readonly error: string };

/** Enlarges the young generation, because simulation produces much short-lived garbage. */
const YOUNG = '--max-semi-space-size=64';
/** Interval between checks for a stuck seed. */
const CHECK_EVERY_MS = 5_000;

const WORKER = fileURLToPath(new URL('./worker.js', import.meta.url));

/** Runs every seed once. Rejects if a worker fails, and leaves no process running. */
export async function runSeeds(options: SeedsOptions): Promise<void> {
  let next = options.first;
  const end = options.first + options.seeds;
  let stopped = false;
  const take = (): number | undefined => (stopped || next >= end ? undefined : next++);
  const jobs = Math.max(1, Math.min(options.jobs, options.seeds));
  const workers = new Set<ChildProcess>();
  const onSeed = (summary: SeedSummary): void => {
    if (!summary.valid && options.stopAtFirst) stopped = true;
    options.onSeed(summary);
  };
  try {
    await Promise.all(Array.from({ length: jobs }, () => serve(workers, take, options, onSeed)));
    await Promise.all([...workers].map(dismiss));
  } finally {
    for (const worker of workers) worker.kill('SIGKILL');
  }
}

/** Lets a worker exit normally, so that coverage tools and profilers can write their output. */
function dismiss(worker: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    worker.once('exit', () => resolve());
    worker.disconnect();
  });
}

/** Runs seeds one after another in one worker process, which is replaced only if it gets stuck. */
async function serve(
  workers: Set<ChildProcess>,
  take: () => number | undefined,
  { plan, world }: SeedsOptions,
  onSeed: (summary: SeedSummary) => void,
): Promise<void> {
  let worker: ChildProcess | undefined;
  for (let seed = take(); seed !== undefined; seed = take()) {
    if (worker === undefined) {
      worker = fork(WORKER, [], { execArgv: [...process.execArgv, YOUNG] });
      workers.add(worker);
    }
    const response = await runInWorker(worker, { seed, world, plan });
    if ('stuck' in response) {
      worker.kill('SIGKILL');
      workers.delete(worker);
      worker = undefined;
      onSeed(stuck(seed, response));
    } else if ('error' in response) throw new Error(`seed ${seed}: ${response.error}`);
    else onSeed(response.summary);
  }
}

/** Why a seed counts as stuck, and how long it has run. */
interface Stuck {
  readonly stuck: string;
  readonly elapsedMs: number;
}

/** Runs one seed in `worker`. Rejects if the worker exits. */
function runInWorker(worker: ChildProcess, request: SeedRequest): Promise<SeedResponse | Stuck> {
  return new Promise((resolve, reject) => {
    const settle = (how: () => void): void => {
      clearInterval(timer);
      worker.removeAllListeners();
      how();
    };
    const beginMs = performance.now();
    const pid = worker.pid as number;
    const workedBefore = workedMs(pid) ?? 0;
    const checkStuck = (): void => {
      const elapsedMs = performance.now() - beginMs;
      const worked = workedMs(pid);
      const why = whyStuck(worked === undefined ? undefined : worked - workedBefore, elapsedMs);
      if (why !== undefined) settle(() => resolve({ stuck: why, elapsedMs }));
    };
    const timer = setInterval(checkStuck, CHECK_EVERY_MS);
    worker.on('message', (response: SeedResponse) => settle(() => resolve(response)));
    worker.on('error', (error) => settle(() => reject(error)));
    worker.on('exit', (code, signal) =>
      settle(() => reject(new Error(`seed ${request.seed}: the worker exited (${signal ?? code})`))),
    );
    worker.send(request);
  });
}

function stuck(seed: number, { stuck: message, elapsedMs: realMs }: Stuck): SeedSummary {
  const anomaly = { seed, workload: '', checker: 'cluster', name: 'stuck', message };
  return { seed, valid: false, anomalies: [anomaly], simulatedMs: 0, realMs, operations: {}, faults: {} };
}
