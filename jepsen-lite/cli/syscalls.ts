import { randomInt } from 'node:crypto';
import { type Command, Option } from 'commander';
import { CALLS, FILE_KINDS, SITES } from '../real/disk/call-sites.js';
import type { Injection, Round, Verdict } from '../real/syscalls/faulted-cluster.js';
import { COUNTED_CALLS_MAX, countedCalls, failSystemCalls } from '../real/syscalls/run.js';
import { count, counted, duration, shorten } from '../report/format.js';
import { CannotRun, whole } from './options.js';

interface SyscallFlags {
  readonly failures: number;
  readonly minutes?: number;
  readonly seed?: number;
  readonly calls?: readonly string[];
  readonly files?: readonly string[];
  readonly keep?: string;
}

const EXIT_TEXT_MAX = 300;

const flagValueOf = (file: string): string => file.toLowerCase().replace(' ', '-');
const print = (line: string): void => void process.stdout.write(`${line}\n`);

export function addSyscalls(program: Command): void {
  program
    .command('syscalls')
    .summary('test real processes while single system calls fail')
    .description(
      "Runs the model's workload against three kvd processes with TLS, a login and more data than their caches hold. On one member, the nth open, read, write or sync of a kind of file fails. For up to 3 s, some or all of the next ones may fail too. Every response must match the model, the replicas must agree, the other two members must keep serving, and the member must serve again with no more than a restart. It needs Linux and a C compiler.",
    )
    .option(
      '--failures <number>',
      `stop after this many failed calls, counting at most ${COUNTED_CALLS_MAX} for each injection`,
      whole(1),
      1_000,
    )
    .option('--minutes <number>', 'stop after this time at the latest', whole(1))
    .option('--seed <number>', "seed for the first cluster's settings, requests and faults (default: random)", whole(0))
    .addOption(new Option('--calls <names...>', 'fail only these calls').choices(CALLS))
    .addOption(new Option('--files <kinds...>', 'fail only calls on these files').choices(FILE_KINDS.map(flagValueOf)))
    .option('--keep <folder>', "after an anomaly, copy the logs and the member's data to this folder")
    .addHelpText(
      'after',
      `
To test another build of the server, set HEXKEEP_KVD to its dist/cli/kvd.cjs.

Examples:
  npx jepsen-lite syscalls
  npx jepsen-lite syscalls --calls write sync --files manifest --failures 50`,
    )
    .action(async (flags: SyscallFlags) => {
      if (!(await run(flags))) process.exitCode = 1;
    });
}

function describe({ call, nth, file, error, every, failed }: Injection): string {
  const pattern = ['once', 'from then on'][every] ?? `for one call in ${every}`;
  return `${file} ${call} ${nth} ${error} ${pattern}${every > 0 ? ` (${count(failed)} failed)` : ''}`;
}

const failedCalls = (injections: readonly Injection[]): number =>
  injections.reduce((sum, { failed }) => sum + failed, 0);

function printInjections(all: readonly Injection[]): void {
  print('\ncall   file         failed calls  injections by error');
  for (const { call, file } of SITES) {
    const here = all.filter((one) => one.call === call && one.file === file);
    if (here.length === 0) continue;
    const errors = [...new Set(here.map(({ error }) => error))].sort();
    const byError = errors.map((error) => `${error} ${here.filter((one) => one.error === error).length}`);
    print(`${call.padEnd(7)}${file.padEnd(13)}${count(failedCalls(here)).padStart(12)}  ${byError.join(', ')}`);
  }
  const distinct = new Set(all.map(({ call, file, error }) => `${call} ${file} ${error}`)).size;
  print(
    `\n${counted(failedCalls(all), 'failed call')} (${count(countedCalls(all))} counted) in ` +
      `${counted(all.length, 'injection')}, ${distinct} distinct by call, file and error`,
  );
}

async function run({
  failures,
  minutes,
  seed = randomInt(2 ** 31),
  calls,
  files,
  keep,
}: SyscallFlags): Promise<boolean> {
  const sites = SITES.filter(
    ({ call, file }) => (calls?.includes(call) ?? true) && (files?.includes(flagValueOf(file)) ?? true),
  );
  const rounds: Round[] = [];
  const verdicts: Verdict[] = [];
  const beginMs = performance.now();
  const elapsed = (): string => duration(performance.now() - beginMs);
  const onRound = (round: Round): void => {
    rounds.push(round);
    print(`${elapsed()}, ${round.phase}: ${round.injections.map(describe).join('; ')}`);
    for (const exit of round.exits) print(`  ${shorten(exit, EXIT_TEXT_MAX)}`);
  };
  const onVerdict = (verdict: Verdict): void => {
    verdicts.push(verdict);
    print(`${elapsed()}, seed ${verdict.seed} (${verdict.setup}): ${counted(verdict.operations, 'response')} checked`);
    for (const anomaly of verdict.anomalies) print(`ANOMALY: ${anomaly}`);
  };
  print(`starting with seed ${seed}`);
  const limitMs = minutes === undefined ? undefined : minutes * 60_000;
  await failSystemCalls({ failures, limitMs, seed, sites, keep, onRound, onVerdict }).catch((error: Error) => {
    throw new CannotRun(error.message);
  });
  printInjections(rounds.flatMap(({ injections }) => injections));
  const bad = verdicts.filter(({ anomalies }) => anomalies.length > 0).length;
  const operations = verdicts.reduce((sum, verdict) => sum + verdict.operations, 0);
  print(
    `${counted(verdicts.length, 'cluster')}, ${bad} with anomalies, ${counted(operations, 'response')}, ` +
      `${counted(rounds.flatMap(({ exits }) => exits).length, 'exit')} of the member, ${elapsed()}`,
  );
  return bad === 0;
}
