import { defineConfig } from 'vitest/config';
import { SHORT_RUN_OPTION } from './cli/kvd/v8-flags.js';
import { hideShellSettings } from './test/support/harness/shell-settings.js';
import { InOrder, workersByStage } from './test/support/harness/stages.js';
import { LONG_WAIT } from './test/support/harness/wait.js';

/** Above the limit of a wait, whose failure says more than that of its test. */
const HANG_MS = 1.5 * LONG_WAIT.timeout;

hideShellSettings(process.env);

export default defineConfig({
  test: {
    include: [
      'src/**/*.test.ts',
      'proto/**/*.test.ts',
      'cli/**/*.test.ts',
      'examples/**/*.test.ts',
      'bench/**/*.test.ts',
      'jepsen-lite/**/*.test.ts',
      'test/**/*.test.ts',
    ],
    testTimeout: HANG_MS,
    // Hooks start clusters and remove their data directories.
    hookTimeout: HANG_MS,
    // One more than two cores, because tests with real members mostly wait.
    maxWorkers: 3,
    // Simulations produce much short-lived garbage.
    execArgv: [SHORT_RUN_OPTION, '--max-semi-space-size=64'],
    // To load the sources anew for each file would be a quarter of the work.
    isolate: false,
    pool: workersByStage,
    setupFiles: ['test/support/harness/each-file.ts'],
    sequence: { sequencer: InOrder },
  },
});
