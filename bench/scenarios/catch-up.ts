// Measures how long it takes to catch up on large values, for a member that was down while they were written and for a
// watch that starts at the first value.

import { randomBytes } from 'node:crypto';
import { KVService, WatchService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Kind, Member } from '../../test/support/harness/member.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { Connection } from '../load/connection.js';

const PREFIX = 'large/';
const RANGE = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from('large0') };
const POLL_EVERY_MS = 20;
const START_MS = 120_000;

const options = benchmark('catch-up')
  .option('--values <n>', 'number of values written while the member is down', Number, 1_000)
  .option('--value-bytes <n>', 'size of each value', Number, 100_000)
  .option('--partitions <n>', 'partitions of the Hexkeep cluster', Number, 1)
  .option('--peer <name>', "'etcd' or 'none'", 'none')
  .parse()
  .opts<{ values: number; valueBytes: number; partitions: number; peer: string }>();

/** Writes the values. Resolves to the revision of the first put. */
async function load(member: Member): Promise<number> {
  const client = new Connection(member.endpoint);
  let first = 0;
  for (let i = 0; i < options.values; i++) {
    const key = Buffer.from(PREFIX + String(i).padStart(9, '0'));
    const { header } = await client.unary(KVService.put, { key, value: randomBytes(options.valueBytes) });
    if (i === 0) first = header?.revision ?? 0;
  }
  client.close();
  return first;
}

/** Starts the member. Returns the milliseconds from when it is ready until its own replicas have all values. */
async function memberMs(member: Member): Promise<number> {
  member.start();
  await member.ready(START_MS);
  const start = performance.now();
  const client = new Connection(member.endpoint);
  const request = { ...RANGE, countOnly: true, serializable: true };
  for (;;) {
    const { count } = await client.unary(KVService.range, request);
    if (count >= options.values) break;
    await sleep(POLL_EVERY_MS);
  }
  client.close();
  return performance.now() - start;
}

function watchMs(member: Member, startRevision: number): Promise<number> {
  const start = performance.now();
  const client = new Connection(member.endpoint);
  return new Promise((resolve) => {
    let left = options.values;
    const stream = client.stream(WatchService.watch, ({ events }) => {
      left -= events.length;
      if (left > 0) return;
      client.close();
      resolve(performance.now() - start);
    });
    stream.send({ createRequest: { ...RANGE, startRevision } });
  });
}

async function run(kind: Kind): Promise<void> {
  const flags = kind === 'etcd' ? [] : [`--partitions=${options.partitions}`];
  const cluster = await Cluster.create({ kind, size: 3, flags });
  try {
    await cluster.startAll(START_MS);
    const leader = await cluster.leader();
    const away = cluster.members.find((member) => member !== leader) as Member;
    await away.stop();
    const started = performance.now();
    const first = await load(leader);
    const times = [performance.now() - started, await memberMs(away), await watchMs(leader, first)];
    process.stdout.write(`| ${kind} | ${times.map((ms) => (ms / 1_000).toFixed(1)).join(' | ')} |\n`);
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await cluster.close();
  }
}

if (options.peer === 'etcd') process.stdout.write(etcdCaption());
process.stdout.write('| server | writing s | member s | watch s |\n| --- | ---: | ---: | ---: |\n');
for (const kind of options.peer === 'etcd' ? (['hexkeep', 'etcd'] as const) : (['hexkeep'] as const)) await run(kind);
