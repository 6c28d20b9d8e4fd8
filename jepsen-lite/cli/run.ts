import { type Command, InvalidArgumentError, Option } from 'commander';
import { REAL_FAULT_KINDS, type RealFaultKind } from '../real/faults.js';
import type { NetworkKind } from '../real/network/types.js';
import { type Phase, type RealRunOptions, runReal } from '../real/run.js';
import { count, counted, duration } from '../report/format.js';
import { Progress } from '../report/progress.js';
import type { RunResult } from '../report/types.js';
import { SimRandom } from '../runtime/random.js';
import { addTo, newTotals, operationsOf, summarize } from '../sim/summary.js';
import { WORKLOADS, workloadNamed } from '../workloads/index.js';
import { cells } from '../workloads/model/profiles.js';
import { register } from '../workloads/register.js';
import type { Workload } from '../workloads/types.js';
import { CannotRun, realFaultsHelp, whole, workloadList, workloadsHelp } from './options.js';
import { checkOutputs, HISTORY_HELP, type OutputFlags, told, writeOutputs } from './output.js';

interface RunFlags extends OutputFlags {
  readonly seconds: number;
  readonly rounds: number;
  readonly seed: number;
  readonly nodes: number;
  readonly partitions: number;
  readonly grows?: boolean;
  readonly workloads?: string[];
  readonly faults?: RealFaultKind[];
  readonly network?: NetworkKind;
  readonly secure?: boolean;
  readonly endpoints?: string;
  readonly services?: string;
  readonly json?: boolean;
}

/** Number of workloads per round if --workloads is not given. */
const WORKLOADS_AT_ONCE = 3;

