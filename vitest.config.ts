import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { SHORT_RUN_OPTIONS } from './test/support/harness/short-runs.js';

/** Take longest, the longest first: begun last, one of them would run alone in the end. */
const LONG = [
  'jepsen-lite/cli/cli.test.ts',
  'jepsen-lite/sim/run.test.ts',
  'test/kvctl/differential.test.ts',
  'test/client/client.test.ts',
  'jepsen-lite/real/real.test.ts',
  'test/demo/demo.test.ts',
  'test/browser/dashboard.test.ts',
  'test/compat/etcdctl.test.ts',
  'test/compat/membership.test.ts',
  'test/compat/raw.test.ts',
  'jepsen-lite/real/cluster.test.ts',
  'test/compat/auth.test.ts',
];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const place = ({ moduleId }: TestSpecification): number => {
      const found = LONG.findIndex((name) => moduleId.endsWith(name));
      return found < 0 ? LONG.length : found;
    };
    return [...files].sort((a, b) => place(a) - place(b));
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
    sequence: { sequencer: LongestFirst },
  },
});
