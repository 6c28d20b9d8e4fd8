// Tunes V8 for a server; its defaults suit web pages.

import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { processorShare } from '../../src/runtime/cpu-quota.js';
import { hasFewCores, isPoolSizeSet, lowerHelperPriority } from './v8-helpers.js';

/**
 * Fraction of V8's default threshold for optimising a function. With the default, a new server needs thousands of
 * writes to warm up, each up to four times as expensive. With a lower fraction, functions are optimised before their
 * argument types are known. V8 12 counts a function's calls instead of its executed bytecode.
 */
const THRESHOLD_FRACTION = 1 / 4;

/**
 * Node.js 24 also has Maglev, which compiles warm code at a fraction of TurboFan's cost, so it keeps the default threshold.
 * A higher one makes a new member cheaper, but code that runs once for each batch of requests then stays slow for long.
 */
const hasMaglev = (v8: string): boolean => Number.parseInt(v8, 10) >= 13;

/** Returns the V8 flag that sets the optimisation threshold to `part` times its default. */
export const compilation = (v8: string, part = 1): string =>
  Number.parseInt(v8, 10) < 12
    ? `--interrupt-budget=${Math.round(67_584 * part)}`
    : `--invocation-count-for-turbofan=${Math.round(3_000 * part)}`;

/**
 * Optimises only the hottest functions, for tests and simulations. Their code mostly runs for a few seconds, so by
 * default the compiler uses a third to a half of the CPU time.
 */
export const SHORT_RUN_OPTION: string = compilation(process.versions.v8, 12);

/**
 * CPU time after which hot code is optimised and a CPU-limited process returns to the default threshold. Otherwise
 * colder code would be compiled for many more minutes, using a tenth of the event loop's CPU quota.
 */
const WARM_AFTER_US = 8_000_000;
const WARM_POLL_MS = 5_000;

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

/** Returns the V8 flags. `share` is the process's CPU quota as a fraction of one core. */
export const flagsFor = (v8: string, share: number, cores: number): readonly string[] => [
  compilation(v8, hasMaglev(v8) ? 1 : THRESHOLD_FRACTION),
  HEAP_GROWTH,
  ...(share < 1 || hasFewCores(cores) ? NO_PARALLEL_PAUSES : []),
  ...(share < 1 ? NO_CONCURRENT_SWEEPING : []),
];

const nameOf = (flag: string): string => flag.replace(/^--(no[-_]?)?|=.*/g, '').replaceAll('_', '-');

/** Leaves out the flags for which Node's command line has a value. */
export const unlessGiven = (flags: readonly string[], execArgv: readonly string[]): string[] =>
  flags.filter((flag) => !execArgv.map(nameOf).includes(nameOf(flag)));

export function setUnlessGiven(flags: readonly string[]): void {
  for (const flag of unlessGiven(flags, process.execArgv)) setFlagsFromString(flag);
}

/** Applies the settings to this process. None of them needs an option on Node's command line. */
export function setV8Flags(): void {
  const [share, cores] = [processorShare(), availableParallelism()];
  setUnlessGiven(flagsFor(process.versions.v8, share, cores));
  if (!isPoolSizeSet(process.execArgv, process.env['NODE_OPTIONS'])) lowerHelperPriority(cores);
  if (share === 1 || hasMaglev(process.versions.v8)) return;
  const timer = setInterval(() => {
    if (process.cpuUsage().user < WARM_AFTER_US) return;
    clearInterval(timer);
    setUnlessGiven([compilation(process.versions.v8)]);
  }, WARM_POLL_MS).unref();
}
