// `npm run bench -- cost`: counts the work that members of two builds do for each request, and fails if it has risen.

import { benchmark } from './benchmarks.js';
import { serverOf } from './cost/builds.js';
import { compare, RISE_MAX } from './cost/compare.js';
import { measureCosts } from './cost/measure.js';
import { formatComparison } from './cost/report.js';
import { WORKLOADS } from './cost/workloads.js';
import { note } from './note.js';
import { someOf } from './options.js';

const NAMES = Object.keys(WORKLOADS);

const command = benchmark('cost')
  .argument('<base>', 'a commit, or the folder of a built checkout')
  .argument('[changed]', 'a commit, or the folder of a built checkout (default: the working tree)')
  .option('--workloads <names>', `only these, separated by commas: ${NAMES.join(', ')}`, someOf(NAMES))
  .addHelpText(
    'after',
    `
The exit code is 1 if a count has risen by more than ${100 * RISE_MAX}%, and 2 if a build or a measurement fails.

Examples:
  the working tree against a branch   npm run bench -- cost main
  the last commit's lists and gets    npm run bench -- cost HEAD~ HEAD --workloads list,get`,
  )
  .parse();

const [base, changed] = command.args;
const { workloads: names = NAMES } = command.opts<{ workloads?: readonly string[] }>();
const workloads = Object.fromEntries(Object.entries(WORKLOADS).filter(([name]) => names.includes(name)));

try {
  const [baseKvd, changedKvd] = [await serverOf(base), await serverOf(changed)];
  note(`measuring ${baseKvd} and ${changedKvd}`);
  // The counts do not depend on the machine's load, so both clusters can run at once.
  const costs = await Promise.all([measureCosts(baseKvd, workloads), measureCosts(changedKvd, workloads)]);
  const changes = compare(...costs);
  process.stdout.write(formatComparison(changes));
  process.exitCode = changes.some(({ isRegression }) => isRegression) ? 1 : 0;
} catch (error) {
  note(`error: ${(error as Error).message}`);
  // Exiting kills the other cluster.
  process.exit(2);
}
