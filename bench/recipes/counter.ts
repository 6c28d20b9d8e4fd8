// Measures many workers that increment one counter: the atomic add on Hexkeep, and compare-and-set loops on etcd. Every
// worker has its own client and one increment in flight.

import { Client, type KeyValue, op, textOf, when } from '../../src/client/index.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { clusterOptions, ETCD, HEXKEEP, type Server } from '../clusters/servers.js';
import { percentiles } from '../measure/latencies.js';
import { whole } from '../options.js';

const { workers: WORKERS, seconds: SECONDS } = benchmark('counter')
  .option('--workers <n>', 'number of workers', whole, 50)
  .option('--seconds <n>', 'length of a measurement', whole, 8)
  .parse()
  .opts<{ workers: number; seconds: number }>();
const WARM_UP_SECONDS = Math.min(4, SECONDS);

interface Method {
  readonly title: string;
  /** Returns a worker's function, which tries one increment and resolves to whether it succeeded. */
  open(client: Client, key: string): () => Promise<boolean>;
}

const atomicAdd: Method = {
  title: '`client.counter`',
  open(client, key) {
    const counter = client.counter.open(key);
    return async () => (await counter.add()) > 0;
  },
};

/** Each attempt is one request, because the transaction also reads the value for the next attempt. */
const compareAndSet: Method = {
  title: 'compare-and-set loops',
  open({ kv }, key) {
    let seen: KeyValue | undefined;
    return async () => {
      const { succeeded, responses } = await kv
        .txn()
        .if(when.modRevision(key, '=', seen?.modRevision ?? 0))
        .do(op.put(key, String(Number(seen === undefined ? 0 : textOf(seen.value)) + 1)), op.get(key))
        .else(op.get(key))
        .commit();
      seen = responses.at(-1)?.responseRange?.kvs[0];
      return succeeded;
    };
  },
};

interface Result {
  readonly perSecond: number;
  readonly attempts: number;
  readonly p99Ms: number;
}

async function measure(method: Method, clients: readonly Client[], key: string, seconds: number): Promise<Result> {
  const latenciesMs: number[] = [];
  let attempts = 0;
  const beginMs = performance.now();
  const work = async (client: Client): Promise<void> => {
    const increment = method.open(client, key);
    for (let startMs = beginMs; performance.now() < beginMs + seconds * 1_000; attempts++) {
      if (!(await increment())) continue;
      latenciesMs.push(performance.now() - startMs);
      startMs = performance.now();
    }
  };
  await Promise.all(clients.map(work));
  const [count, tookMs] = [latenciesMs.length, performance.now() - beginMs];
  const stored = await (clients[0] as Client).counter.open(key).get();
  if (stored !== count) throw new Error(`the counter is ${stored} after ${count} increments`);
  return { perSecond: (1_000 * count) / tookMs, attempts: attempts / count, p99Ms: percentiles(latenciesMs).p99 };
}

async function run(server: Server, method: Method): Promise<Result> {
  await using cluster = await Cluster.start(clusterOptions(server));
  const clients = Array.from({ length: WORKERS }, () => new Client({ endpoints: cluster.endpoints }));
  try {
    await measure(method, clients, 'warm-up', WARM_UP_SECONDS);
    return await measure(method, clients, 'counter', SECONDS);
  } finally {
    for (const client of clients) client.close();
  }
}

process.stdout.write(etcdCaption());
console.log(`${WORKERS} workers, one counter, three members, ${SECONDS} s\n`);
console.log('| store | method | increments/s | times the first row | attempts per increment | p99 ms |');
console.log('| --- | --- | ---: | ---: | ---: | ---: |');
let baseline: number | undefined;
for (const [server, method] of [
  [ETCD, compareAndSet],
  [HEXKEEP, atomicAdd],
] as const) {
  const { perSecond, attempts, p99Ms } = await run(server, method);
  baseline ??= perSecond;
  const figures = [perSecond.toFixed(0), (perSecond / baseline).toFixed(1), attempts.toFixed(2), p99Ms.toFixed(0)];
  console.log(`| ${[server.name, method.title, ...figures].join(' | ')} |`);
}
