// Holds a million leases for ten minutes. Reports grant time, memory use, keep-alive cost, lost leases, and the latency
// that other clients see.

import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { Connection } from '../load/connection.js';
import { measureCpu, residentBytes } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';
import { measurePage } from './dashboard.js';

const TTL_SECONDS = 300;
/** Fraction of its TTL after which a lease is renewed. */
const RENEWED_AFTER = 0.5;
const GRANTS_IN_FLIGHT = 768;
const TICK_MS = 50;
/** Pause that lets the servers finish pending writes before memory is measured. */
const SETTLE_MS = 5_000;

const note = (text: string): void => void process.stderr.write(`${text}\n`);

async function grant(endpoints: readonly string[], ids: BigInt64Array): Promise<void> {
  const clients = endpoints.map((endpoint) => new Connection(endpoint));
  let next = 0;
  const worker = async (n: number): Promise<void> => {
    const client = clients[n % clients.length] as Connection;
    while (next < ids.length) {
      const i = next++;
      ids[i] = (await client.unary(LeaseService.leaseGrant, { TTL: TTL_SECONDS })).ID;
      if (i % 100_000 === 0 && i > 0) note(`${i.toLocaleString('en-US')} granted`);
    }
  };
  await Promise.all(Array.from({ length: GRANTS_IN_FLIGHT }, (_, n) => worker(n)));
  for (const client of clients) client.close();
}

/**
 * Renews the leases round-robin at an even rate. Returns how many renewals succeeded and how many found the lease
 * expired.
 */
async function hold(
  endpoints: readonly string[],
  ids: BigInt64Array,
  seconds: number,
): Promise<{ readonly renewed: number; readonly lost: number }> {
  let [renewed, lost] = [0, 0];
  const clients = endpoints.map((endpoint) => new Connection(endpoint));
  const streams = clients.map((client) =>
    client.stream(LeaseService.leaseKeepAlive, ({ TTL }) => {
      if (TTL > 0) renewed++;
      else lost++;
    }),
  );
  const perMs = ids.length / (TTL_SECONDS * RENEWED_AFTER * 1_000);
  const began = performance.now();
  const endMs = began + seconds * 1_000;
  for (let sent = 0, now = began; now < endMs; now = performance.now()) {
    for (const due = Math.floor((now - began) * perMs); sent < due; sent++) {
      streams[sent % streams.length]?.send({ ID: ids[sent % ids.length] as bigint });
    }
    await sleep(TICK_MS);
  }
  await sleep(SETTLE_MS);
  for (const client of clients) client.close();
  return { renewed, lost };
}

/** Runs sequential linearizable reads until `isOver` returns true. Returns their latencies in ms. */
async function readMeanwhile(endpoint: string, isOver: () => boolean): Promise<number[]> {
  const client = new Connection(endpoint);
  const times: number[] = [];
  while (!isOver()) {
    const began = performance.now();
    await client.unary(KVService.range, { key: Buffer.from('some/key') });
    times.push(performance.now() - began);
    await sleep(TICK_MS);
  }
  client.close();
  return times;
}

async function main(): Promise<void> {
  const options = benchmark('leases')
    .option('--leases <n>', 'number of leases', Number, 1_000_000)
    .option('--minutes <n>', 'how long to hold the leases', Number, 10)
    .option('--partitions <n>', 'number of partitions', Number, 8)
    .parse()
    .opts<{ leases: number; minutes: number; partitions: number }>();
  const cluster = await Cluster.start({ kind: 'hexkeep', flags: [`--partitions=${options.partitions}`] });
  try {
    const resident = (): number => cluster.pids.reduce((sum, pid) => sum + residentBytes(pid), 0);
    const ids = new BigInt64Array(options.leases);
    const [before, began] = [resident(), performance.now()];
    await grant(cluster.endpoints, ids);
    const grantSeconds = (performance.now() - began) / 1_000;
    await sleep(SETTLE_MS);
    const stop = measureCpu(cluster.pids);
    let isOver = false;
    const [first = ''] = cluster.endpoints;
    const reads = readMeanwhile(first, () => isOver);
    const page = measurePage(`http://${first}`);
    const { renewed, lost } = await hold(cluster.endpoints, ids, options.minutes * 60);
    const { serversUs, seconds } = stop();
    isOver = true;
    const { p50, p99 } = percentiles(await reads);
    const { medianMs, worstMs } = await page;
    const perLease = (resident() - before) / cluster.pids.length / options.leases;
    const lines = [
      ['leases', options.leases.toLocaleString('en-US')],
      ['granted in', `${grantSeconds.toFixed(0)} s, ${Math.round(options.leases / grantSeconds)} a second`],
      ['held for', `${options.minutes} minutes`],
      ['renewals', `${renewed.toLocaleString('en-US')}, ${Math.round(renewed / seconds)} a second`],
      ['lost', String(lost)],
      ['CPU of all three members', `${(serversUs / 1e6 / seconds).toFixed(2)} cores`],
      ['CPU per renewal', `${(serversUs / renewed).toFixed(0)} µs`],
      ['memory per lease on each member', `${Math.round(perLease)} B`],
      ['concurrent linearizable read', `p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`],
      ['dashboard view load time', `${medianMs.toFixed(0)} ms, at worst ${worstMs.toFixed(0)} ms`],
    ];
    process.stdout.write(`${lines.map(([what, value]) => `| ${what} | ${value} |`).join('\n')}\n`);
    process.exitCode = lost > 0 ? 1 : 0;
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await cluster.close();
  }
}

await main();
process.exit();
