// Measures the latencies that a client sees in the region of its keys, in a cluster of three regions 80 ms apart. etcd has
// no counterpart: all its members store all keys.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Client } from '../../src/client/index.js';
import { track } from '../../test/support/harness/cleanup.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { latenciesOf, RegionalCluster, ROUND_TRIP_MS } from '../clusters/regions.js';
import { clusterOptions, HEXKEEP } from '../clusters/servers.js';
import { percentiles } from '../measure/latencies.js';
import { whole } from '../options.js';

const { requests: REQUESTS } = benchmark('regions')
  .option('--requests <n>', 'requests of each kind', whole, 200)
  .parse()
  .opts<{ requests: number }>();

const HOLDER = fileURLToPath(new URL('./regions-holder.js', import.meta.url));
const PREFIX = 'cells/vienna/';
const KEY = `${PREFIX}a`;
const PAUSE_MS = 10;
/** Time for a waiter to join a lock's queue. */
const QUEUE_MS = 600;

/** The milliseconds from killing a lock's holder until the next waiter has the lock. */
async function takeover(client: Client, endpoints: readonly string[], name: string): Promise<number> {
  const child = fork(HOLDER, [endpoints.join(','), name]);
  track(child);
  try {
    const [first] = await Promise.race([once(child, 'message'), once(child, 'exit')]);
    if (first !== 'held') throw new Error('the holder exited before it acquired the lock');
    await using session = await client.lease.session(5, { home: name });
    const next = client.lock.acquire(name, session, { timeoutMs: 30_000 });
    await sleep(QUEUE_MS);
    const startMs = performance.now();
    child.kill('SIGKILL');
    await next;
    return performance.now() - startMs;
  } finally {
    child.kill('SIGKILL');
  }
}

async function measure(regional: RegionalCluster, sequencer: string): Promise<Map<string, number[]>> {
  await regional.moveSequencer(sequencer);
  const client = regional.client('eu');
  const { id } = await client.lease.grant(600, { home: PREFIX });
  await client.kv.put(KEY, 'x');
  const few = Math.ceil(REQUESTS / 10);
  const rows = new Map<string, number[]>();
  for (const [title, count, call] of [
    ['keep-alive', REQUESTS, () => client.lease.keepAliveOnce(id)],
    ['get, at most 1 s stale', REQUESTS, () => client.kv.get(KEY, { maxStalenessMs: 1_000 })],
    ['linearizable get', few, () => client.kv.get(KEY)],
    ['put', few, () => client.kv.put(KEY, 'x')],
  ] as const) {
    await call();
    rows.set(title, await latenciesOf(count, PAUSE_MS, call));
  }
  const takeovers: number[] = [];
  for (let i = 0; i < Math.ceil(REQUESTS / 50); i++)
    takeovers.push(await takeover(client, regional.endpointsIn('eu'), `${PREFIX}lock-${sequencer}-${i}`));
  return rows.set('lock takeover after a crash (grace 50 ms)', takeovers);
}

await using regional = await RegionalCluster.start(clusterOptions(HEXKEEP));
await regional.client('eu').placement.set(PREFIX, { regions: ['eu'] });
const columns = [await measure(regional, 'eu'), await measure(regional, 'us')] as const;

console.log(
  `Three members in eu, one in us, one in ap, ${ROUND_TRIP_MS} ms apart. Client and keys in eu. Times in ms.\n`,
);
console.log('| request | sequencer in eu, p50 | p99 | sequencer in us, p50 | p99 |');
console.log('| --- | ---: | ---: | ---: | ---: |');
for (const title of columns[0].keys()) {
  const figures = columns.map((rows) => percentiles(rows.get(title) ?? [])).flatMap(({ p50, p99 }) => [p50, p99]);
  console.log(`| ${[title, ...figures.map((ms) => ms.toFixed(1))].join(' | ')} |`);
}
