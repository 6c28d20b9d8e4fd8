// Tunes V8 for a server; its defaults suit web pages.

import { setFlagsFromString } from 'node:v8';
import { processorShare } from '../../src/runtime/cpu-quota.js';

/**
 * Fraction of V8's default threshold for optimising a function. With the default, a new server needs thousands of
 * writes to warm up, each up to four times as expensive. With a lower fraction, functions are optimised before their
 * argument types are known. V8 12 counts a function's calls instead of its executed bytecode.
 */
const THRESHOLD_FRACTION = 1 / 4;

/**
 * Width of the random variation of that threshold between members. Members run the same code equally often, so
 * otherwise all would optimise a function at the same moment and delay the same write.
 */
const THRESHOLD_JITTER = 1 / 3;

/** Returns the V8 flag that sets the optimisation threshold to `part` times its default. */
export const compilation = (v8: string, part = 1): string =>
  Number.parseInt(v8, 10) < 12
    ? `--interrupt-budget=${Math.round(67_584 * part)}`
    : `--invocation-count-for-turbofan=${Math.round(3_000 * part)}`;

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
 * Disables helper threads for garbage collection. They shorten pauses when cores are idle, but under a CPU limit they
 * use more of the quota than collecting on the main thread does. Concurrent marking stays on, because V8 cannot change
 * it after startup.
 */
const NO_HELPERS = [
  '--no-parallel-scavenge',
  '--no-parallel-compaction',
  '--no-parallel-pointer-update',
  '--no-concurrent-sweeping',
  '--no-concurrent-array-buffer-sweeping',
];

/**
 * Returns the V8 flags. `share` is the process's CPU quota as a fraction of one core; `chance` is a random number from
 * 0 to 1.
 */
export const flagsFor = (v8: string, share: number, chance = 0.5): readonly string[] => [
  compilation(v8, THRESHOLD_FRACTION * (1 + THRESHOLD_JITTER * (chance - 0.5))),
  HEAP_GROWTH,
  ...(share < 1 ? NO_HELPERS : []),
];

/** Applies the flags to this process. */
export function setV8Flags(): void {
  const share = processorShare();
  for (const flag of flagsFor(process.versions.v8, share, Math.random())) setFlagsFromString(flag);
  if (share === 1) return;
  const timer = setInterval(() => {
    if (process.cpuUsage().user < WARM_AFTER_US) return;
    clearInterval(timer);
    setFlagsFromString(compilation(process.versions.v8));
  }, WARM_POLL_MS).unref();
}
