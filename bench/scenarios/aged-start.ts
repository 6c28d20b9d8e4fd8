// Measures the start of a member that has written its keys once, and again after it has overwritten them many times.

import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { benchmark } from '../benchmarks.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { Connection } from '../load/connection.js';
import { Keys } from '../load/data.js';
import { fill } from '../load/fill.js';
import { median } from '../measure/latencies.js';
import {
  compareServers,
  type Figures,
  type SideBySideOptions,
  untilHealthy,
  withSideBySide,
} from '../measure/side-by-side.js';
import { whole } from '../options.js';

const KEYS = new Keys('/registry/aged/');
const VALUE_BYTES = 1_024;
const STARTS = 5;
const POLL_MS = 10;

const options = withSideBySide(benchmark('aged-start'))
  .option('--keys <n>', 'number of keys with values of 1 kB', whole, 10_000)
  .option('--overwrites <n>', 'how often each key is overwritten; the default nearly fills the Raft log', whole, 23)
  .parse()
  .opts<SideBySideOptions & { readonly keys: number; readonly overwrites: number }>();

/** Writes all keys, and compacts their history. */
async function write({ endpoint }: Member, rounds: number): Promise<void> {
  const connection = new Connection(endpoint);
  for (let round = 0; round < rounds; round++) await fill(connection, KEYS, options.keys, VALUE_BYTES);
  const { header } = await connection.unary(KVService.range, { key: KEYS.at(0) });
  await connection.unary(KVService.compact, { revision: header?.revision ?? 0, physical: true });
  connection.close();
}

async function startMs(member: Member): Promise<number> {
  const times: number[] = [];
  while (times.length < STARTS) {
    await member.stop();
    const beganMs = performance.now();
    member.start();
    await untilHealthy(member, POLL_MS);
    times.push(performance.now() - beganMs);
  }
  return median(times);
}

async function run(server: Server): Promise<Figures> {
  await using cluster = await Cluster.start({ ...clusterOptions(server), size: 1 });
  const member = cluster.members[0] as Member;
  await write(member, 1);
  const newMs = await startMs(member);
  await write(member, options.overwrites);
  const agedMs = await startMs(member);
  return { 'new ms': newMs, 'aged ms': agedMs, 'aged / new': agedMs / newMs };
}

await compareServers(options, run);
