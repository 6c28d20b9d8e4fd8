// The CPU time of pages with their counts, of new keys and of missing keys, on one member with many random keys.

import { randomUUID } from 'node:crypto';
import { KVService } from '../../proto/gen/rpc.js';
import { MiB } from '../../src/constants/units.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import { benchmark } from '../benchmarks.js';
import { onEach } from '../clusters/on-each.js';
import { HEXKEEP } from '../clusters/servers.js';
import { Connection } from '../load/connection.js';
import { Keys, randomValue } from '../load/data.js';
import { inParallel, inTransactions } from '../load/fill.js';
import { measureCpu, residentBytes } from '../measure/cpu.js';
import { isFailure } from '../operations/run-scenario.js';
import { whole } from '../options.js';
import { table } from '../report/tables.js';

const TIMEOUT_SECONDS = 3_600;
const PAGES = 200;
const REQUESTS = 5_000;
const CALLERS = 32;
const PREFIX = 'objects/';
const PAGE = { ...new Keys(PREFIX).range, limit: 10 };

const { keys, memory, runs } = benchmark('counts')
  .option('--keys <n>', 'number of keys', whole, 1_000_000)
  .option('--memory <MiB>', "the member's memory limit", whole, 512)
  .option('--runs <n>', 'runs, of which the table has the median', whole, 1)
  .parse()
  .opts<{ keys: number; memory: number; runs: number }>();

const randomKey = (): Buffer => Buffer.from(PREFIX + randomUUID());
const randomPut = (): { key: Buffer; value: Buffer } => ({ key: randomKey(), value: randomValue(16) });

async function firstPage(member: Connection): Promise<void> {
  const { count } = await member.unary(KVService.range, PAGE);
  if (count !== keys + REQUESTS) throw new Error(`counted ${count} of ${keys + REQUESTS} keys`);
}

async function measure(cluster: Cluster): Promise<Record<string, number>> {
  const figures: Record<string, number> = {};
  /** Records the member's CPU time for each of the `count` operations of `work`. */
  const row = async (what: string, count: number, work: (member: Connection) => Promise<void>): Promise<void> => {
    const member = new Connection(cluster.endpoints[0] as string);
    const end = measureCpu(cluster.pids);
    await work(member).finally(() => member.close());
    figures[`${what}, µs of CPU`] = end().serversUs / count;
  };
  const repeated = (what: string, count: number, callers: number, call: (member: Connection) => Promise<unknown>) =>
    row(what, count, (member) => inParallel(count, callers, () => call(member)));
  const randomPage = (member: Connection) => member.unary(KVService.range, { ...PAGE, key: randomKey() });

  await row('a key of the fill', keys, (member) => inTransactions(member, keys, () => ({ requestPut: randomPut() })));
  await repeated('a put of a new key', REQUESTS, CALLERS, (member) => member.unary(KVService.put, randomPut()));
  await repeated('a get of a missing key', REQUESTS, CALLERS, (member) =>
    member.unary(KVService.range, { key: randomKey() }),
  );
  await repeated('the first page', PAGES, 1, firstPage);
  await repeated('a page from a random key', PAGES, 1, randomPage);
  figures['peak memory, MiB'] = residentBytes(cluster.pids[0] as number, 'VmHWM') / MiB;
  await cluster.members[0]?.kill();
  await cluster.startAll(1_000 * TIMEOUT_SECONDS);
  const startMs = performance.now();
  await row('after kill -9: the first page', 1, firstPage);
  figures['after kill -9: the first page, ms elapsed'] = performance.now() - startMs;
  await repeated('after kill -9: a page from a random key', PAGES, 1, randomPage);
  return figures;
}

const flags = [`--memory-limit-bytes=${memory * MiB}`, `--quota-backend-bytes=${1_024 * MiB + 200 * keys}`];
for (const outcome of Object.values(
  await onEach([HEXKEEP], { size: 1, flags, runs, seconds: TIMEOUT_SECONDS }, measure),
)) {
  if (isFailure(outcome)) throw new Error(outcome.error);
  const rows = Object.entries(outcome).map(([what, figure]) => [what, figure.toFixed(0)]);
  process.stdout.write(`${table([`${keys} keys, pages of ${PAGE.limit}`, 'Hexkeep:'], rows)}\n`);
}
