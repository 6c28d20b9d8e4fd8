// Node options that a member needs on its command line, because it cannot set them at run time (cli/kvd/v8-flags.ts
// sets the rest).

import { availableParallelism } from 'node:os';

/** Node's default number of V8 helper threads, regardless of the number of cores. */
const HELPERS_MAX = 4;

/**
 * Limits V8's helper threads so that one core is left for the event loop. Otherwise they occupy all cores while marking
 * the heap, and every member on the machine waits for CPU at each step of a write.
 */
export const nodeOptionsFor = (cores: number = availableParallelism()): readonly string[] => [
  `--v8-pool-size=${Math.min(HELPERS_MAX, Math.max(1, cores - 1))}`,
];
