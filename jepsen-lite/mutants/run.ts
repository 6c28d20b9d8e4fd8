// Checks that the simulation finds every planted bug.

import { build, inTemporaryFolder } from './build.js';
import { MUTANTS } from './list/index.js';
import { type Kept, keptSchedules, keptTrial } from './saved-schedules.js';
import { type Anomaly, modulesOf, Simulator, type Trial, trialOf } from './simulator.js';
import { problemsOf } from './type-check.js';
import { type Mutant, MutantError } from './types.js';

export const KEPT = 0;

interface Outcome {
  /** A mutant is broken if its patches do not apply, type-check or load. It then says nothing about the simulation. */
  readonly status: 'found' | 'missed' | 'broken';
  /** The seed that found the bug, or KEPT if its saved schedule did. For a missed bug, the number of seeds tried. */
  readonly seed: number;
  /** The anomaly that was found, or the reason why none was. */
  readonly anomaly: string;
  /** The checker that found the anomaly. Empty if none was found. */
  readonly checker: string;
}

export interface MutantResult extends Outcome {
  readonly mutant: Mutant;
  /** Wall-clock time, including the build. */
  readonly seconds: number;
}

interface MutantsOptions {
  /**
   * Maximum number of whole-cluster seeds per mutant. A mutant that is searched in a cheaper single-component
   * simulation (`hint.world`) gets twenty times as many. With zero, only saved schedules and `lastSeeds` run.
   */
  readonly seedsMax: number;
  /** The seed that found each bug last time, by the bug's name. */
  readonly lastSeeds?: ReadonlyMap<string, number>;
  /** Number of mutants that run concurrently. */
  readonly parallel: number;
  /** Called when a seed also fails on the unmodified source, which suggests a real bug. */
  readonly onUnplanted?: (mutant: Mutant, seed: number, anomaly: Anomaly) => void;
  /** Called after each mutant has finished. */
  readonly onProgress?: (result: MutantResult, done: number, total: number) => void;
}

/** The search for one bug starts no seed after this time. */
const TIMEOUT_MS = 15 * 60_000;
/**
 * Multiplies `seedsMax` for simulations of a single component. A seed of the Raft core alone takes a hundredth of the
 * time of a whole cluster's.
 */
const CORE_SEEDS = 20;

/** Returns the named mutants in list order. Throws MutantError for an unknown name. */
export function mutantsNamed(names: readonly string[]): Mutant[] {
  const unknown = names.find((name) => !MUTANTS.some((m) => m.name === name));
  if (unknown === undefined) return MUTANTS.filter(({ name }) => names.includes(name));
  throw new MutantError(`there is no mutant "${unknown}": choose from ${MUTANTS.map((m) => m.name).join(', ')}`);
}

/** Resolves to the results in the order of `mutants`. Rejects with MutantError if the unmodified source does not build. */
export async function runMutants(mutants: readonly Mutant[], options: MutantsOptions): Promise<MutantResult[]> {
  const problems = await problemsOf(mutants);
  const results: MutantResult[] = [];
  let [next, done] = [0, 0];
  const work = async (control: Simulator): Promise<void> => {
    while (next < mutants.length) {
      const [at, beginMs] = [next++, performance.now()];
      const mutant = mutants[at] as Mutant;
      const problem = problems.get(mutant.name);
      const outcome = problem === undefined ? await runOne(mutant, control, options) : broken(problem);
      results[at] = { mutant, ...outcome, seconds: (performance.now() - beginMs) / 1_000 };
      options.onProgress?.(results[at], ++done, mutants.length);
    }
  };
  await inTemporaryFolder(async (folder) => {
    await build({ patches: [] }, mutants.flatMap(modulesFor), folder);
    const controls = Array.from({ length: options.parallel }, () => new Simulator(folder));
    try {
      await Promise.all(controls.map(work));
    } finally {
      next = mutants.length;
      await Promise.all(controls.map((control) => control.close()));
    }
  });
  return results;
}

const broken = (anomaly: string): Outcome => ({ status: 'broken', seed: 0, anomaly, checker: '' });
const keptFor = ({ name }: Mutant): Kept | undefined => keptSchedules().find(({ mutant }) => mutant === name);

function modulesFor(mutant: Mutant): string[] {
  const kept = keptFor(mutant);
  return [...modulesOf(trialOf(1, mutant.hint)), ...(kept === undefined ? [] : modulesOf(keptTrial(kept)))];
}

/** `control` runs the unmodified source. */
function runOne(mutant: Mutant, control: Simulator, options: MutantsOptions): Promise<Outcome> {
  return inTemporaryFolder(async (folder) => {
    const simulator = new Simulator(folder);
    const exposes = async (trial: Trial): Promise<Anomaly | undefined> => {
      const anomaly = mostInformative(await simulator.anomaliesOf(trial));
      if (anomaly === undefined) return undefined;
      // A run that also fails without the planted bug does not count.
      const [unplanted] = await control.anomaliesOf(trial);
      if (unplanted === undefined) return anomaly;
      options.onUnplanted?.(mutant, trial.seed, unplanted);
      return undefined;
    };
    try {
      await build(mutant, modulesFor(mutant), folder);
      return await find(mutant, exposes, options);
    } catch (error) {
      if (error instanceof MutantError) return broken(error.message);
      throw error;
    } finally {
      await simulator.close();
    }
  });
}

/** Tries the bug's saved schedule, then the seed that found it last time, and then the seeds 1, 2, 3 and so on. */
export async function find(
  mutant: Mutant,
  exposes: (trial: Trial) => Promise<Anomaly | undefined>,
  { seedsMax, lastSeeds }: Pick<MutantsOptions, 'seedsMax' | 'lastSeeds'>,
): Promise<Outcome> {
  const kept = keptFor(mutant);
  if (kept !== undefined && (await exposes(keptTrial(kept))) !== undefined) {
    return { status: 'found', seed: KEPT, anomaly: kept.was, checker: 'its saved schedule' };
  }
  const lastSeed = lastSeeds?.get(mutant.name);
  const length = seedsMax * (mutant.hint?.world === undefined ? 1 : CORE_SEEDS);
  const seeds = new Set([...(lastSeed === undefined ? [] : [lastSeed]), ...Array.from({ length }, (_, i) => i + 1)]);
  const endMs = performance.now() + TIMEOUT_MS;
  let tried = 0;
  for (const seed of seeds) {
    if (performance.now() > endMs) break;
    const found = await exposes(trialOf(seed, mutant.hint));
    if (found !== undefined) {
      return { status: 'found', seed, anomaly: `${found.name}: ${found.message}`, checker: found.checker };
    }
    tried++;
  }
  const why = tried < seeds.size ? `timed out after ${tried} seeds` : `not found in ${tried} seeds`;
  return { status: 'missed', seed: tried, anomaly: why, checker: '' };
}

/**
 * Picks the most informative anomaly: a checker's finding is preferred to a failure of a node or of the cluster. An
 * inconclusive check is none.
 */
function mostInformative(anomalies: readonly Anomaly[]): Anomaly | undefined {
  const known = anomalies.filter(({ name }) => name !== 'unknown');
  return known.find(({ checker }) => checker !== 'cluster') ?? known[0];
}
