// What Node has to be told when a member starts: the member can not set it once it runs (cli/kvd/v8-flags.ts has the rest).

import { availableParallelism } from 'node:os';

/** Node's own figure, whatever the machine. */
const HELPERS_MAX = 4;

/**
 * V8's helper threads leave one core to the event loop. Else they take all cores while they mark the heap, and each step of a write,
 * at each member on the machine, waits for a turn among them.
 */
export const nodeOptionsFor = (cores: number = availableParallelism()): readonly string[] => [
  `--v8-pool-size=${Math.min(HELPERS_MAX, Math.max(1, cores - 1))}`,
];
