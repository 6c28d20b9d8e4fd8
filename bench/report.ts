// `npm run bench -- report`: compares Hexkeep with etcd, and writes the results and the tables.

import { Option } from 'commander';
import { benchmark } from './benchmarks.js';
import { HARD_CASES } from './hard-cases/hard-cases.js';
import { note } from './note.js';
import { DEFAULT_KEYS } from './operations/operation.js';
import { keyCount, positive, serverIn, someOf, whole } from './options.js';
import {
  allServers,
  DEFAULT_PARTS,
  measureParts,
  PARTS,
  type Part,
  type ReportOptions,
  rowResults,
} from './report/parts.js';
import { checkRuns, outOption, publishComparison, saved } from './report/publish.js';
import type { Comparison } from './report/results.js';
import { details } from './report/sections.js';
import { FAILURE_PREFIX } from './report/tables.js';
import { rowsNamed } from './rows/all-rows.js';
import type { Row } from './rows/row.js';

const command = benchmark('report')
  .addOption(outOption(['rows', 'cases']))
  .option('--render', 'with --out: measure nothing, and use the results that are in the folder', false)
  .addOption(
    new Option('--parts <names>', `separated by commas; --out keeps the others (default: ${DEFAULT_PARTS})`)
      .argParser(someOf(Object.keys(PARTS) as Part[]))
      .conflicts(['rows']),
  )
  .option(
    '--against <folder>',
    'also measure the build in this folder; its figures are printed, but not saved',
    serverIn,
  )
  .option('--against-name <text>', 'the version or commit of that build, for the tables')
  .option('--etcd-build <text>', 'how etcd was built, if that differs from its release; shown beside its version')
  .option('--runs <n>', 'runs of each measurement, of which the tables have the median and the range', whole, 3)
  .option(
    '--keys <n>',
    'number of keys; the part "disk" has half as many, and "production" a tenth',
    keyCount,
    DEFAULT_KEYS,
  )
  .option('--seconds <n>', 'length of a measurement', positive, 6)
  .option('--warm-up <seconds>', 'length of the load before a measurement', positive, 8)
  .option('--attempts <n>', 'how often to try a measurement that other processes disturb', whole, 2)
  .option('--timeout <seconds>', 'time after which a row or an operation counts as failed', positive, 90)
  .option('--rows <names>', 'only these rows, separated by commas', rowsNamed)
  .addOption(
    new Option('--cases <names>', `only these hard cases, separated by commas: ${HARD_CASES.join(', ')}`)
      .argParser(someOf(HARD_CASES))
      .implies({ parts: ['hard-cases'] })
      .conflicts(['rows']),
  )
  .addHelpText(
    'after',
    `
Parts:
${Object.entries(PARTS)
  .map(([name, { summary }]) => `  ${name.padEnd(12)}${summary}`)
  .join('\n')}

HEXKEEP_GO_LOAD selects a build of bench/go; by default it is built from Debian's packages.
HEXKEEP_ETCD selects the etcd binary; the default is the one on the PATH. With --out, each part is saved when it ends.
The page shows the default parts; --render prints all that are saved.
The exit code is 1 if a measurement fails.

Example:
  HEXKEEP_ETCD=/opt/etcd/etcd npm run bench -- report --out docs --parts small,disk`,
  );
const options = command.parse().opts<
  ReportOptions & {
    out?: string;
    render: boolean;
    parts?: readonly Part[];
    rows?: readonly Row[];
  }
>();

if (!options.render) checkRuns(options.out, options.runs);

function publish(results: Comparison): void {
  if (options.out === undefined) return;
  publishComparison(options.out, results);
  note(`saved ${Object.keys(results).join(', ')} in ${options.out}`);
}

async function results(): Promise<Comparison> {
  const { rows, parts = DEFAULT_PARTS } = options;
  if (options.render) {
    const earlier = saved<Comparison>(options.out, 'comparison');
    publish(earlier);
    return earlier;
  }
  if (rows === undefined) return measureParts(parts, options, publish);
  const groups = rows.map((row) => [row]);
  return { variants: await rowResults(groups, options, allServers(options)) };
}

const text = details(await results());
process.stdout.write(`${text}\n`);
process.exitCode = text.includes(FAILURE_PREFIX) ? 1 : 0;
