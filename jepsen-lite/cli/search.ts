import { randomInt } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { count, counted, shorten } from '../report/format.js';
import type { Coverage } from '../search/branches/coverage.js';
import { columns } from '../search/columns.js';
import { Search, STOP_SIGNALS, type WorldTotals } from '../search/search.js';
import { allWorlds, loadWorld, type World } from '../search/worlds.js';
import { CannotRun, whole } from './options.js';

interface SearchFlags {
  readonly minutes: number;
  readonly worlds?: World[];
  readonly first?: number;
  readonly seeds?: number;
  readonly jobs: number;
  readonly coverage?: boolean;
  readonly out?: string;
  readonly replay?: number;
}

/** What is printed of one seed's anomalies. A replay prints all of them. */
const ANOMALIES_SHOWN = 5;
const ANOMALY_CHARACTERS_SHOWN = 1_000;
/** Random generators use 32 bits of a seed, and some worlds derive larger seeds from it. */
const FIRST_SEED_MAX = 1_000_000_000;

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const namesOf = (worlds: readonly World[]): string => worlds.map(({ name }) => name).join(', ');

export function addSearch(program: Command): void {
  program
    .command('search')
    .summary('search for bugs with new seeds for a given time')
    .description(
      'Runs new seeds of every search world, with equal CPU time for each. It prints each anomaly at once and continues. SIGINT and SIGTERM end it early, with its report.',
    )
    .option('--minutes <number>', 'wall-clock time after which no seed starts', minutesOf, 10)
    .option('--worlds <names>', `comma-separated worlds; default: ${namesOf(allWorlds())}`, worldList)
    .option('--first <seed>', 'the first seed of each world; default: a random one', whole(0))
    .option('--seeds <number>', 'the most seeds of each world', whole(1))
    .option('--jobs <number>', 'number of parallel processes', whole(1), availableParallelism())
    .option('--coverage', 'report the branches that no seed reached, and fail if one is marked as a rare branch')
    .option('--out <folder>', 'write anomalies.txt there, and list the unreached branches in coverage.txt')
    .addOption(
      new Option('--replay <seed>', 'run one seed of one world, and print its trace')
        .argParser(whole(0))
        .conflicts(['minutes', 'first', 'seeds', 'jobs', 'coverage', 'out']),
    )
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite search --minutes 120
  npx jepsen-lite search --minutes 10 --coverage --out report
  npx jepsen-lite search --worlds faults --replay 42`,
    )
    .action(async (flags: SearchFlags) => {
      const isClean = await (flags.replay === undefined ? search(flags) : replay(flags.replay, flags));
      if (!isClean) process.exitCode = 1;
    });
}

function minutesOf(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('A number above 0 is needed.');
}

function worldList(text: string): World[] {
  const all = allWorlds();
  return [...new Set(text.split(',').map((name) => name.trim()))].map((name) => {
    const world = all.find((one) => one.name === name);
    if (world !== undefined) return world;
    throw new InvalidArgumentError(`there is no world "${name}": choose from ${namesOf(all)}.`);
  });
}

async function replay(seed: number, { worlds: [world, ...others] = [] }: SearchFlags): Promise<boolean> {
  if (world === undefined || others.length > 0) throw new CannotRun('--replay: name one world with --worlds');
  const { operations, anomalies } = await (await loadWorld(world))(seed, print);
  for (const anomaly of anomalies) print(`anomaly: ${anomaly}`);
  print(`${counted(operations, 'operation')}, ${counted(anomalies.length, 'anomaly', 'anomalies')}`);
  return anomalies.length === 0;
}

async function search(flags: SearchFlags): Promise<boolean> {
  const { worlds = allWorlds(), first = randomInt(FIRST_SEED_MAX), seeds = Infinity, jobs, minutes, out } = flags;
  const log = out === undefined ? print : openLog(out);
  const coverage = flags.coverage === true ? await loadCoverage() : undefined;
  const onAnomalies = (world: World, seed: number, anomalies: readonly string[]): void =>
    log(failure(world, seed, anomalies));
  const running = new Search({ worlds, first, seeds, jobs, durationMs: minutes * 60_000, coverage, onAnomalies });
  for (const event of [...STOP_SIGNALS, 'exit']) process.on(event, () => void running.stop());
  log(`searching ${namesOf(worlds)} from seed ${first} for ${counted(minutes, 'minute')}`);
  await running.run();
  if (coverage !== undefined) {
    const [summary, unreached] = [coverage.summary(), coverage.unreached().join('\n')];
    if (out === undefined) print(unreached);
    else writeFileSync(join(out, 'coverage.txt'), `${summary}\n\n${unreached}\n`);
    print(`\n${summary}`);
  }
  log(`\n${rates(running.totals)}`);
  return running.totals.every(({ failed }) => failed === 0) && coverage?.hasUnreachedMarks !== true;
}

/** Returns a function that prints, and also writes to a file at once, because a long search may be killed. */
function openLog(folder: string): (text: string) => void {
  const file = join(folder, 'anomalies.txt');
  try {
    mkdirSync(folder, { recursive: true });
    writeFileSync(file, '');
  } catch (error) {
    throw new CannotRun(`--out: ${(error as Error).message}`);
  }
  return (text) => {
    appendFileSync(file, `${text}\n`);
    print(text);
  };
}

/** The parser is a development dependency, so it is loaded only on request. */
async function loadCoverage(): Promise<Coverage> {
  try {
    const { Coverage } = await import('../search/branches/coverage.js');
    return new Coverage(new URL('../../../', import.meta.url));
  } catch (error) {
    throw new CannotRun(`--coverage needs a source checkout with a current build: ${(error as Error).message}`);
  }
}

const failure = ({ name }: World, seed: number, anomalies: readonly string[]): string =>
  [
    `\n${name} seed ${seed} failed:`,
    ...anomalies.slice(0, ANOMALIES_SHOWN).map((anomaly) => `  ${shorten(anomaly, ANOMALY_CHARACTERS_SHOWN)}`),
    `  again: npx jepsen-lite search --worlds ${name} --replay ${seed}`,
  ].join('\n');

function rates(totals: readonly WorldTotals[]): string {
  const row = (name: string, part: readonly WorldTotals[]): string[] => {
    const sum = (field: Exclude<keyof WorldTotals, 'world'>): number => part.reduce((all, one) => all + one[field], 0);
    const minutes = sum('cpuMs') / 60_000;
    const rate = minutes === 0 ? '-' : count(Math.round(sum('operations') / minutes));
    return [name, count(sum('seeds')), count(sum('failed')), count(sum('operations')), minutes.toFixed(2), rate];
  };
  return columns([
    ['world', 'seeds', 'with anomalies', 'operations', 'CPU minutes', 'operations per CPU minute'],
    ...totals.map((one) => row(one.world.name, [one])),
    row('total', totals),
  ]);
}