export function addRun(program: Command): void {
  program
    .command('run')
    .summary('test real processes under real faults')
    .description(
      'Starts a cluster of real kvd processes, or uses a running one (--endpoints), and runs workloads while injecting\nfaults: kills, pauses, network partitions, slow and failing disks, power loss.',
    )
    .option('--seconds <number>', 'how long faults are injected in a round', whole(1), 60)
    .option('--rounds <number>', 'number of consecutive rounds', whole(1), 1)
    .option('--seed <number>', 'seed of the first round; determines faults and workloads', whole(0), 1)
    .option('--nodes <number>', 'number of members', whole(1), 3)
    .option(
      '--partitions <number>',
      'number of partitions; with --endpoints, the number that the cluster has',
      whole(1),
      1,
    )
    .option('--grows', 'start with one partition and let faults split it, up to --partitions')
    .option(
      '--workloads <names>',
      `comma-separated workloads (see below); default: ${WORKLOADS_AT_ONCE} chosen by the seed`,
      workloadList,
    )
    .option('--faults <kinds>', 'comma-separated faults (see below); default: all that are available', realFaults)
    .addOption(
      new Option('--network <kind>', 'how to inject network faults; default: namespaces if available').choices([
        'namespaces',
        'proxies',
      ]),
    )
    .option('--secure', 'enable TLS, authentication and encryption at rest')
    .option('--endpoints <list>', 'use a running cluster: HOST:PORT of each member')
    .option(
      '--services <list>',
      'Docker Compose services of the endpoints, in the same order; enables kills and pauses',
    )
    .option('--html <file>', 'write an HTML report of the first failing round, or else the last')
    .option('--history <file>', `write the histories of that round: ${HISTORY_HELP}`)
    .option('--store <file>', 'store that whole round, for the report command')
    .option('--json', 'end with a line of JSON')
    .addHelpText('after', () => `${workloadsHelp()}\n${realFaultsHelp()}`)
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite run --seconds 30
  npx jepsen-lite run --seconds 60 --partitions 8
  npx jepsen-lite run --seconds 60 --partitions 4 --grows
  npx jepsen-lite run --rounds 30 --seconds 120 --html report.html
  npx jepsen-lite run --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379 --services node1,node2,node3`,
    )
    .action(async (flags: RunFlags) => {
      if (!(await run(flags))) process.exitCode = 1;
    });
}

function realFaults(text: string): RealFaultKind[] {
  return text.split(',').map((name) => {
    const kind = REAL_FAULT_KINDS.find((k) => k === name.trim());
    if (kind !== undefined) return kind;
    throw new InvalidArgumentError(`there is no fault "${name}": choose from ${REAL_FAULT_KINDS.join(', ')}.`);
  });
}

async function run(flags: RunFlags): Promise<boolean> {
  await checkOutputs(flags);
  if (flags.services !== undefined && flags.endpoints === undefined) {
    throw new CannotRun('--services requires --endpoints, in the same order');
  }
  if (flags.grows === true && (flags.endpoints !== undefined || flags.partitions === 1)) {
    throw new CannotRun('--grows requires --partitions of 2 or more, and cannot be used with --endpoints');
  }
  if (flags.secure === true && flags.endpoints !== undefined) {
    throw new CannotRun('--secure cannot be used with --endpoints');
  }
  const totals = newTotals();
  const begin = performance.now();
  let shown: RunResult | undefined;
  for (let round = 0; round < flags.rounds; round++) {
    const result = await runRound(flags, flags.seed + round);
    addTo(totals, summarize(result));
    process.stdout.write(`${told(result)}\n`);
    if (shown === undefined || shown.valid) shown = result;
  }
  if (shown !== undefined) await writeOutputs(shown, flags);
  const minutes = (performance.now() - begin) / 60_000;
  const faults = Object.values(totals.faults).reduce((a, b) => a + b, 0);
  process.stdout.write(
    `\n${counted(flags.rounds, 'round')}, ${count(totals.failed)} with anomalies, ${duration(minutes * 60_000)}, ` +
      `${counted(operationsOf(totals), 'operation')}, ${counted(faults, 'fault')}\n`,
  );
  if (flags.json === true) process.stdout.write(`${JSON.stringify({ ...totals, minutes })}\n`);
  return totals.failed === 0;
}

const NOTES: Readonly<Record<Phase, string | undefined>> = {
  start: 'starting',
  faults: undefined,
  heal: 'healing',
  finish: 'last operations',
  check: 'checking',
};

async function runRound(flags: RunFlags, seed: number): Promise<RunResult> {
  const progress = new Progress({ total: flags.seconds, what: 'seconds', pace: 'clock' });
  const isFirst = seed === flags.seed;
  try {
    const result = await runReal({
      ...optionsOf(flags),
      seed,
      workloads: flags.workloads?.map(workloadNamed) ?? pick(seed, movesKeysByRules(flags)),
      onLimits: (limits) => {
        if (isFirst) progress.aside(() => process.stderr.write(limits.map((l) => `note: ${l}\n`).join('')));
      },
      onProgress: ({ phase, atMs, failures }) => {
        const done = Math.max(0, Math.min(flags.seconds, Math.floor(atMs / 1_000)));
        const note = NOTES[phase];
        progress.update({ done, anomalies: failures, ...(note !== undefined && { note }) });
      },
    });
    return { ...result, again: repeatCommand(flags, seed) };
  } catch (error) {
    throw new CannotRun((error as Error).message);
  } finally {
    progress.stop();
  }
}

function optionsOf(flags: RunFlags): Omit<RealRunOptions, 'seed' | 'workloads'> {
  const list = (text: string): string[] => text.split(',').map((item) => item.trim());
  return {
    seconds: flags.seconds,
    nodes: flags.nodes,
    partitions: flags.partitions,
    clusterKind: flags.endpoints === undefined ? 'processes' : 'compose',
    ...(flags.grows === true && { grows: true }),
    ...(flags.faults !== undefined && { faults: flags.faults }),
    ...(flags.network !== undefined && { network: flags.network }),
    ...(flags.secure === true && { secure: true }),
    ...(flags.endpoints !== undefined && { endpoints: list(flags.endpoints) }),
    ...(flags.services !== undefined && { services: list(flags.services) }),
  };
}

const movesKeysByRules = ({ partitions, faults }: RunFlags): boolean =>
  partitions > 1 && (faults === undefined || faults.includes('reroute'));

/** Picks a round's workloads. If routing rules will change (`isRouted`), includes one whose keys they move. */
function pick(seed: number, isRouted: boolean): Workload[] {
  const random = new SimRandom(seed);
  const left = [...WORKLOADS];
  const picked = Array.from(
    { length: WORKLOADS_AT_ONCE },
    () => left.splice(random.below(left.length), 1)[0] as Workload,
  );
  return isRouted && !picked.includes(register) ? [cells, ...picked.slice(1)] : picked;
}

function repeatCommand(flags: RunFlags, seed: number): string {
  const words = [`npx jepsen-lite run --seed ${seed} --seconds ${flags.seconds}`];
  if (flags.endpoints === undefined) words.push(`--nodes ${flags.nodes}`);
  if (flags.partitions !== 1) words.push(`--partitions ${flags.partitions}`);
  if (flags.grows === true) words.push('--grows');
  if (flags.workloads !== undefined) words.push(`--workloads ${flags.workloads.join(',')}`);
  if (flags.faults !== undefined) words.push(`--faults ${flags.faults.join(',')}`);
  if (flags.network !== undefined) words.push(`--network ${flags.network}`);
  if (flags.secure === true) words.push('--secure');
  if (flags.endpoints !== undefined) words.push(`--endpoints ${flags.endpoints}`);
  if (flags.services !== undefined) words.push(`--services ${flags.services}`);
  return words.join(' ');
}
