// Settings for the Node.js processes of `npm test`, whose code mostly runs for a few seconds.

import { compilation } from '../../../cli/kvd/v8-flags.js';

/** Optimises only the hottest functions. By default, the compiler uses almost half of such a process's CPU time. */
export const SHORT_RUN_OPTION: string = compilation(process.versions.v8, 12);

/** For child processes. Empty in the slow suites and the benchmarks, whose members run as in production. */
export const INHERITED_OPTIONS: readonly string[] = process.execArgv.filter((one) => one === SHORT_RUN_OPTION);
