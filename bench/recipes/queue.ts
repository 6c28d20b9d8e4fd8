// Measures many workers that empty one queue: the work queue on Hexkeep and on etcd, and compare-and-set loops on etcd.
// Every worker has its own client and session. A job is claimed and then acknowledged, with no work in between.

import type { RequestOpInit } from '../../proto/gen/rpc.js';
import { Client, op, type Session, Txn, when } from '../../src/client/index.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { clusterOptions, ETCD, HEXKEEP, type Server } from '../clusters/servers.js';
import { whole } from '../options.js';

const {
  workers: WORKERS,
  jobs: JOBS,
  seconds: SECONDS,
} = benchmark('queue')
  .option('--workers <n>', 'number of workers', whole, 50)
  .option('--jobs <n>', 'number of jobs in the queue', whole, 1_000)
  .option('--seconds <n>', 'length of a measurement', whole, 7)
  .parse()
  .opts<{ workers: number; jobs: number; seconds: number }>();
const WARM_UP_SECONDS = Math.min(5, SECONDS);
const BATCH_JOBS = 50;

interface Worker {
  readonly client: Client;
  readonly session: Session;
}

/** One queue. Its round ends when all jobs are done, or when its time is up. */
interface Round {
  readonly name: string;
  readonly signal: AbortSignal;
  onDone(job: number): void;
}

interface Method {
  readonly title: string;
  add(client: Client, name: string, jobs: readonly number[]): Promise<unknown>;
  work(worker: Worker, round: Round): Promise<void>;
}

const onError = (error: unknown): never => {
  throw error;
};

const recipe: Method = {
  title: '`client.queue`',
  add: (client, name, jobs) =>
    client.atomically((tx) => {
      for (const job of jobs) client.queue.open(name).enqueueIn(tx, job);
    }),
  work: ({ client, session }, { name, signal, onDone }) =>
    client.queue
      .open<number>(name)
      .work(session, (job) => job.ack().then(() => onDone(job.value)), { signal, onError }),
};

/** Reads the first ready job, and claims it if it is unchanged. */
const compareAndSet: Method = {
  title: 'compare-and-set loops',
  add: (client, name, jobs) =>
    client.kv
      .txn()
      .do(...jobs.map((job) => op.put(`${name}/ready/${String(job).padStart(12, '0')}`, String(job))))
      .commit(),
  async work({ client: { kv }, session }, { name, signal, onDone }) {
    while (!signal.aborted) {
      const [first] = (await kv.prefix(`${name}/ready/`, { limit: 1 })).kvs;
      if (first === undefined) return;
      const job = Number(Buffer.from(first.value).toString());
      const claim = `${name}/claim/${job}`;
      const txn = kv.txn().if(when.modRevision(first.key, '=', first.modRevision));
      txn.do(op.delete(first.key), op.put(claim, first.value, { lease: session.lease }));
      if (!(await txn.commit()).succeeded) continue;
      await kv.delete(claim);
      onDone(job);
    }
  },
};

/** Counts the attempts of both methods in the same way: a transaction that would put a claim key is one. */
const claims = { sent: 0, won: 0 };
const { commit } = Txn.prototype;
Txn.prototype.commit = async function (this: Txn, options) {
  const isClaim = ({ requestPut }: RequestOpInit): boolean => Buffer.from(requestPut?.key ?? []).includes('/claim/');
  const response = await commit.call(this, options);
  if (this.request.success?.some(isClaim) === true) {
    claims.sent++;
    if (response.succeeded) claims.won++;
  }
  return response;
};

interface Result {
  readonly jobsPerSecond: number;
  readonly attemptsPerJob: number;
}

/** Fills a queue, and then lets the workers empty it for at most `msMax`. Filling is not timed. */
async function runRound(
  method: Method,
  workers: readonly Worker[],
  name: string,
  msMax: number,
): Promise<{ jobs: number; ms: number }> {
  const { client } = workers[0] as Worker;
  for (let at = 0; at < JOBS; at += BATCH_JOBS) {
    await method.add(
      client,
      name,
      Array.from({ length: Math.min(BATCH_JOBS, JOBS - at) }, (_, i) => at + i),
    );
  }
  const stop = new AbortController();
  const done = new Set<number>();
  const onDone = (job: number): void => {
    if (done.has(job)) throw new Error(`job ${job} was done twice`);
    if (done.add(job).size === JOBS) stop.abort();
  };
  const beginMs = performance.now();
  const timer = setTimeout(() => stop.abort(), msMax);
  const round = { name, signal: stop.signal, onDone };
  await Promise.all(workers.map((worker) => method.work(worker, round))).finally(() => clearTimeout(timer));
  return { jobs: done.size, ms: performance.now() - beginMs };
}

/** Uses many short queues, because etcd counts all ready keys in each read, and one long queue would measure that. */
async function measure(method: Method, workers: readonly Worker[], name: string, seconds: number): Promise<Result> {
  Object.assign(claims, { sent: 0, won: 0 });
  let [jobs, ms] = [0, 0];
  for (let i = 0; ms < seconds * 1_000; i++) {
    const round = await runRound(method, workers, `${name}-${i}`, seconds * 1_000 - ms);
    jobs += round.jobs;
    ms += round.ms;
  }
  return { jobsPerSecond: (1_000 * jobs) / ms, attemptsPerJob: claims.sent / claims.won };
}

async function run(server: Server, method: Method): Promise<Result> {
  await using cluster = await Cluster.start(clusterOptions(server));
  const clients = Array.from({ length: WORKERS }, () => new Client({ endpoints: cluster.endpoints }));
  try {
    const workers = await Promise.all(
      clients.map(async (client) => ({ client, session: await client.lease.session(120) })),
    );
    await measure(method, workers, 'warm-up', WARM_UP_SECONDS);
    return await measure(method, workers, 'jobs', SECONDS);
  } finally {
    for (const client of clients) client.close();
  }
}

process.stdout.write(etcdCaption());
console.log(`${WORKERS} workers, queues of ${JOBS} jobs, three members, ${SECONDS} s\n`);
console.log('| store | method | jobs/s | times the first row | attempts per job |\n| --- | --- | ---: | ---: | ---: |');
let baseline: number | undefined;
for (const [server, method] of [
  [ETCD, compareAndSet],
  [ETCD, recipe],
  [HEXKEEP, recipe],
] as const) {
  const { jobsPerSecond, attemptsPerJob } = await run(server, method);
  baseline ??= jobsPerSecond;
  const figures = [jobsPerSecond.toFixed(0), (jobsPerSecond / baseline).toFixed(1), attemptsPerJob.toFixed(2)];
  console.log(`| ${[server.name, method.title, ...figures].join(' | ')} |`);
}
