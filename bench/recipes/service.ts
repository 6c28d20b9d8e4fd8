// Measures a cell service beside guarded transactions: one busy cell, a lone call, and the takeover from a killed worker.

import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Client, type StmAttempt, textOf } from '../../src/client/index.js';
import { laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { pause } from '../../src/timer.js';
import { track } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { benchmark } from '../benchmarks.js';
import { COMPACTING, clusterOptions } from '../clusters/servers.js';
import { median } from '../measure/latencies.js';
import { medians } from '../measure/medians.js';
import { whole } from '../options.js';
import { dispatchOf } from './service-definition.js';

const { members, runs, cells } = benchmark('service')
  .option('--members <n>', 'number of members', whole, 1)
  .option('--runs <n>', 'number of runs, after two that warm up', whole, 3)
  .option('--cells <n>', 'number of cells in the takeover', whole, 2_000)
  .parse()
  .opts<{ members: number; runs: number; cells: number }>();
const CALLERS = 32;
const WORKERS = 5;
const RUN_MS = 1_500;
const WARM_UP_RUNS = 2;
const PATIENT = { timeoutMs: 60_000 };

await using cluster = await Cluster.start({ ...clusterOptions(COMPACTING), size: members });
using client = new Client({ endpoints: cluster.endpoints });

/** Each caller awaits one call after another. */
async function load(callers: number, call: (id: string) => Promise<unknown>): Promise<{ rate: number; ms: number }> {
  const [times, beginMs] = [[] as number[], performance.now()];
  const loop = async (): Promise<void> => {
    for (let nowMs = beginMs; nowMs < beginMs + RUN_MS; nowMs = performance.now()) {
      await call(randomUUID());
      times.push(performance.now() - nowMs);
    }
  };
  await Promise.all(Array.from({ length: callers }, loop));
  return { rate: (1_000 * times.length) / (performance.now() - beginMs), ms: median(times) };
}

async function report(run: () => Promise<Record<string, number>>): Promise<void> {
  const all: Record<string, number>[] = [];
  while (all.length < WARM_UP_RUNS + runs) all.push(await run());
  const { ranges: _, ...figures } = medians(all.slice(WARM_UP_RUNS));
  for (const [title, figure] of Object.entries(figures))
    console.log(`| ${title} | ${figure.toLocaleString('en-US', { maximumFractionDigits: figure < 100 ? 2 : 0 })} |`);
}

async function oneCell(): Promise<void> {
  const dispatch = dispatchOf(client, 'busy');
  await using worker = await dispatch.serve();
  const lock = await client.lock.acquire('locks/cell', await client.lease.session(60));
  const assign = async (tx: StmAttempt, id: string): Promise<void> => {
    const driver = Number(textOf((await tx.get('cell/next-driver')) ?? Buffer.of()));
    tx.put('cell/next-driver', String(driver + 1));
    tx.put(`cell/rides/${id}`, String(driver));
  };
  const guarded = (id: string) => client.atomically((tx) => assign(tx, id), { guard: lock.guard() });
  const stored = (id: string) => dispatch.at('north').requestRide(id, { id });
  const direct = (id: string) => worker.handle('north', 'requestRide', id, { id });
  const reading = (id: string) => dispatch.at('north').driverOf(id);
  await report(async () => ({
    'rides per second with guarded transactions, in turn': (await load(1, guarded)).rate,
    [`rides per second with ${CALLERS} callers, through the store`]: (await load(CALLERS, stored)).rate,
    [`rides per second with ${CALLERS} callers of \`worker.handle\``]: (await load(CALLERS, direct)).rate,
    'calls per second through the store if each reads a `stored` value': (await load(CALLERS, reading)).rate,
    'a lone put, ms': (await load(1, (id) => client.kv.put(`puts/${id}`, id))).ms,
    'a lone call through the store, ms': (await load(1, stored)).ms,
  }));
}

async function startWorker(): Promise<ChildProcess> {
  const child = fork(new URL('service-worker.js', import.meta.url), [cluster.endpoints.join(), 'city']);
  track(child);
  await once(child, 'message');
  return child;
}

async function takeover(): Promise<void> {
  const [dispatch, group] = [dispatchOf(client, 'city'), client.ownership.group('city')];
  const callAll = (ids: readonly string[]) =>
    Promise.all(ids.map((id) => dispatch.at(id).requestRide(randomUUID(), PATIENT)));
  const workers = await Promise.all(Array.from({ length: WORKERS }, startWorker));
  const all = Array.from({ length: cells }, (_, i) => `cell-${i}`);
  await callAll(all);
  await report(async () => {
    do await pause(2_000);
    while ((await group.status()).resources.some(({ state }) => state !== 'owned'));
    const victim = workers.shift() as ChildProcess;
    const { resources } = await group.status();
    const lanes = new Set(resources.filter(({ owner }) => owner?.name === String(victim.pid)).map(({ id }) => id));
    const lost = all.filter((cell) => lanes.has(laneOf(cell)));
    await callAll(lost);
    const beginMs = performance.now();
    victim.kill('SIGKILL');
    await callAll(lost);
    const takeoverMs = performance.now() - beginMs;
    workers.push(await startWorker());
    return {
      [`cells of a killed worker, with ${WORKERS} workers and ${cells} cells`]: lost.length,
      'from the kill until each of them has answered a call, ms': takeoverMs,
    };
  });
  for (const worker of workers) worker.kill('SIGKILL');
}

console.log(`| median of ${runs} runs | members: ${members} |\n| --- | ---: |`);
await oneCell();
await takeover();
