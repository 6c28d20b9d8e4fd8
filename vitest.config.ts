import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { SHORT_RUN_OPTIONS } from './test/support/harness/short-runs.js';

/**
 * The order of the files, by the longest of these prefixes that a path has. A worker becomes slower with the variety of
 * code that it has run, so files that compute come before those that wait. Long files come early in their group, or one
 * would run alone at the end.
 */
const ORDER = [
  // It collects garbage many times, which is quick in a new worker.
  'test/fuzz/',
  'jepsen-lite/cli/',
  'jepsen-lite/sim/',
  'jepsen-lite/search/',
  'test/sim/',
  'jepsen-lite/',
  '',
  'jepsen-lite/real/',
  'test/compat/',
  'test/client/',
  'test/kvctl/',
  'test/demo/',
  'test/',
  // Playwright uses AsyncLocalStorage, which on Node 20 slows every later promise of the process.
  'test/browser/dashboard',
  'test/browser/',
  'jepsen-lite/report/browser',
];

class InOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const longestFirst = ORDER.toSorted((a, b) => b.length - a.length);
    const place = ({ moduleId }: TestSpecification): number =>
      ORDER.indexOf(longestFirst.find((prefix) => moduleId.startsWith(`${this.ctx.config.root}/${prefix}`)) ?? '');
    return files.toSorted((a, b) => place(a) - place(b) || a.moduleId.localeCompare(b.moduleId));
  }
}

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
    testTimeout: 30_000,
    // Hooks start clusters and remove their data directories.
    hookTimeout: 30_000,
    // One more than two cores, because tests with real members mostly wait.
    maxWorkers: 3,
    // Simulations produce much short-lived garbage.
    execArgv: [...SHORT_RUN_OPTIONS, '--max-semi-space-size=64'],
    // To load the sources anew for each file would be a quarter of the work.
    isolate: false,
    setupFiles: ['test/support/harness/each-file.ts'],
    sequence: { sequencer: InOrder },
  },
});
