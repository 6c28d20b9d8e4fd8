// The big member of the report with a million small values and no updates, beside etcd.

import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { ETCD, HEXKEEP } from '../clusters/servers.js';
import { VALUE_BYTES } from '../load/data.js';
import { hasFailure } from '../operations/measure-operations.js';
import { peer, whole } from '../options.js';
import { measureBigMembers } from '../parts/big-member.js';
import { bigMemberTable } from '../report/tables.js';

const TIMEOUT_SECONDS = 3_600;

const { keys, ...options } = benchmark('million')
  .option('--keys <n>', `number of keys, with ${VALUE_BYTES} B values`, whole, 1_000_000)
  .option('--runs <n>', 'runs, of which the table has the median', whole, 1)
  .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", peer, 'etcd')
  .parse()
  .opts<{ keys: number; runs: number; peer: string }>();

if (options.peer === 'etcd') process.stdout.write(etcdCaption());
const servers = options.peer === 'etcd' ? [HEXKEEP, ETCD] : [HEXKEEP];
const data = { keys, valueBytes: VALUE_BYTES, minutes: 0 };
const outcomes = await measureBigMembers(servers, data, options.runs, TIMEOUT_SECONDS);
process.stdout.write(`${bigMemberTable(outcomes)}\n`);
process.exitCode = hasFailure([{ outcomes }]) ? 1 : 0;
