// The configuration of the suite files. scripts/suite.mjs runs them one at a time, and test/suites.yml lists them.

import { defineConfig } from 'vitest/config';
import { isolatedWorkers } from './test/programs/isolated-worker.js';
import { hideShellSettingsExceptForDownloads } from './test/support/harness/shell-settings.js';

hideShellSettingsExceptForDownloads(process.env);

/** Every step of a suite has its own deadline; this one only ends a hang. */
const HANG_MS = 900_000;
const PROGRAMS = 'test/programs/*.suite.ts';

const common = {
  setupFiles: ['test/support/harness/no-aws.ts', 'test/support/harness/suite-part.ts'],
  maxWorkers: 1,
  // Concurrent scenarios mostly wait.
  maxConcurrency: 6,
  testTimeout: HANG_MS,
  hookTimeout: HANG_MS,
};

export default defineConfig({
  test: {
    projects: [
      { test: { ...common, name: 'suites', include: ['test/*/*.suite.ts'], exclude: [PROGRAMS] } },
      {
        test: {
          ...common,
          name: 'programs',
          include: [PROGRAMS],
          globalSetup: 'test/programs/install.ts',
          pool: isolatedWorkers,
        },
      },
    ],
  },
});
