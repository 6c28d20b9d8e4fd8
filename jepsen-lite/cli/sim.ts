import { createWriteStream } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { count, counted, duration, ratio } from '../report/format.js';
import { Progress } from '../report/progress.js';
import { featuresOf } from '../sim/features.js';
import { makePlan, type PlanOptions, PROFILES } from '../sim/plan.js';
import { runSeeds, WORLDS, type WorldKind } from '../sim/pool.js';
import { runPlan } from '../sim/run.js';
import { addTo, newTotals, operationsOf, type SeedSummary, summarize, type Totals } from '../sim/summary.js';
import {
  CannotRun,
  faultList,
  faultsHelp,
  featureList,
  featuresHelp,
  type PlanFlags,
  planOptions,
  typedPlan,
  whole,
  workloadList,
  workloadsHelp,
} from './options.js';
import { page } from './output.js';

interface SimFlags extends PlanFlags {
  readonly first: number;
  readonly seeds: number;
  readonly jobs: number;
  readonly world: WorldKind;
  readonly trace?: string;
  readonly reports?: string;
  readonly stop?: boolean;
  readonly json?: boolean;
}

/** Maximum number of reports written per invocation. */
const REPORTS_MAX = 20;

export function addPlanOptions(command: Command): Command {
  return command
    .option(
      '--features <names>',
      'comma-separated features (see below), or none; default: random, a combination chosen by the seed',
      featureList,
    )
    .addOption(
      new Option(
        '--profile <name>',
        'operations: emptied disks, chains of replacements, concurrent maintenance, and replica moves during key moves; recipes: the workloads of the client recipes',
      ).choices(PROFILES),
    )
    .option(
      '--workloads <names>',
      'comma-separated workloads (see below); default: two chosen by the seed',
      workloadList,
    )
    .option('--faults <kinds>', 'choose faults from these kinds only (see below)', faultList)
    .option('--all-faults', 'use all of those kinds in every run, not a subset')
    .option('--nodes <number>', 'number of members; default: the seed picks 3 or 5', whole(1))
    .option('--safety <seconds>', 'how long faults are injected; default: the seed picks 4 to 9', whole(1))
    .option('--partitions <number>', 'number of partitions; default: the seed picks 1, 2, 4 or 8', whole(1))
    .option('--grows', 'start with one partition and grow to several')
    .option('--short-log', 'compact the Raft log often, to force snapshot transfers; default: half of the seeds')
    .option('--all-limits', 'vary every limit that has a test range, separately for each member, as search does')
    .option('--encrypted', 'enable encryption at rest');
}

