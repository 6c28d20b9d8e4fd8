// Tunes V8 for a server; its defaults suit web pages.

import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { processorShare } from '../../src/runtime/cpu-quota.js';
import { hasFewCores, isPoolSizeSet, lowerHelperPriority } from './v8-helpers.js';

/** Node.js 24 also has Maglev, which compiles warm code at a fraction of TurboFan's cost. */
const hasMaglev = (v8: string): boolean => Number.parseInt(v8, 10) >= 13;

/**
 * Returns the V8 flag that sets the optimisation threshold to `part` times its default. V8 12 counts a function's calls
 * instead of its executed bytecode.
 */
export const compilation = (v8: string, part = 1): string =>
  Number.parseInt(v8, 10) < 12
    ? `--interrupt-budget=${Math.round(67_584 * part)}`
    : `--invocation-count-for-turbofan=${Math.round(3_000 * part)}`;

/**
 * Optimises only the hottest functions, for tests and simulations. Their code mostly runs for a few seconds, so by
 * default the compiler uses a third to a half of the CPU time.
 */
export const SHORT_RUN_OPTION: string = compilation(process.versions.v8, 12);

/** The optimisation threshold, as a multiple of V8's default, once the process has used this much CPU time. */
export type Stage = readonly [fromCpuSeconds: number, part: number];
const STAGE_POLL_MS = 250;

/**
 * Optimising a request path takes more CPU time than thousands of requests do. Without spare cores, a new member would
 * fall behind its clients for seconds, so it begins with only the hottest functions.
 */
const COLD: readonly Stage[] = [
  [0, 4],
  [2, 1],
];

/**
 * Without Maglev and with the default threshold, code that runs once for each batch of requests stays slow for long. With
 * less than a quarter of it, functions are optimised before their argument types are known.
 */
const EAGER_PART = 1 / 4;
const EAGER_AFTER_COLD: Stage = [3, EAGER_PART];

/**
 * Hot code is optimised by now. Colder code would be compiled for many more minutes, using a tenth of a CPU-limited
 * event loop's quota.
 */
const WARM: Stage = [8, 1];

/** `share` is the process's CPU quota as a fraction of one core. */
const isCpuScarce = (share: number, cores: number): boolean => share < 1 || hasFewCores(cores);

/** The thresholds of a member's life, in order. */
export function stagesFor(v8: string, share: number, cores: number): readonly Stage[] {
  if (!isCpuScarce(share, cores)) return [[0, hasMaglev(v8) ? 1 : EAGER_PART]];
  return hasMaglev(v8) ? COLD : [...COLD, EAGER_AFTER_COLD, ...(share < 1 ? [WARM] : [])];
}

/**
 * Heap growth that triggers a full garbage collection. Under a CPU limit V8 would allow only 10%. Each collection takes
 * up to 0.3 s of CPU time, which is seconds at an eighth of a core and long enough to cause elections.
 */
const HEAP_GROWTH = '--heap-growing-percent=150';

/**
 * Keeps helper threads out of garbage collection pauses. They shorten a pause when cores are idle. With few cores, the
 * pause lasts until the last helper has been scheduled.
 */
const NO_PARALLEL_PAUSES = ['--no-parallel-scavenge', '--no-parallel-compaction', '--no-parallel-pointer-update'];

/**
 * Under a CPU limit, helper threads use more of the quota than sweeping on the main thread does. Concurrent marking
 * stays on, because V8 cannot change it after startup.
 */
const NO_CONCURRENT_SWEEPING = ['--no-concurrent-sweeping', '--no-concurrent-array-buffer-sweeping'];

/** Returns the V8 flags for garbage collection. */
export const flagsFor = (share: number, cores: number): readonly string[] => [
  HEAP_GROWTH,
  ...(isCpuScarce(share, cores) ? NO_PARALLEL_PAUSES : []),
  ...(share < 1 ? NO_CONCURRENT_SWEEPING : []),
];

const nameOf = (flag: string): string => flag.replace(/^--(no[-_]?)?|=.*/g, '').replaceAll('_', '-');

/** Leaves out the flags for which Node's command line has a value. */
export const unlessGiven = (flags: readonly string[], execArgv: readonly string[]): string[] =>
  flags.filter((flag) => !execArgv.map(nameOf).includes(nameOf(flag)));

export function setUnlessGiven(flags: readonly string[]): void {
  for (const flag of unlessGiven(flags, process.execArgv)) setFlagsFromString(flag);
}

/** Calls `setThreshold` for each stage when the process reaches it. */
export function followStages([next, ...later]: readonly Stage[], setThreshold: (part: number) => void): void {
  if (next === undefined) return;
  const { user, system } = process.cpuUsage();
  if (user + system < next[0] * 1e6) {
    setTimeout(followStages, STAGE_POLL_MS, [next, ...later], setThreshold).unref();
    return;
  }
  setThreshold(next[1]);
  followStages(later, setThreshold);
}

/** Applies the settings to this process. None of them needs an option on Node's command line. */
export function setV8Flags(): void {
  const [{ v8 }, share, cores] = [process.versions, processorShare(), availableParallelism()];
  setUnlessGiven(flagsFor(share, cores));
  followStages(stagesFor(v8, share, cores), (part) => setUnlessGiven([compilation(v8, part)]));
  if (!isPoolSizeSet(process.execArgv, process.env['NODE_OPTIONS'])) lowerHelperPriority(cores);
}
