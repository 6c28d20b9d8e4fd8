import { appendFile, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import Table from 'cli-table3';
import type { Command } from 'commander';
import { SMALLEST_BYTES } from '../../cli/kvd/memory-limit.js';
import { MiB } from '../../src/constants/units.js';
import { QUARTER_SAMPLES_MIN } from '../real/soak/flatness.js';
import { type SoakRound, soak } from '../real/soak/soak.js';
import type { Trend } from '../real/soak/trends.js';
import { counted, duration, ratio } from '../report/format.js';
import { outcomes, outcomeText } from '../report/verdict.js';
import { workloadNamed } from '../workloads/index.js';
import { CannotRun, whole, workloadList, workloadsHelp } from './options.js';
import { checkOutputs, checkWritable, HISTORY_HELP, type OutputFlags, told, writeOutputs } from './output.js';

/** What docs/guide/sizing.md asks for with logins, encryption, backups and several partitions together. */
const MEMORY_LIMIT_MIB = 384;

interface SoakFlags extends OutputFlags {
  readonly minutes: number;
  readonly roundSeconds: number;
  readonly seed: number;
  readonly partitions: number;
  readonly memoryLimitMib: number;
  readonly pauseMs: number;
  readonly workloads?: string[];
  readonly samples?: string;
  readonly keep?: string;
}

export function addSoak(program: Command): void {
  program
    .command('soak')
    .summary('test one real cluster for hours, with every feature enabled')
    .description(
      'Starts three kvd processes with TLS, authentication, encryption, partitions and a continuous backup, and runs rounds\nof workloads and faults on them. They hold more data than their caches. An anomaly, a repair or a wrong restore stops\nthe test. It also fails, but continues, if a member is unavailable or exceeds its memory limit, or if an election is\nunexplained. Memory, descriptors, disk use and the cost of requests must not have grown by the end.',
    )
    .option('--minutes <number>', 'start no round after this time', whole(1), 120)
    .option('--round-seconds <number>', 'how long faults are injected in a round', whole(1), 60)
    .option('--seed <number>', 'determines faults and workloads', whole(0), 1)
    .option('--partitions <number>', 'number of partitions', whole(1), 4)
    .option('--memory-limit-mib <number>', "each member's memory limit", whole(SMALLEST_BYTES / MiB), MEMORY_LIMIT_MIB)
    .option('--pause-ms <number>', 'mean pause of a client between two operations', whole(1), 400)
    .option('--workloads <names>', 'comma-separated workloads of every round; default: all take turns', workloadList)
    .option('--samples <file>', "append each round's figures, faults and metrics as a line of JSON")
    .option(
      '--keep <dir>',
      "after a failure, save the failing rounds, the members' logs and data and the backup in this directory",
    )
    .option('--html <file>', 'write an HTML report of the round that stopped the test')
    .option('--history <file>', `write the histories of that round: ${HISTORY_HELP}`)
    .option('--store <file>', 'store that whole round, for the report command')
    .addHelpText('after', workloadsHelp)
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite soak --minutes 120 --samples soak.jsonl --keep failed --html failed.html
  npx jepsen-lite soak --minutes 2 --round-seconds 20`,
    )
    .action(async (flags: SoakFlags) => {
      if (!(await run(flags))) process.exitCode = 1;
    });
}

const print = (line: string): void => void process.stdout.write(`${line}\n`);

async function run(flags: SoakFlags): Promise<boolean> {
  await checkOutputs(flags);
  await checkWritable({ '--samples': flags.samples, '--keep': flags.keep });
  const totals = { rounds: 0, operations: 0, faults: 0, restores: 0, ms: 0, isValid: true };
  const onRound = async (round: SoakRound): Promise<void> => {
    const { result, restored = [], atMs, violations } = round;
    totals.rounds++;
    totals.operations += outcomes(result).all;
    totals.faults += result.faults.length;
    totals.restores += restored.length;
    totals.ms = atMs;
    totals.isValid = result.valid;
    print(roundText(round));
    if (flags.samples !== undefined) await appendFile(flags.samples, `${JSON.stringify(sampleOf(round))}\n`);
    if (result.valid && violations.length === 0) return;
    const again = `npx jepsen-lite ${process.argv.slice(2).join(' ')}`;
    const failed = { ...result, failures: [...result.failures, ...violations], valid: false, again };
    if (flags.keep !== undefined) {
      await mkdir(flags.keep, { recursive: true });
      await writeOutputs(failed, { store: join(flags.keep, `round-${round.number}.json`) });
    }
    if (result.valid) return;
    print(told(failed));
    await writeOutputs(failed, flags);
  };
  const { trends, violations } = await soak({
    ...flags,
    workloads: flags.workloads?.map(workloadNamed),
    onLimits: (limits) => process.stderr.write(limits.map((limit) => `note: ${limit}\n`).join('')),
    onRound,
  }).catch((error: Error) => {
    throw new CannotRun(error.message);
  });
  print(['', trendsText(trends), ...violations.map(violationText)].join('\n'));
  const isClean = totals.isValid && violations.length === 0;
  const clean = isJudged(trends) ? 'clean' : 'clean, but too short to judge growth';
  print(
    `\n${counted(totals.rounds, 'round')}, ${duration(totals.ms)}, ${counted(totals.operations, 'operation')}, ` +
      `${counted(totals.faults, 'fault')}, ${counted(totals.restores, 'restore')}: ${isClean ? clean : 'FAILED'}`,
  );
  return isClean;
}

const violationText = (violation: string): string => `FAILED: ${violation}`;

const valuesText = (values: Readonly<Record<string, number>>): string =>
  Object.entries(values)
    .map(([name, value]) => `${name} ${ratio(value)}`)
    .join(', ');

function roundText(round: SoakRound): string {
  const { number, atMs, result, elections, sizes, memory, restored = [], figures = {} } = round;
  const { probes, undisturbed, failed, waitMs, recoveryMs } = round.availability;
  const names = result.workloads.map(({ name }) => name).join(', ');
  const lines = [
    `round ${number} at ${duration(atMs)} (${names}): ${outcomeText(outcomes(result))}; ${counted(result.faults.length, 'fault')}`,
    `new leaders: ${elections.transfers} by transfer, ${elections.afterFaults} after faults, ${elections.unexplained.length} unexplained`,
    `${Math.round(sizes.valueBytes / MiB)} MiB of values; a member's caches hold ${Math.round(sizes.cacheBytes / MiB)} MiB`,
    `${undisturbed} of ${probes} probes outside faults: ${failed} failed, longest wait ${duration(waitMs)}; longest recovery ${duration(recoveryMs)}`,
    `starved of CPU for ${Math.round(100 * round.starvedShare)}% of the time`,
    `peak memory (MiB): ${valuesText(memory.peaksMiB)}; the bound is ${memory.boundMiB}`,
    ...Object.entries(figures).map(([kind, values]) => `${kind}: ${valuesText(values)}`),
    ...restored.map((revision) => `a restore to revision ${revision} equals the recorded state`),
    ...round.violations.map(violationText),
  ];
  return lines.join('\n  ');
}

const sampleOf = ({ result, ...round }: SoakRound): object => ({
  ...round,
  ownMemoryMiB: Math.round(process.memoryUsage.rss() / MiB),
  faults: result.faults,
  checked: Object.fromEntries(result.workloads.map(({ name, verdicts }) => [name, verdicts.map(({ stats }) => stats)])),
});

const isJudged = (trends: readonly Trend[]): boolean => trends.every(({ verdict }) => verdict !== 'unknown');

function trendsText(trends: readonly Trend[]): string {
  const head = ['median in quarter', '1', '2', '3', '4', 'bound', 'verdict'];
  const table = new Table({ head, style: { head: [], border: [], compact: true } });
  const cell = (value: number): string => (Number.isNaN(value) ? '' : ratio(value));
  table.push(...trends.map(({ name, medians, bound, verdict }) => [name, ...[...medians, bound].map(cell), verdict]));
  return `${table}${isJudged(trends) ? '' : `\nA verdict needs ${QUARTER_SAMPLES_MIN} rounds in each quarter.`}`;
}
