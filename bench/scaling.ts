// `npm run bench -- scaling`: prints how the cost of each operation grows with ten times the keys, and deletes many keys
// within a small heap.

import { Option } from 'commander';
import { benchmark } from './benchmarks.js';
import { ENCRYPTED, HEXKEEP } from './clusters/servers.js';
import { VALUE_BYTES } from './load/data.js';
import { operationNames, operationsNamed, scenarios, smallHeapScenario } from './operations/all-operations.js';
import { hasFailure, measureOperations } from './operations/measure-operations.js';
import { positive, whole } from './options.js';
import { GROWTH_MAX, growthOf, SCALING_FACTOR } from './report/growth.js';
import { outOption, publishScaling, saved } from './report/publish.js';
import { describeRun, type Scaling } from './report/results.js';
import { scalingSections } from './report/sections.js';

const HEAP_MIB = 256;
/** The deletion in a small heap has this many times the keys of the smaller size: two million by default. */
const HEAP_FACTOR = 20;
/**
 * A single run can be a third above or below the mean. At the smaller size, an operation causes one LevelDB compaction or
 * none, depending on the randomly sized write buffer. The speed of a shared machine also changes from minute to minute.
 */
const RUNS = 3;

const options = benchmark('scaling')
  .option('--keys <n>', 'the smaller size; the larger has 10 times the keys, the heap test 20 times', whole, 100_000)
  .option('--operations <names>', 'only these operations, separated by commas, and no heap test', operationsNamed)
  .addOption(new Option('--heap-only', 'run only the heap test').default(false).conflicts('operations'))
  .option('--runs <n>', 'runs at each size, of which the table has the mean', whole, RUNS)
  .option('--members <n>', 'members of each cluster', whole, 1)
  .option('--encrypted', 'use encryption at rest; these results have a page of their own', false)
  .option('--timeout <seconds>', 'time after which an operation counts as failed', positive, 180)
  .addOption(outOption(['operations', 'heapOnly']))
  .option('--render', 'with --out: measure nothing, and use the results that are in the folder', false)
  .addHelpText(
    'after',
    `
Operations, in the order of the table:
  ${operationNames.join('\n  ')}

The exit code is 1 if a measurement fails or if a CPU time grows more than ${GROWTH_MAX} times.

Example:
  npm run bench -- scaling --keys 10000 --operations list,compact --encrypted`,
  )
  .parse()
  .opts<{
    keys: number;
    operations?: readonly string[];
    heapOnly: boolean;
    runs: number;
    members: number;
    encrypted: boolean;
    timeout: number;
    out?: string;
    render: boolean;
  }>();

async function measure(): Promise<Scaling> {
  const { keys, members, timeout, encrypted } = options;
  const server = encrypted ? ENCRYPTED : HEXKEEP;
  const setup = { members, timeout, valueBytes: VALUE_BYTES };
  const sizes = [
    { name: 'small', server, setup: { ...setup, keys } },
    { name: 'large', server, setup: { ...setup, keys: keys * SCALING_FACTOR } },
  ];
  const wanted = options.heapOnly ? [] : (options.operations ?? operationNames);
  const operations = await measureOperations(scenarios, wanted, sizes, options.runs);
  const limits = { keys: keys * HEAP_FACTOR, heapMiB: HEAP_MIB };
  const steps = options.operations === undefined ? smallHeapScenario.map(({ name }) => name) : [];
  const column = { name: server.name, server, setup: { ...setup, ...limits } };
  const heap = { ...limits, operations: await measureOperations([smallHeapScenario], steps, [column]) };
  return { run: describeRun(), keys, members, isEncrypted: encrypted, operations, heap };
}

const name = options.encrypted ? 'encrypted-scaling' : 'scaling';
const results = options.render ? saved<Scaling>(options.out, name) : await measure();
const sections = scalingSections(results);
process.stdout.write(`${Object.values(sections).join('\n\n')}\n`);
if (options.out !== undefined) publishScaling(options.out, name, results);
const isMet = results.operations.every((operation) => growthOf(operation).isMet);
process.exitCode = isMet && !hasFailure(results.heap.operations) ? 0 : 1;
