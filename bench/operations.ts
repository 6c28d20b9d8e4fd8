// `npm run bench -- operations`: prints what one-shot operations, such as a range deletion, cost Hexkeep and etcd.

import { limits } from '../src/limits.js';
import { benchmark } from './benchmarks.js';
import { etcdCaption } from './clusters/etcd-version.js';
import { servers } from './clusters/servers.js';
import { OPERATIONS_PER_TXN } from './load/fill.js';
import { note } from './note.js';
import { largeValues, operationNames, operationsNamed, scenarios } from './operations/all-operations.js';
import { hasFailure, measureOperations, type Setup } from './operations/measure-operations.js';
import { type BenchOptions, peer, positive, serverIn, whole } from './options.js';
import { costTable } from './report/tables.js';

const options = benchmark('operations')
  .option('--operations <names>', `separated by commas: ${operationNames.join(', ')} (all)`, operationsNamed)
  .option('--keys <n>', 'number of keys', whole, 100_000)
  .option('--value-bytes <n>', 'size of the values that are filled, listed and saved', whole, 2_000)
  .option('--members <n>', 'members of each cluster', whole, 3)
  .option('--timeout <seconds>', 'time after which an operation counts as failed', positive, 120)
  .option('--encrypted', 'also measure Hexkeep with encryption at rest', false)
  .option('--against <folder>', 'also measure the build in this folder, for comparison', serverIn)
  .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", peer, 'etcd')
  .addHelpText('after', '\nExample:\n  npm run bench -- operations --operations delete,revoke --members 1 --peer none')
  .parse()
  .opts<Setup & Pick<BenchOptions, 'encrypted' | 'against' | 'peer'> & { operations?: readonly string[] }>();

const names = options.operations ?? operationNames;
const requestBytes = names.includes('catch-up-large')
  ? largeValues(options).valueBytes
  : OPERATIONS_PER_TXN * options.valueBytes;
if (requestBytes >= limits.requestBytesMax) {
  note(`error: --value-bytes gives requests of ${requestBytes} bytes; the servers accept ${limits.requestBytesMax}`);
  process.exit(2);
}

if (options.peer === 'etcd') process.stdout.write(etcdCaption());
const columns = servers({ ...options, peerOnly: false, partitions: [] }).map((server) => ({
  name: server.name,
  server,
  setup: options,
}));
const results = await measureOperations(scenarios, names, columns);
process.stdout.write(`${costTable(results)}\n`);
process.exitCode = hasFailure(results) ? 1 : 0;
