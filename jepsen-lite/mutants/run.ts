// Checks that the simulation finds every planted bug.

import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { projectFolder } from '../real/project.js';
import { Search, type SearchOptions } from '../search/search.js';
import type { SmallWorld } from '../sim/pool.js';
import type { FoundAnomaly } from '../sim/summary.js';
import { buildMutant, inTemporaryFolder } from './build.js';
import { MUTANTS } from './list/index.js';
import { type Hint, type Mutant, MutantError } from './types.js';

export const KEPT = 0;

export interface MutantResult {
  readonly mutant: Mutant;
  readonly found: boolean;
  /** Number of seeds tried, counting from 1 and including the failing seed. KEPT if a saved schedule found the bug. */
  readonly seed: number;
  /** The anomaly that was found, or the reason why none was. */
  readonly anomaly: string;
  /** The checker that found the anomaly. Empty if none was found. */
  readonly checker: string;
  /** Wall-clock time, including the build. */
  readonly seconds: number;
}

interface MutantsOptions {
  /** The mutants to run. Default: all. */
  readonly names?: readonly string[];
  /**
   * Maximum number of whole-cluster seeds per mutant. A mutant that is searched in a cheaper single-component
   * simulation (`hint.world`) gets twenty times as many.
   */
  readonly seedsMax: number;
  /** Number of mutants that run concurrently. */
  readonly parallel: number;
  /** Time limit for one search. Default: 15 minutes. */
  readonly timeoutMs?: number;
  /** Called after each mutant has finished. */
  readonly onProgress?: (result: MutantResult, done: number, total: number) => void | Promise<void>;
}

const TIMEOUT_MS = 15 * 60_000;
/**
 * Multiplies `seedsMax` for simulations of a single component. A seed of the Raft core alone takes a hundredth of the
 * time of a whole cluster's.
 */
const CORE_SEEDS = 20;
/** An unmodified copy. A seed that also fails there does not count as finding a planted bug. */
const CONTROL = { name: 'none', patches: [] };

/** Returns the named mutants in list order. Throws MutantError for an unknown name. */
export function mutantsNamed(names: readonly string[]): Mutant[] {
  const unknown = names.find((name) => !MUTANTS.some((m) => m.name === name));
  if (unknown === undefined) return MUTANTS.filter(({ name }) => names.includes(name));
  throw new MutantError(`there is no mutant "${unknown}": choose from ${MUTANTS.map((m) => m.name).join(', ')}`);
}

/** Resolves to the results in list order. Rejects with MutantError if a mutant cannot be built or run. */
export function runMutants(options: MutantsOptions): Promise<MutantResult[]> {
  const mutants = options.names === undefined ? MUTANTS : mutantsNamed(options.names);
  const results: MutantResult[] = [];
  return inTemporaryFolder(async (root) => {
    const control = buildMutant(CONTROL, join(root, 'control'));
    let next = 0;
    let done = 0;
    const work = async (): Promise<void> => {
      while (next < mutants.length) {
        const at = next++;
        const result = await runOne(mutants[at] as Mutant, control, options);
        results[at] = result;
        await options.onProgress?.(result, ++done, mutants.length);
      }
    };
    const workers = Array.from({ length: Math.max(1, options.parallel) }, () =>
      work().catch((error: unknown) => {
        next = mutants.length;
        throw error;
      }),
    );
    await Promise.all(workers);
    return results;
  });
}

function runOne(mutant: Mutant, control: string, options: MutantsOptions): Promise<MutantResult> {
  const begin = performance.now();
  return inTemporaryFolder(async (folder) => {
    const main = buildMutant(mutant, folder);
    const outcome = (await trySavedSchedule(mutant, main)) ?? (await find(mutant, main, control, options));
    return { mutant, ...outcome, seconds: (performance.now() - begin) / 1_000 };
  }).catch((error: unknown) => {
    const isUnnamed = error instanceof MutantError && !error.message.startsWith('mutant ');
    throw isUnnamed ? new MutantError(`mutant ${mutant.name}: ${error.message}`) : error;
  });
}

