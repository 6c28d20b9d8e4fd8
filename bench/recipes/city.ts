// Runs the dispatcher of the guide for a whole city, in worker and gateway processes. See docs/benchmarks.md.

import { Client } from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { benchmark } from '../benchmarks.js';
import { machineCpuUs, processCpuUs, residentBytes } from '../measure/cpu.js';
import { diskBytes } from '../measure/disk.js';
import { atLeast, positive, whole } from '../options.js';
import { Ledger } from './city/ledger.js';
import { type MemberOptions, startMembers, storeUseOf } from './city/members.js';
import { Area, type Plan } from './city/plan.js';
import { Child, type Command } from './city/processes.js';
import { type Period, progressHead, progressRow, summary } from './city/tables.js';
import { addTally, emptyTally, failuresOf, type Tally } from './city/tally.js';
import { TimerProbe } from './city/timer-probe.js';

type Figure = 'drivers' | 'rides' | 'minutes' | 'warmUp' | 'every' | 'workers' | 'gateways' | 'timerCells';

const options = benchmark('city')
  .option('--drivers <n>', 'number of drivers', atLeast(100), 10_000)
  .option('--rides <n>', 'rides requested a second', positive, 50)
  .option('--minutes <n>', 'length of the run, after the warm-up', positive, 5)
  .option('--warm-up <seconds>', 'length of the warm-up; the drivers come online in its first quarter', positive, 120)
  .option('--every <seconds>', 'time between two rows of the first table', positive, 30)
  .option('--members <n>', 'number of members', whole, 1)
  .option('--partitions <n>', 'number of partitions, over which cells and drivers are spread (automatic)', whole)
  .option('--quota-mib <n>', 'space quota of a member, which compacts when three quarters are used', whole, 2_048)
  .option('--tls', 'use TLS on all connections, and log in as a user with a password', false)
  .option('--workers <n>', 'number of processes that serve cells', whole, 1)
  .option('--gateways <n>', 'number of processes that make the calls of drivers and riders', whole, 1)
  .option('--timer-cells <n>', 'number of random positions in whose cells the timers are measured', whole, 40)
  .parse()
  .opts<Record<Figure, number> & MemberOptions>();
/** The last fares have this long to be billed. */
const BILLING_MS_MAX = 30_000;

await using stack = new AsyncDisposableStack();
const { cluster, access } = await startMembers(stack, options);
const { drivers, rides, gateways } = options;
const plan: Plan = { access, drivers, rides, gateways, arrivalMs: (1_000 * options.warmUp) / 4 };

using client = new Client(access);
const probe = new TimerProbe();
await probe.start(client, new Area(drivers), options.timerCells);

const children = [
  ...Array.from({ length: options.workers }, (_, i) => new Child('worker', i, plan)),
  ...Array.from({ length: gateways }, (_, i) => new Child('gateway', i, plan)),
  new Child('billing', 0, plan),
];
using _children = {
  [Symbol.dispose]: (): void => {
    for (const child of children) child[Symbol.dispose]();
  },
};
const names = [...cluster.members.map((_, i) => `member ${i + 1}`), ...children.map(({ name }) => name), 'benchmark'];
const pids = [...cluster.pids, ...children.map(({ pid }) => pid), process.pid];
const ledger = new Ledger();

/** Adds the answers of all processes to `tally`, and resolves to the number of busy drivers. */
async function askAll(command: Command | undefined, tally: Tally): Promise<number> {
  const answers = await Promise.all(children.map((child) => child.ask(command)));
  for (const answer of answers) {
    addTally(tally, answer.tally);
    ledger.add(answer);
  }
  addTally(tally, { ...emptyTally(), timerLateMs: probe.take() });
  return answers.reduce((sum, { busyDrivers }) => sum + busyDrivers, 0);
}

const readCounters = async () => ({
  atMs: performance.now(),
  cpuUs: pids.map(processCpuUs),
  machineUs: machineCpuUs(),
  ...(await storeUseOf(access)),
});
type Counters = Awaited<ReturnType<typeof readCounters>>;

function periodBetween(before: Counters, now: Counters, tally: Tally): Period {
  const cpuUs = now.cpuUs.map((us, i) => us - (before.cpuUs[i] ?? 0));
  const otherUs = cpuUs.reduce((rest, us) => rest - us, now.machineUs - before.machineUs);
  const compactions = now.compactions - before.compactions;
  return { tally, seconds: (now.atMs - before.atMs) / 1_000, cpuUs, otherUs, compactions };
}

/** Lets the load run until `endSecond` after `beginMs`, and prints a row for each step. */
async function phase(suffix: string, beginMs: number, startSecond: number, endSecond: number): Promise<Period> {
  const [start, total] = [await readCounters(), emptyTally()];
  let before = start;
  for (let second = startSecond; second < endSecond;) {
    const tally = emptyTally();
    // A short remainder joins the last row.
    second = endSecond - second < 1.5 * options.every ? endSecond : second + options.every;
    await pause(Math.max(0, beginMs + 1_000 * second - performance.now()));
    const busyShare = (await askAll('observe', tally)) / drivers;
    const now = await readCounters();
    const levels = {
      busyShare,
      residentBytes: pids.map((pid) => residentBytes(pid)),
      usedBytes: now.usedBytes,
      diskBytes: diskBytes(cluster.folder),
    };
    console.log(progressRow(`${Math.round(second)}${suffix}`, periodBetween(before, now, tally), levels));
    addTally(total, tally);
    before = now;
  }
  return periodBetween(start, before, total);
}

await askAll(undefined, emptyTally());
const firstTally = emptyTally();
await askAll('start', firstTally);
const beginMs = performance.now();
console.log(`${drivers} drivers, ${rides} rides a second\n\n${progressHead(names)}`);
const warmUp = await phase(' (warm-up)', beginMs, 0, options.warmUp);
addTally(warmUp.tally, firstTally);
const run = await phase('', beginMs, options.warmUp, options.warmUp + 60 * options.minutes);

probe.stop();
await askAll('stop', run.tally);
const billingEndMs = performance.now() + BILLING_MS_MAX;
do {
  await pause(1_000);
  await askAll('observe', emptyTally());
} while (!ledger.isBalanced && performance.now() < billingEndMs);

console.log(`\n${summary(names, warmUp, run)}\n\n${ledger.verdict}`);
if (!ledger.isBalanced || failuresOf(run.tally) > 0) process.exitCode = 1;
