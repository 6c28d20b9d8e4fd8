// Settings for the Node.js processes of the *.test.ts files, whose code mostly runs for a few seconds.

import { SHORT_RUN_OPTION } from '../../../cli/kvd/v8-flags.js';

/** For child processes. Empty in the slow suites and the benchmarks, whose members run as in production. */
export const INHERITED_OPTIONS: readonly string[] = process.execArgv.filter((one) => one === SHORT_RUN_OPTION);
