// Tunes V8 for a server; its defaults suit web pages.

import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { processorShare } from '../../src/runtime/cpu-quota.js';
import { hasFewCores, isPoolSizeSet, lowerHelperPriority } from './v8-helpers.js';

/** Returns the V8 flag that sets the optimisation threshold to `part` times its default. */
export const compilation = (part = 1): string => `--invocation-count-for-turbofan=${Math.round(3_000 * part)}`;

/**
 * Optimises only the hottest functions, for tests and simulations. Their code mostly runs for a few seconds, so by
 * default the compiler uses a third to a half of the CPU time.
 */
export const SHORT_RUN_OPTION: string = compilation(12);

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

/** `share` is the process's CPU quota as a fraction of one core. */
const isCpuScarce = (share: number, cores: number): boolean => share < 1 || hasFewCores(cores);

/** The thresholds of a member's life, in order. */
export const stagesFor = (share: number, cores: number): readonly Stage[] =>
  isCpuScarce(share, cores) ? COLD : [[0, 1]];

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

/**
 * During a burst, most objects of the requests outlive a young collection. V8 would conclude that their literals always do, and from then
 * on allocate those in the old generation, where they keep all that they refer to from dying young.
 */
const NO_PRETENURING = '--no-allocation-site-pretenuring';

/** Returns the V8 flags for garbage collection. */
export const flagsFor = (share: number, cores: number): readonly string[] => [
  HEAP_GROWTH,
  NO_PRETENURING,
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
  const [share, cores] = [processorShare(), availableParallelism()];
  setUnlessGiven(flagsFor(share, cores));
  followStages(stagesFor(share, cores), (part) => setUnlessGiven([compilation(part)]));
  if (!isPoolSizeSet(process.execArgv, process.env['NODE_OPTIONS'])) lowerHelperPriority(cores);
}
