// `npm run bench:report`: compares Hexkeep with etcd in one run, and writes the results, the tables and the chart.

import { execFileSync } from 'node:child_process';
import { Command } from 'commander';
import { ETCD, HEXKEEP } from './clusters/servers.js';
import { operationNames, operationsNamed, scenarios } from './operations/all-operations.js';
import { hasFailure, measureOperations } from './operations/measure-operations.js';
import { keyCount, positive, whole } from './options.js';
import { chart } from './report/chart.js';
import { measureRows } from './report/measure-rows.js';
import { outOption, publish, publishChart, saved } from './report/publish.js';
import { type Comparison, describeRun } from './report/results.js';
import { comparisonSections } from './report/sections.js';
import { rowsNamed } from './rows/all-rows.js';
import type { Row } from './rows/row.js';

const VALUE_BYTES = 2_000;

const command = new Command('bench:report')
  .description('Compares three members of Hexkeep and of etcd, and checks the targets.')
  .addOption(outOption(['rows', 'operations']))
  .option('--render', 'with --out: measure nothing, and use the results that are in the folder', false)
  .option('--keys <n>', 'number of keys', keyCount, 100_000)
  .option('--seconds <n>', 'length of a measurement', positive, 6)
  .option('--warm-up <seconds>', 'length of the load before a measurement', positive, 8)
  .option('--attempts <n>', 'how often to try a measurement that other processes disturb', whole, 2)
  .option('--timeout <seconds>', 'time after which a row or an operation counts as failed', positive, 90)
  .option('--rows <names>', 'only these rows, separated by commas', rowsNamed)
  .option('--operations <names>', 'only these operations, separated by commas', operationsNamed)
  .addHelpText(
    'after',
    '\nThe exit code is 1 if a measurement fails.\n\nExample:\n  npm run bench:report -- --out docs',
  );
const options = command.parse().opts<{
  out?: string;
  render: boolean;
  keys: number;
  seconds: number;
  warmUp: number;
  attempts: number;
  timeout: number;
  rows?: readonly Row[];
  operations?: readonly string[];
}>();

function etcdVersion(): string {
  try {
    return /Version: (\S+)/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))?.[1] ?? 'unknown';
  } catch {
    return command.error('error: cannot run etcd. Install it, for example with the Debian package etcd-server.');
  }
}

async function measure(): Promise<Comparison> {
  const { keys, seconds, warmUp, timeout } = options;
  const etcd = etcdVersion();
  const isAll = options.rows === undefined && options.operations === undefined;
  const rows = await measureRows(isAll ? undefined : (options.rows ?? []), [HEXKEEP, ETCD], options);
  const setup = { keys, valueBytes: VALUE_BYTES, members: 3, timeout };
  const columns = [HEXKEEP, ETCD].map((server) => ({ name: server.name, server, setup }));
  const operations = await measureOperations(scenarios, isAll ? operationNames : (options.operations ?? []), columns);
  return { run: describeRun(), etcd, keys, valueBytes: VALUE_BYTES, seconds, warmUp, rows, operations };
}

const results = options.render ? saved<Comparison>(options.out, 'comparison') : await measure();
const sections = comparisonSections(results);
process.stdout.write(`${Object.values(sections).join('\n\n')}\n`);
if (options.out !== undefined) {
  publish(options.out, 'comparison', results, sections);
  publishChart(options.out, chart(results.rows));
}
process.exitCode = hasFailure([...results.rows, ...results.operations]) ? 1 : 0;
