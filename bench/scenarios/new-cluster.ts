// Measures a cluster of three members that has just started: the CPU time of the start, the latency of the first puts,
// and the verdict of `etcdctl check perf`.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { Connection } from '../load/connection.js';
import { threadsCpuUs } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';
import { compareServers, type SideBySideOptions, untilHealthy, withSideBySide } from '../measure/side-by-side.js';

const CONNECTIONS = 200;
/** One put is due in each millisecond. */
const PUTS = 4_000;
const VALUE = randomBytes(1_024);

const options = withSideBySide(benchmark('new-cluster'))
  .option('--check-perf', "instead of the puts, run the PATH's `etcdctl check perf --load=m`, which takes a minute")
  .parse()
  .opts<SideBySideOptions & { readonly checkPerf?: boolean }>();

/** A latency counts from the time at which the put was due, so a late generator does not hide a slow server. */
async function firstPuts({ endpoints }: Cluster): Promise<Record<string, number>> {
  const connections = Array.from(
    { length: CONNECTIONS },
    (_, i) => new Connection(endpoints[i % endpoints.length] as string),
  );
  const startMs = performance.now();
  const put = async (dueMs: number): Promise<number> => {
    await connections[dueMs % CONNECTIONS]?.unary(KVService.put, { key: randomBytes(16), value: VALUE });
    return performance.now() - startMs - dueMs;
  };
  const puts: Promise<number>[] = [];
  while (puts.length < PUTS) {
    if (puts.length > performance.now() - startMs) await sleep(1);
    // A failed put counts as the slowest.
    else puts.push(put(puts.length).catch(() => Number.POSITIVE_INFINITY));
  }
  const latencies = await Promise.all(puts);
  for (const connection of connections) connection.close();
  const { p50, p99 } = percentiles(latencies);
  return { 'p50 ms': p50, 'p99 ms': p99, 'slowest ms': Math.max(...latencies) };
}

async function checkPerf({ endpoints }: Cluster): Promise<Record<string, number>> {
  const args = [`--endpoints=${endpoints.join()}`, 'check', 'perf', '--load=m'];
  const output = await new Promise<string>((resolve) => {
    execFile('etcdctl', args, (error, stdout) => resolve(stdout || String(error)));
  });
  const [, rate] = /Throughput (?:is|too low:) (\d+)/.exec(output) ?? [];
  const [, seconds] = /Slowest request took (?:too long: )?([\d.]+)s/.exec(output) ?? [];
  if (rate === undefined || seconds === undefined) throw new Error(`etcdctl has failed: ${output}`);
  return { 'writes/s': Number(rate), 'slowest ms': 1_000 * Number(seconds), passes: Number(!output.includes('FAIL')) };
}

async function run(server: Server): Promise<Record<string, number>> {
  await using cluster = await Cluster.create(clusterOptions(server));
  const startMs = performance.now();
  for (const member of cluster.members) member.start();
  await Promise.all(cluster.members.map((member) => untilHealthy(member)));
  const threads = cluster.pids.flatMap((pid) => [...threadsCpuUs(pid).values()]);
  return {
    'start ms': performance.now() - startMs,
    'start CPU ms': threads.reduce((sum, us) => sum + us) / cluster.pids.length / 1_000,
    ...(await (options.checkPerf ? checkPerf : firstPuts)(cluster)),
  };
}

await compareServers(options, run);