type Outcome = Pick<MutantResult, 'found' | 'seed' | 'anomaly' | 'checker'>;

/**
 * Searches for a seed that exposes the mutant. Skips seeds that also fail in the unmodified build (`control`), or whose
 * check is inconclusive.
 */
async function find(mutant: Mutant, main: string, control: string, options: MutantsOptions): Promise<Outcome> {
  const { timeoutMs = TIMEOUT_MS } = options;
  const seedsMax = options.seedsMax * (mutant.hint?.world === undefined ? 1 : CORE_SEEDS);
  const missed = (anomaly: string): Outcome => ({ found: false, seed: seedsMax, anomaly, checker: '' });
  const search = (copy: string, first: number, seeds: number): Promise<readonly FoundAnomaly[] | undefined> =>
    mutant.hint?.search === undefined
      ? anomaliesOf([copy, ...argumentsOf({ first, seeds, hint: mutant.hint })], timeoutMs)
      : anomaliesInWorld(copy, mutant.hint.search, { first, seeds, durationMs: timeoutMs });
  for (let first = 1; first <= seedsMax; ) {
    const anomalies = await search(main, first, seedsMax - first + 1);
    if (anomalies === undefined) return missed(`timed out after ${Math.round(timeoutMs / 1_000)} s`);
    const seed = anomalies[0]?.seed;
    if (seed === undefined) break;
    const best = mostInformative(anomalies);
    if (best !== undefined && (await search(control, seed, 1))?.length === 0) {
      return { found: true, seed, anomaly: `${best.name}: ${best.message}`, checker: best.checker };
    }
    first = seed + 1;
  }
  return missed(`not found in ${seedsMax} seeds`);
}

/** Picks the most informative anomaly: a checker's finding is preferred to a failure of a node or of the cluster. */
function mostInformative(anomalies: readonly FoundAnomaly[]): FoundAnomaly | undefined {
  const known = anomalies.filter(({ name }) => name !== 'unknown');
  return known.find(({ checker }) => checker !== 'cluster') ?? known[0];
}

/**
 * Runs a copy's simulation until a seed fails. Resolves to undefined on timeout, and rejects if the simulation cannot
 * run.
 */
async function anomaliesOf(args: readonly string[], timeoutMs: number): Promise<readonly FoundAnomaly[] | undefined> {
  const { code, stdout, stderr } = await run(args, timeoutMs);
  if (code === undefined) return undefined;
  if (code !== 0 && code !== 1) {
    throw new MutantError(`the simulation could not run (exit code ${code}): ${lastLine(stderr) || lastLine(stdout)}`);
  }
  try {
    return (JSON.parse(lastLine(stdout)) as { readonly anomalies: readonly FoundAnomaly[] }).anomalies;
  } catch {
    throw new MutantError(`the simulation did not print JSON as its last line: ${lastLine(stdout)}`);
  }
}

/** Like `anomaliesOf`, for a search world of the copy whose program is `main`. */
async function anomaliesInWorld(
  main: string,
  name: string,
  extent: Pick<SearchOptions, 'first' | 'seeds' | 'durationMs'>,
): Promise<readonly FoundAnomaly[] | undefined> {
  let found: FoundAnomaly[] = [];
  const search = new Search({
    ...extent,
    worlds: [{ name, url: new URL(`search/${name}/run.js`, pathToFileURL(main)).href }],
    jobs: 1,
    onAnomalies: (_, seed, anomalies) => {
      found = anomalies.map((message) => ({
        seed,
        workload: name,
        name,
        message,
        checker: `the search world \`${name}\``,
      }));
      void search.stop();
    },
  });
  await search.run();
  return found.length > 0 || search.totals[0]?.seeds === extent.seeds ? found : undefined;
}

