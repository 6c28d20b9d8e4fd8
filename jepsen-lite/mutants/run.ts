// Is every planted bug found?

import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectFolder } from '../real/project.js';
import type { SmallWorld } from '../sim/pool.js';
import type { FoundAnomaly } from '../sim/summary.js';
import { buildMutant, inTemporaryFolder } from './build.js';
import { MUTANTS } from './list/index.js';
import { type Hint, type Mutant, MutantError } from './types.js';

export const KEPT = 0;

export interface MutantResult {
  readonly mutant: Mutant;
  readonly found: boolean;
  /** Seeds that were tried, the one that shows it included. They begin with 1. KEPT: a kept schedule shows it. */
  readonly seed: number;
  /** What the seed showed; when nothing was found, why not. */
  readonly anomaly: string;
  /** Who saw it; empty when nobody did. */
  readonly checker: string;
  /** Of real time, with the build. */
  readonly seconds: number;
}

interface MutantsOptions {
  /** Default: all. */
  readonly names?: readonly string[];
  /** Seeds of whole clusters that are tried for one mutant, at most; of the core alone twenty times as many. */
  readonly seedsMax: number;
  /** Mutants at a time. */
  readonly parallel: number;
  /** One search may take this long; default 15 minutes. */
  readonly timeoutMs?: number;
  /** Told of each mutant when it has been dealt with. */
  readonly onProgress?: (result: MutantResult, done: number, total: number) => void | Promise<void>;
}

const TIMEOUT_MS = 15 * 60_000;
/** A seed of the core alone takes a hundredth of the time that a cluster takes. */
const CORE_SEEDS = 20;
/** A copy without any mistake: what a seed shows there is no planted bug. */
const CONTROL = { name: 'none', patches: [] };

/** The mutants of these names, in the order of the list. Throws MutantError for a name that there is not. */
export function mutantsNamed(names: readonly string[]): Mutant[] {
  const unknown = names.find((name) => !MUTANTS.some((m) => m.name === name));
  if (unknown === undefined) return MUTANTS.filter(({ name }) => names.includes(name));
  throw new MutantError(`there is no mutant "${unknown}": choose from ${MUTANTS.map((m) => m.name).join(', ')}`);
}

/** Results in the order of the list. Rejects with MutantError when one can not be built or run. */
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
    const outcome = (await shown(mutant, main)) ?? (await find(mutant, main, control, options));
    return { mutant, ...outcome, seconds: (performance.now() - begin) / 1_000 };
  }).catch((error: unknown) => {
    const isUnnamed = error instanceof MutantError && !error.message.startsWith('mutant ');
    throw isUnnamed ? new MutantError(`mutant ${mutant.name}: ${error.message}`) : error;
  });
}

type Outcome = Pick<MutantResult, 'found' | 'seed' | 'anomaly' | 'checker'>;

/** Goes on behind seeds that fail without the mistake as well, or about which a checker can not tell. */
async function find(mutant: Mutant, main: string, control: string, options: MutantsOptions): Promise<Outcome> {
  const { timeoutMs = TIMEOUT_MS } = options;
  const seedsMax = options.seedsMax * (mutant.hint?.world === undefined ? 1 : CORE_SEEDS);
  const missed = (anomaly: string): Outcome => ({ found: false, seed: seedsMax, anomaly, checker: '' });
  const search = (copy: string, first: number, seeds: number): Promise<readonly FoundAnomaly[] | undefined> =>
    anomaliesOf([copy, ...argumentsOf({ first, seeds, hint: mutant.hint })], timeoutMs);
  for (let first = 1; first <= seedsMax; ) {
    const anomalies = await search(main, first, seedsMax - first + 1);
    if (anomalies === undefined) return missed(`no end within ${Math.round(timeoutMs / 1_000)} s`);
    const seed = anomalies[0]?.seed;
    if (seed === undefined) break;
    const told = telling(anomalies);
    if (told !== undefined && (await search(control, seed, 1))?.length === 0) {
      return { found: true, seed, anomaly: `${told.name}: ${told.message}`, checker: told.checker };
    }
    first = seed + 1;
  }
  return missed(`nothing in ${seedsMax} seeds`);
}

/** What a checker saw tells more than that a node or the cluster failed. */
function telling(anomalies: readonly FoundAnomaly[]): FoundAnomaly | undefined {
  const known = anomalies.filter(({ name }) => name !== 'unknown');
  return known.find(({ checker }) => checker !== 'cluster') ?? known[0];
}

/** Of a copy's simulation, until a seed fails. Undefined: no end within the time. Rejects when it can not run. */
async function anomaliesOf(words: readonly string[], timeoutMs: number): Promise<readonly FoundAnomaly[] | undefined> {
  const { code, stdout, stderr } = await run(words, timeoutMs);
  if (code === undefined) return undefined;
  if (code !== 0 && code !== 1) {
    throw new MutantError(`the simulation could not run (exit code ${code}): ${lastLine(stderr) || lastLine(stdout)}`);
  }
  try {
    return (JSON.parse(lastLine(stdout)) as { readonly anomalies: readonly FoundAnomaly[] }).anomalies;
  } catch {
    throw new MutantError(`the simulation did not end with a line of JSON, but with: ${lastLine(stdout)}`);
  }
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
  const { world, workloads, faults, partitions = 1, grows = false } = hint;
  const words = ['sim', '--first', String(first), '--seeds', String(seeds), '--stop', '--json', '--jobs', '1'];
  if (world !== undefined) return [...words, '--world', world];
  if (workloads !== undefined) words.push('--workloads', workloads.join(','));
  if (faults !== undefined) words.push('--faults', faults.join(','));
  // Most mistakes are of one group, and one group is simulated fastest.
  words.push('--partitions', String(partitions));
  if (grows) words.push('--grows');
  return words;
}

interface Ended {
  /** Undefined: it was ended because its time was over. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

function run(words: readonly string[], timeoutMs?: number): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'pipe'] });
    const texts = { stdout: '', stderr: '' };
    let late = false;
    const end = (): void => void child.kill('SIGKILL');
    const timer = setTimeout(
      () => {
        late = true;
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
      resolve({ code: late ? undefined : (code ?? -1), ...texts });
    });
  });
}

const lastLine = (text: string): string => text.trimEnd().split('\n').at(-1) ?? '';

// ---- schedules that failed once, as files in seeds/ ----

export interface Kept {
  readonly path: string;
  /** What went wrong. */
  readonly was: string;
  /** The planted bug that brings the mistake back, and that this schedule shows. */
  readonly mutant: string;
  /** Of a cluster. */
  readonly plan?: unknown;
  /** Instead of a plan: a part of the system alone, whose schedules are made as they run. */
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

/** Rare mistakes would need thousands of seeds again. */
async function shown(mutant: Mutant, main: string): Promise<Outcome | undefined> {
  const kept = keptSchedules().find((schedule) => schedule.mutant === mutant.name);
  if (kept === undefined || !(await failsIn(main, kept))) return undefined;
  return { found: true, seed: KEPT, anomaly: kept.was, checker: 'its kept schedule' };
}

/**
 * Whether the schedule fails in a copy with its planted bug. A plan whose moments no longer meet it after a change of the
 * program would pass for ever, and guard nothing. Rejects with MutantError when it can not be tried.
 */
export function stillShows(kept: Kept): Promise<boolean> {
  const [mutant] = mutantsNamed([kept.mutant]) as [Mutant];
  return inTemporaryFolder((folder) => failsIn(buildMutant(mutant, folder), kept));
}