export function addSim(program: Command): void {
  const command = program
    .command('sim')
    .summary('simulate many seeds')
    .description(
      'Simulates one cluster per seed, injects faults, and checks the client histories. A seed always produces the same run.',
    )
    .option('--first <seed>', 'the first seed', whole(0), 1)
    .option('--seeds <number>', 'number of seeds', whole(1), 100);
  addPlanOptions(command)
    .option('--jobs <number>', 'number of parallel processes', whole(1), availableParallelism())
    .addOption(
      new Option(
        '--world <kind>',
        'what to simulate, in the order of the choices: whole clusters; the Raft core with membership changes; one group that quiesces and wakes; RPCs between nodes; routing rule changes; replica placement; whole clusters with changing permissions; the Raft core with leader leases',
      )
        .choices(WORLDS)
        .default('cluster'),
    )
    .option('--stop', 'stop at the first anomaly')
    .option('--trace <file>', 'write a full event trace (one seed only)')
    .option('--reports <folder>', 'write an HTML report for each failing seed')
    .option('--json', 'end with a line of JSON')
    .addHelpText('after', () => `${featuresHelp()}\n${workloadsHelp()}\n${faultsHelp()}`)
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite sim --seeds 1000                 a thousand clusters
  npx jepsen-lite sim --features jwt,clocks,join   the same features in every run
  npx jepsen-lite sim --first 42 --seeds 1 --trace trace.txt
  npx jepsen-lite sim --workloads watch --faults compact,crash --stop`,
    )
    .action(async (flags: SimFlags) => {
      const totals = await sim(flags);
      if (totals.failed > 0) process.exitCode = 1;
    });
}

async function sim(flags: SimFlags): Promise<Totals> {
  const plan = planOptions(flags);
  if (flags.world !== 'cluster') refuseForCores(flags);
  if (flags.reports !== undefined) await makeFolder(flags.reports);
  const failed: SeedSummary[] = [];
  const totals = newTotals();
  const begin = performance.now();
  if (flags.trace === undefined) await many(flags, plan, totals, failed);
  else await traced(flags, flags.trace, totals, failed);
  const wallMs = performance.now() - begin;
  process.stdout.write(`${total(totals, wallMs)}\n`);
  if (flags.reports !== undefined) await writeReports(failed.slice(0, REPORTS_MAX), flags, flags.reports);
  if (flags.json === true) process.stdout.write(`${JSON.stringify(jsonSummary(totals, wallMs))}\n`);
  return totals;
}

/** Rejects options that only the `cluster` world uses, rather than ignoring them. */
function refuseForCores(flags: SimFlags): void {
  const [given] = [
    ...typedPlan(flags).map(([name]) => name),
    ...(flags.trace === undefined ? [] : ['--trace']),
    ...(flags.reports === undefined ? [] : ['--reports']),
  ];
  if (given === undefined) return;
  throw new CannotRun(
    `${given} applies only to --world cluster: with --world ${flags.world} only the seeds can be chosen`,
  );
}

const makeFolder = (folder: string): Promise<unknown> =>
  mkdir(folder, { recursive: true }).catch((error: Error) => {
    throw new CannotRun(`--reports: ${error.message}`);
  });

async function many(flags: SimFlags, plan: PlanOptions, totals: Totals, failed: SeedSummary[]): Promise<void> {
  const progress = new Progress({ total: flags.seeds, what: 'seeds' });
  try {
    await runSeeds({
      first: flags.first,
      seeds: flags.seeds,
      jobs: flags.jobs,
      world: flags.world,
      plan,
      stopAtFirst: flags.stop === true,
      onSeed: (summary) => {
        addTo(totals, summary);
        if (!summary.valid) {
          failed.push(summary);
          progress.aside(() => printFailure(summary, flags));
        }
        progress.update({ done: totals.seeds, anomalies: totals.failed });
      },
    });
  } finally {
    progress.stop();
  }
}

async function traced(flags: SimFlags, file: string, totals: Totals, failed: SeedSummary[]): Promise<void> {
  if (flags.seeds !== 1) throw new CannotRun('--trace records a single run: use it with --seeds 1');
  const out = createWriteStream(file);
  const opened = new Promise<void>((resolve, reject) => {
    out.once('open', () => resolve());
    out.once('error', (error) => reject(new CannotRun(`--trace: ${error.message}`)));
  });
  await opened;
  const plan = makePlan(flags.first, planOptions(flags));
  const result = await runPlan(plan, {
    onTrace: (line) => out.write(`${line}\n`),
  });
  await new Promise<void>((resolve) => out.end(resolve));
  const summary = { ...summarize(result), features: featuresOf(plan) };
  addTo(totals, summary);
  if (summary.valid) return;
  failed.push(summary);
  printFailure(summary, flags);
}

function printFailure(summary: SeedSummary, flags: SimFlags): void {
  process.stdout.write(`\nseed ${summary.seed} failed:\n`);
  for (const { workload, checker, name, message } of summary.anomalies.slice(0, 5)) {
    process.stdout.write(`  ${[workload, checker].filter((s) => s !== '').join(', ')}: ${name}: ${message}\n`);
  }
  if (summary.features?.length) process.stdout.write(`  features: ${summary.features.join(', ')}\n`);
  const again =
    flags.world === 'cluster'
      ? replayCommand(summary.seed, flags)
      : `npx jepsen-lite sim --world ${flags.world} --first ${summary.seed} --seeds 1`;
  process.stdout.write(`  again: ${again}\n`);
}

/** The command that replays the seed. */
export function replayCommand(seed: number, flags: PlanFlags): string {
  return ['npx jepsen-lite replay', seed, ...typedPlan(flags).flat()].join(' ');
}

function total(totals: Totals, wallMs: number): string {
  const faults = Object.values(totals.faults).reduce((a, b) => a + b, 0);
  const features = Object.entries(totals.features)
    .map(([name, runs]) => `${name} ${count(runs)}`)
    .sort();
  return [
    '',
    `${counted(totals.seeds, 'seed')}, ${count(totals.failed)} with anomalies`,
    `${duration(totals.simulatedMs)} simulated in ${duration(wallMs)}: ${ratio(totals.simulatedMs / wallMs)} times as fast as real time, ${ratio(totals.simulatedMs / Math.max(1, totals.cpuMs))} on a core`,
    `${counted(operationsOf(totals), 'operation')}, ${counted(faults, 'fault')} of ${counted(Object.keys(totals.faults).length, 'kind')}`,
    ...(features.length > 0 ? [`runs with each feature: ${features.join(', ')}`] : []),
  ].join('\n');
}

function jsonSummary(totals: Totals, wallMs: number): object {
  const { simulatedMs, cpuMs, ...rest } = totals;
  return { ...rest, simulatedMs: Math.round(simulatedMs), cpuMs: Math.round(cpuMs), realMs: Math.round(wallMs) };
}

async function writeReports(failed: readonly SeedSummary[], flags: SimFlags, folder: string): Promise<void> {
  for (const { seed } of failed) {
    const result = await runPlan(makePlan(seed, planOptions(flags)));
    const file = join(folder, `seed-${seed}.html`);
    await writeFile(file, await page({ ...result, again: replayCommand(seed, flags) }));
    process.stdout.write(`report: ${file}\n`);
  }
}
