// `npm run bench:report`: compares Hexkeep with etcd, and writes the results, the tables and the chart.

import { Command, InvalidArgumentError, Option } from 'commander';
import { etcdVersion } from './clusters/etcd-version.js';
import { ETCD, HEXKEEP } from './clusters/servers.js';
import { operationNames, operationsNamed, scenarios } from './operations/all-operations.js';
import { hasFailure, measureOperations } from './operations/measure-operations.js';
import { keyCount, positive, whole } from './options.js';
import { GROUPS, measureRows, onClusters } from './report/measure-rows.js';
import { outOption, publishComparison, saved } from './report/publish.js';
import {
  type Comparison,
  type Conditions,
  describeRun,
  type OperationResults,
  PARTS,
  type RowResults,
} from './report/results.js';
import { comparisonSections } from './report/sections.js';
import { rowsNamed } from './rows/all-rows.js';
import type { Row } from './rows/row.js';

const VALUE_BYTES = 2_000;

type Part = keyof Comparison;

function partsNamed(text: string): Part[] {
  return text.split(',').map((name) => {
    const part = PARTS.find((one) => one === name);
    if (part === undefined)
      throw new InvalidArgumentError(`there is no part "${name}": choose from ${PARTS.join(', ')}.`);
    return part;
  });
}

const command = new Command('bench:report')
  .description('Compares three members of Hexkeep and of etcd, and checks the targets.')
  .addOption(outOption(['rows', 'operations']))
  .option('--render', 'with --out: measure nothing, and use the results that are in the folder', false)
  .addOption(
    new Option('--parts <names>', `only these tables, separated by commas: ${PARTS.join(', ')}; --out keeps the others`)
      .argParser(partsNamed)
      .conflicts(['rows', 'operations']),
  )
  .option('--etcd-build <text>', 'how etcd was built, if that differs from its release; shown beside its version')
  .option('--runs <n>', 'runs of each row, of which the table has the median', whole, 3)
  .option('--keys <n>', 'number of keys', keyCount, 100_000)
  .option('--seconds <n>', 'length of a measurement', positive, 6)
  .option('--warm-up <seconds>', 'length of the load before a measurement', positive, 8)
  .option('--attempts <n>', 'how often to try a measurement that other processes disturb', whole, 2)
  .option('--timeout <seconds>', 'time after which a row or an operation counts as failed', positive, 90)
  .option('--rows <names>', 'only these rows, separated by commas', rowsNamed)
  .option('--operations <names>', 'only these operations, separated by commas', operationsNamed)
  .addHelpText(
    'after',
    `
HEXKEEP_ETCD selects the etcd binary; the default is the one on the PATH. The README shows the part "main".
The exit code is 1 if a measurement fails.

Example:
  HEXKEEP_ETCD=/opt/etcd/etcd npm run bench:report -- --out docs --parts main`,
  );
const options = command.parse().opts<{
  out?: string;
  render: boolean;
  parts?: readonly Part[];
  etcdBuild?: string;
  runs: number;
  keys: number;
  seconds: number;
  warmUp: number;
  attempts: number;
  timeout: number;
  rows?: readonly Row[];
  operations?: readonly string[];
}>();

const SERVERS = [HEXKEEP, ETCD];

function conditions(): Conditions {
  return { run: describeRun(), etcd: etcdVersion(), etcdBuild: options.etcdBuild, keys: options.keys };
}

async function rowResults(groups: readonly (readonly Row[])[]): Promise<RowResults> {
  const { seconds, warmUp, runs } = options;
  return {
    ...conditions(),
    seconds,
    warmUp,
    runs,
    rows: await measureRows(groups, SERVERS, runs, onClusters(options)),
  };
}

async function operationResults(names: readonly string[]): Promise<OperationResults> {
  const setup = { keys: options.keys, valueBytes: VALUE_BYTES, members: 3, timeout: options.timeout };
  const columns = SERVERS.map((server) => ({ name: server.name, server, setup }));
  return { ...conditions(), valueBytes: VALUE_BYTES, operations: await measureOperations(scenarios, names, columns) };
}

async function measure(): Promise<Partial<Comparison>> {
  const { rows, operations, parts = PARTS } = options;
  if (rows !== undefined || operations !== undefined)
    return {
      ...(rows !== undefined && { main: await rowResults(rows.map((row) => [row])) }),
      ...(operations !== undefined && { operations: await operationResults(operations) }),
    };
  return {
    ...(parts.includes('main') && { main: await rowResults(GROUPS.main) }),
    ...(parts.includes('more') && { more: await rowResults(GROUPS.more) }),
    ...(parts.includes('operations') && { operations: await operationResults(operationNames) }),
  };
}

const results = options.render ? saved<Comparison>(options.out, 'comparison') : await measure();
process.stdout.write(`${Object.values(comparisonSections(results)).join('\n\n')}\n`);
if (options.out !== undefined) publishComparison(options.out, results);
const isFailed = Object.values(results).some((part) =>
  'rows' in part ? hasFailure(part.rows) : hasFailure(part.operations),
);
process.exitCode = isFailed ? 1 : 0;
