// Measures what cells cost that only wait for a distant timer: the heap of their worker, and the time of a takeover.

import { type ChildProcess, fork } from 'node:child_process';
import { Client } from '../../src/client/index.js';
import { LANE_COUNT, laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { pause } from '../../src/timer.js';
import { track } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { benchmark } from '../benchmarks.js';
import { COMPACTING, clusterOptions } from '../clusters/servers.js';
import { atLeast } from '../options.js';
import { remindersOf } from './timers/service.js';
import type { Command, Report } from './timers/worker.js';

const { cells } = benchmark('timers')
  .option('--cells <n>', 'number of cells, each with one timer', atLeast(1_000), 1_000_000)
  .parse()
  .opts<{ cells: number }>();
/** The cells get their sends in steps, and at most two steps wait in the store. */
const STEP_CELLS = 1_000;
const POLL_MS = 10;
/** A new worker has this long to load whatever it wants, before its heap is measured. */
const SETTLE_MS = 5_000;
const PATIENT = { timeoutMs: 120_000 };

await using cluster = await Cluster.start({ ...clusterOptions(COMPACTING), size: 1 });
using client = new Client({ endpoints: cluster.endpoints });
using workers = new DisposableStack();
const reminders = remindersOf(client);

/** Without a command, it waits for the first report of a new process. Rejects if the process ends. */
function ask(worker: ChildProcess, command?: Command): Promise<Report> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => reject(new Error('the worker has ended'));
    if (!worker.connected) return onExit();
    worker.once('exit', onExit).once('message', (report: Report) => {
      worker.off('exit', onExit);
      resolve(report);
    });
    if (command !== undefined) worker.send(command);
  });
}

async function startProcess(): Promise<ChildProcess> {
  const module = new URL('timers/worker.js', import.meta.url);
  const worker = fork(module, [cluster.endpoints.join()], { execArgv: ['--expose-gc'] });
  track(worker);
  workers.defer(() => void worker.kill('SIGKILL'));
  await ask(worker);
  return worker;
}

async function setTimers(worker: ChildProcess): Promise<void> {
  const untilRun = async (sends: number): Promise<void> => {
    while ((await ask(worker, 'count')).sends < sends) await pause(POLL_MS);
  };
  for (let start = 0; start < cells; start += STEP_CELLS) {
    const length = Math.min(STEP_CELLS, cells - start);
    await Promise.all(Array.from({ length }, (_, i) => reminders.send(`cell-${start + i}`).plan(undefined, PATIENT)));
    await untilRun(start);
  }
  await untilRun(cells);
}

function oneCellOfEachLane(): string[] {
  const byLane = new Map<string, string>();
  for (let i = 0; byLane.size < LANE_COUNT; i++) byLane.getOrInsert(laneOf(`cell-${i}`), `cell-${i}`);
  return [...byLane.values()];
}

const print = (title: string, figure: number): void =>
  console.log(`| ${title} | ${Math.round(figure).toLocaleString('en-US')} |`);
const heapMib = async (worker: ChildProcess): Promise<number> => (await ask(worker, 'collect')).heapBytes / 2 ** 20;

console.log(`| ${cells.toLocaleString('en-US')} cells with a distant timer | |\n| --- | ---: |`);
const first = await startProcess();
await ask(first, 'serve');
print('heap of a worker without cells, MiB', await heapMib(first));
const beginMs = performance.now();
await setTimers(first);
print('timers set per second', (1_000 * cells) / (performance.now() - beginMs));
print('heap of the worker that has set them, MiB', await heapMib(first));

// The next process has started before the kill, but joins only after it, because it would otherwise get half of the lanes.
const next = await startProcess();
const killMs = performance.now();
first.kill('SIGKILL');
const answeredMs = async (cell: string): Promise<number> => {
  await reminders.at(cell).ping(undefined, PATIENT);
  return performance.now() - killMs;
};
const [times] = await Promise.all([Promise.all(oneCellOfEachLane().map(answeredMs)), ask(next, 'serve')]);
print('from its kill until the next worker has answered a call, ms', Math.min(...times));
print('from its kill until a cell of each lane has answered, ms', Math.max(...times));
await pause(SETTLE_MS);
print('heap of the next worker, MiB', await heapMib(next));
