import { appendFile } from 'node:fs/promises';
import Table from 'cli-table3';
import type { Command } from 'commander';
import { MiB } from '../../src/constants/units.js';
import { QUARTER_SAMPLES_MIN } from '../real/soak/flatness.js';
import type { Judged } from '../real/soak/resources.js';
import { type SoakRound, soak } from '../real/soak/soak.js';
import { counted, duration } from '../report/format.js';
import { outcomes, outcomeText } from '../report/verdict.js';
import { workloadNamed } from '../workloads/index.js';
import { CannotRun, whole, workloadList, workloadsHelp } from './options.js';
import { checkOutputs, checkWritable, HISTORY_HELP, type OutputFlags, told, writeOutputs } from './output.js';

interface SoakFlags extends OutputFlags {
  readonly minutes: number;
  readonly roundSeconds: number;
  readonly seed: number;
  readonly partitions: number;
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
      'Starts three kvd processes with TLS, authentication, encryption, partitions and a continuous backup, and runs rounds\nof workloads and faults on them. They hold more data than their caches. Every round must be free of anomalies,\nrepairs and unexplained elections, restores must equal the recorded states, and memory, open files and disk use must\nbe flat in the second half. It stops at the first failure.',
    )
    .option('--minutes <number>', 'start no round after this time', whole(1), 120)
    .option('--round-seconds <number>', 'how long faults are injected in a round', whole(1), 60)
    .option('--seed <number>', 'determines faults and workloads', whole(0), 1)
    .option('--partitions <number>', 'number of partitions', whole(1), 4)
    .option('--pause-ms <number>', 'mean pause of a client between two operations', whole(1), 400)
    .option('--workloads <names>', 'comma-separated workloads of every round; default: all take turns', workloadList)
    .option('--samples <file>', "append each round's resources and statistics as a line of JSON")
    .option('--keep <dir>', "after a failure, copy the members' logs and data and the backup to this directory")
    .option('--html <file>', 'write an HTML report of the failing round')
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
    const { result, restored, atMs } = round;
    totals.rounds++;
    totals.operations += outcomes(result).all;
    totals.faults += result.faults.length;
    totals.restores += restored.length;
    totals.ms = atMs;
    totals.isValid = result.valid;
    print(roundText(round));
    if (flags.samples !== undefined) await appendFile(flags.samples, `${JSON.stringify(sampleOf(round))}\n`);
    if (result.valid) return;
    const failed = { ...result, again: `npx jepsen-lite ${process.argv.slice(2).join(' ')}` };
    print(told(failed));
    await writeOutputs(failed, flags);
  };
  const judged = await soak({
    ...flags,
    workloads: flags.workloads?.map(workloadNamed),
    onLimits: (limits) => process.stderr.write(limits.map((limit) => `note: ${limit}\n`).join('')),
    onRound,
  }).catch((error: Error) => {
    throw new CannotRun(error.message);
  });
  if (totals.isValid) print(`\n${resourcesText(judged)}`);
  const growing = judged.filter(({ verdict }) => verdict === 'grows').map(({ name }) => name);
  const clean = isJudged(judged) ? 'no anomaly, and flat resources' : 'no anomaly, but too short to judge resources';
  const growth = growing.length > 0 ? `GROWTH of ${growing.join(', ')}` : clean;
  print(
    `\n${counted(totals.rounds, 'round')}, ${duration(totals.ms)}, ${counted(totals.operations, 'operation')}, ` +
      `${counted(totals.faults, 'fault')}, ${counted(totals.restores, 'restore')}: ${totals.isValid ? growth : 'FAILED'}`,
  );
  return totals.isValid && growing.length === 0;
}

function roundText({ number, atMs, result, elections, sizes, restored, resources }: SoakRound): string {
  const names = result.workloads.map(({ name }) => name).join(', ');
  const lines = [
    `round ${number} at ${duration(atMs)} (${names}): ${outcomeText(outcomes(result))}; ${counted(result.faults.length, 'fault')}`,
    `new leaders: ${elections.transfers} by transfer, ${elections.afterFaults} after faults, ${elections.unexplained.length} unexplained`,
    `${Math.round(sizes.valueBytes / MiB)} MiB of values; a member's caches hold ${Math.round(sizes.cacheBytes / MiB)} MiB`,
    Object.entries(resources)
      .map((entry) => entry.join(' '))
      .join(', '),
    ...restored.map((revision) => `a restore to revision ${revision} equals the recorded state`),
  ];
  return lines.filter((line) => line !== '').join('\n  ');
}

const sampleOf = ({ number, atMs, result, elections, sizes, restored, resources }: SoakRound): object => ({
  round: number,
  seconds: Math.round(atMs / 1_000),
  resources,
  ...sizes,
  elections,
  ownMemoryMiB: Math.round(process.memoryUsage.rss() / 2 ** 20),
  restored,
  faults: result.faults.map(({ kind, what }) => `${kind} ${what}`),
  checked: Object.fromEntries(result.workloads.map(({ name, verdicts }) => [name, verdicts.map(({ stats }) => stats)])),
});

const isJudged = (judged: readonly Judged[]): boolean => judged.every(({ verdict }) => verdict !== 'unknown');

function resourcesText(judged: readonly Judged[]): string {
  if (!isJudged(judged))
    return `The resources were not judged: that needs ${QUARTER_SAMPLES_MIN} rounds in each of the last two quarters.`;
  const head = ['median of', 'third quarter', 'fourth quarter', 'verdict'];
  const table = new Table({ head, style: { head: [], border: [], compact: true } });
  table.push(...judged.map(({ name, before, after, verdict }) => [name, before.toFixed(1), after.toFixed(1), verdict]));
  return table.toString();
}
