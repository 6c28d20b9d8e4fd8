// `npm run bench -- cost-growth`: counts the work for each kind of request while one dimension grows, and fails if it
// grows faster than the request and its response.

import { benchmark } from './benchmarks.js';
import { serverOf } from './cost/builds.js';
import { DIMENSIONS } from './cost/growth/dimensions.js';
import { findingOf, type Series } from './cost/growth/findings.js';
import { measureDimension } from './cost/growth/measure.js';
import { formatGrowth } from './cost/growth/report.js';
import { REQUESTS } from './cost/growth/requests.js';
import { note } from './note.js';
import { someOf } from './options.js';

const [ALL_DIMENSIONS, ALL_REQUESTS] = [Object.keys(DIMENSIONS), Object.keys(REQUESTS)];

const command = benchmark('cost-growth')
  .argument('[build]', 'a commit, or the folder of a built checkout (default: the working tree)')
  .option(
    '--dimensions <names>',
    `only these, separated by commas: ${ALL_DIMENSIONS.join(', ')}`,
    someOf(ALL_DIMENSIONS),
  )
  .option('--requests <names>', `only these, separated by commas: ${ALL_REQUESTS.join(', ')}`, someOf(ALL_REQUESTS))
  .addHelpText('after', '\nThe exit code is 1 if a rise has no known cause, and 2 if a build or a measurement fails.')
  .parse();

const chosen = command.opts<{ dimensions?: readonly string[]; requests?: readonly string[] }>();
const only = <T>(all: Readonly<Record<string, T>>, names: readonly string[] | undefined): [string, T][] =>
  Object.entries(all).filter(([name]) => names?.includes(name) ?? true);

try {
  const kvd = await serverOf(command.args[0]);
  const series: Series[] = [];
  for (const [name, dimension] of only(DIMENSIONS, chosen.dimensions)) {
    note(`${name}: ${dimension.sizes.join(', ')}`);
    series.push(...(await measureDimension(kvd, name, dimension, new Map(only(REQUESTS, chosen.requests)))));
  }
  const findings = series.flatMap((one) => findingOf(one) ?? []);
  process.stdout.write(formatGrowth(series, findings));
  process.exitCode = findings.some(({ knownCause }) => knownCause === undefined) ? 1 : 0;
} catch (error) {
  note(`error: ${(error as Error).message}`);
  process.exit(2);
}