export function argumentsOf({
  first,
  seeds,
  hint = {},
}: {
  first: number;
  seeds: number;
  hint?: Hint | undefined;
}): string[] {
  const { world, workloads, faults, allFaults = false, partitions = 1, grows = false } = hint;
  const args = ['sim', '--first', String(first), '--seeds', String(seeds), '--stop', '--json', '--jobs', '1'];
  if (world !== undefined) return [...args, '--world', world];
  // Features would change the runs for which the hints were chosen.
  args.push('--features', 'none');
  if (workloads !== undefined) args.push('--workloads', workloads.join(','));
  if (faults !== undefined) args.push('--faults', faults.join(','));
  if (allFaults) args.push('--all-faults');
  // The default is one partition, which is enough for most bugs and fastest to simulate.
  args.push('--partitions', String(partitions));
  if (grows) args.push('--grows');
  return args;
}

interface ProcessResult {
  /** The exit code, or undefined if the process was killed on timeout. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

function run(args: readonly string[], timeoutMs?: number): Promise<ProcessResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    const texts = { stdout: '', stderr: '' };
    let timedOut = false;
    const end = (): void => void child.kill('SIGKILL');
    const timer = setTimeout(
      () => {
        timedOut = true;
        end();
      },
      Math.min(timeoutMs ?? Number.POSITIVE_INFINITY, 2 ** 31 - 1),
    );
    process.once('exit', end);
    for (const name of ['stdout', 'stderr'] as const) {
      child[name].setEncoding('utf8').on('data', (text: string) => {
        texts[name] += text;
      });
    }
    child.on('error', reject);
    child.on('close', (code) => {
      clearTimeout(timer);
      process.off('exit', end);
      resolve({ code: timedOut ? undefined : (code ?? -1), ...texts });
    });
  });
}

const lastLine = (text: string): string => text.trimEnd().split('\n').at(-1) ?? '';

// ---- Saved schedules: runs that once failed, stored in seeds/ ----

export interface Kept {
  readonly path: string;
  /** Description of the original failure. */
  readonly was: string;
  /** The mutant that reintroduces the bug. This schedule must fail with it. */
  readonly mutant: string;
  /** The plan of a whole-cluster run. */
  readonly plan?: unknown;
  /** Set instead of `plan` for a small world, which simulates one component and generates its schedule from `seed`. */
  readonly world?: SmallWorld;
  readonly seed?: number;
}

export function keptSchedules(): Kept[] {
  const folder = join(projectFolder(), 'jepsen-lite', 'seeds');
  return readdirSync(folder)
    .map((file) => join(folder, file))
    .map((path) => ({ ...(JSON.parse(readFileSync(path, 'utf8')) as Omit<Kept, 'path'>), path }));
}

export const keptArguments = ({ path, world, seed }: Kept): string[] =>
  world === undefined
    ? ['replay', '--plan', path, '--no-shrink', '--no-steps']
    : ['sim', '--world', world, '--first', String(seed), '--seeds', '1'];

async function failsIn(main: string, kept: Kept): Promise<boolean> {
  const { code } = await run([main, ...keptArguments(kept)]);
  if (code !== 0 && code !== 1) throw new MutantError(`${kept.path} could not be run (exit code ${code})`);
  return code === 1;
}

/**
 * Tries the mutant's saved schedule, because a rare bug would take thousands of seeds to find again. Resolves to
 * undefined if there is no schedule or it passes.
 */
async function trySavedSchedule(mutant: Mutant, main: string): Promise<Outcome | undefined> {
  const kept = keptSchedules().find((schedule) => schedule.mutant === mutant.name);
  if (kept === undefined || !(await failsIn(main, kept))) return undefined;
  return { found: true, seed: KEPT, anomaly: kept.was, checker: 'its saved schedule' };
}

/**
 * Whether the schedule still fails in a copy with its planted bug. After a code change, a plan's timing may miss the
 * bug, and the plan would then pass without guarding anything. Rejects with MutantError if it cannot be run.
 */
export function stillShows(kept: Kept): Promise<boolean> {
  const [mutant] = mutantsNamed([kept.mutant]) as [Mutant];
  return inTemporaryFolder((folder) => failsIn(buildMutant(mutant, folder), kept));
}
