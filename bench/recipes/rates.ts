// Measures how fast one process fills and empties a queue and an outbox, with handlers that do nothing.

import { randomUUID } from 'node:crypto';
import { Client } from '../../src/client/index.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { clientOf } from '../../test/support/harness/release.js';
import { benchmark } from '../benchmarks.js';
import { COMPACTING, clusterOptions } from '../clusters/servers.js';
import { medians } from '../measure/medians.js';
import { whole } from '../options.js';
import { startBullMq } from './rates/bullmq.js';
import { subjectOf } from './rates/hexkeep.js';
import { CONCURRENCY, drain, fill, loneJobMs, type Subject } from './rates/subject.js';

const { jobs, runs, bullmq, against } = benchmark('recipes')
  .option('--jobs <n>', 'number of jobs and messages in a run', whole, 2_000)
  .option('--runs <n>', 'number of runs', whole, 3)
  .option('--bullmq <folder>', 'a folder in which bullmq and ioredis are installed; needs redis-server on the PATH')
  .option('--against <commit>', 'also measure the client library of this commit, on one member')
  .parse()
  .opts<{ jobs: number; runs: number; bullmq?: string; against?: string }>();
const WARM_UP_MS = 4_000;

const ROWS = {
  enqueued: 'jobs enqueued per second',
  completed: 'jobs completed per second',
  delivered: 'outbox messages delivered per second, in order',
  loneMs: 'a lone job from `enqueue` to its handler, ms',
};
type Figures = Record<keyof typeof ROWS, number | undefined>;

async function run(subject: Subject): Promise<Figures> {
  const [queue, outbox] = [subject.queue(randomUUID()), subject.outbox?.(randomUUID())];
  if (outbox !== undefined) await fill(outbox, jobs);
  return {
    enqueued: await fill(queue, jobs),
    completed: await drain(queue, jobs),
    delivered: outbox && (await drain(outbox, jobs)),
    loneMs: await loneJobMs(queue),
  };
}

const columns = new Map<string, Figures>();

/** The subjects take turns, so that a change in the machine's speed affects them alike. */
async function measure(subjects: Record<string, Subject | undefined>): Promise<void> {
  const all = Object.entries(subjects).flatMap(([title, subject]) =>
    subject ? [{ title, subject, figures: [] as Figures[] }] : [],
  );
  for (const { subject } of all)
    for (const endMs = performance.now() + WARM_UP_MS; performance.now() < endMs;) await run(subject);
  for (let i = 0; i < runs; i++) for (const { subject, figures } of all) figures.push(await run(subject));
  for (const { title, figures } of all) columns.set(title, medians(figures));
}

async function measureOneMember(): Promise<void> {
  const OtherClient = against === undefined ? undefined : await clientOf(against);
  await using cluster = await Cluster.start({ ...clusterOptions(COMPACTING), size: 1 });
  const { endpoints } = cluster;
  await using peer = bullmq === undefined ? undefined : await startBullMq(bullmq);
  await using other = OtherClient && subjectOf(new OtherClient({ endpoints }));
  await using own = subjectOf(new Client({ endpoints }));
  await measure({ BullMQ: peer, [`the client of ${against}, one member`]: other, 'one member': own });
}

async function measureThreeMembers(): Promise<void> {
  await using cluster = await Cluster.start(clusterOptions(COMPACTING));
  await using own = subjectOf(new Client({ endpoints: cluster.endpoints }));
  await measure({ 'three members': own });
}

await measureOneMember();
await measureThreeMembers();

const printRow = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);
const format = (figure: number | undefined): string =>
  figure?.toLocaleString('en-US', { maximumFractionDigits: figure < 100 ? 1 : 0 }) ?? '';
console.log(`Medians of ${runs} runs with ${jobs} jobs\n`);
printRow([`${CONCURRENCY} at a time`, ...columns.keys()]);
printRow(['---', ...Array.from(columns, () => '---:')]);
for (const [row, title] of Object.entries(ROWS))
  printRow([title, ...Array.from(columns.values(), (figures) => format(figures[row as keyof Figures]))]);
