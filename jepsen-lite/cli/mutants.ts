import { availableParallelism } from 'node:os';
import Table from 'cli-table3';
import type { Command } from 'commander';
import { MUTANTS } from '../mutants/list/index.js';
import { KEPT, type MutantResult, mutantsNamed, runMutants } from '../mutants/run.js';
import { keptSchedules } from '../mutants/saved-schedules.js';
import { lastSeeds, TABLE_FILE, writeMutantsPage } from '../mutants/table.js';
import { MutantError } from '../mutants/types.js';
import { CannotRun, whole } from './options.js';

interface MutantFlags {
  readonly seedsMax: number;
  readonly jobs: number;
  readonly list?: boolean;
  readonly kept?: boolean;
  readonly write?: boolean;
}

export function addMutants(program: Command): void {
  program
    .command('mutants')
    .summary('check that the simulator finds planted bugs')
    .description(
      `Builds the simulator with each known bug, and runs it until it finds the bug. It begins with the seed in ${TABLE_FILE}, which found the bug last time. The source itself contains no switches for these bugs.`,
    )
    .argument('[names...]', 'mutants to run; default: all')
    .option('--list', 'list the mutants')
    .option('--kept', 'check only that each schedule in jepsen-lite/seeds still reproduces its bug')
    .option(
      '--seeds-max <number>',
      'maximum number of seeds per mutant, besides the one that found it last time',
      whole(0),
      3_000,
    )
    .option('--jobs <number>', 'mutants to test in parallel', whole(1), availableParallelism())
    .option('--write', `write the table of results to ${TABLE_FILE}`)
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite mutants --list
  npx jepsen-lite mutants read-without-quorum hash-ignores-deletes`,
    )
    .action(async (names: string[], flags: MutantFlags) => {
      if (flags.list === true) return list();
      await search(names, flags).catch(cannotRun);
    });
}

/** Turns a MutantError (an unknown name, or no source checkout) into exit code 2. */
function cannotRun(error: unknown): never {
  throw error instanceof MutantError ? new CannotRun(error.message) : error;
}

function list(): void {
  const table = new Table({
    head: ['name', 'layer', 'what'],
    colWidths: [null, null, 80],
    wordWrap: true,
    style: { head: [], border: [] },
  });
  for (const { name, layer, what } of MUTANTS) table.push([name, layer, what]);
  process.stdout.write(`${table.toString()}\n`);
}

async function search(names: readonly string[], flags: MutantFlags): Promise<void> {
  const chosen = names.length > 0 ? mutantsNamed(names) : MUTANTS;
  const onlyKept = flags.kept === true;
  const mutants = onlyKept ? chosen.filter(({ name }) => keptSchedules().some((kept) => kept.mutant === name)) : chosen;
  if (mutants.length === 0) throw new CannotRun('--kept: none of these mutants has a saved schedule');
  const results = await runMutants(mutants, {
    ...(onlyKept ? { seedsMax: 0 } : { seedsMax: flags.seedsMax, lastSeeds: lastSeeds() }),
    parallel: flags.jobs,
    onUnplanted: ({ name }, seed, { message }) =>
      process.stdout.write(`${name}: seed ${seed} also fails without the planted bug: ${message}\n`),
    onProgress: (result, done, total) => {
      const { mutant, status, seconds } = result;
      process.stdout.write(`${done} of ${total} ${mutant.name}: ${describe(result)}, ${seconds.toFixed(0)} s\n`);
      // Write each result immediately, because a long search may be interrupted. A broken mutant keeps its seed.
      if (flags.write === true && !onlyKept && status !== 'broken') writeMutantsPage(result);
    },
  });
  const [missed, broken] = [results.filter((r) => r.status === 'missed'), results.filter((r) => r.status === 'broken')];
  process.stdout.write(
    `\n${results.length - missed.length - broken.length} of ${results.length} planted bugs were found\n`,
  );
  for (const { mutant } of missed) process.stdout.write(`not found: ${mutant.name}: ${mutant.what}\n`);
  if (broken.length > 0) throw new CannotRun(`broken mutants: ${broken.map(({ mutant }) => mutant.name).join(', ')}`);
  if (missed.length > 0) process.exitCode = 1;
}

function describe({ status, seed, checker, anomaly }: MutantResult): string {
  if (status === 'found') return `found by ${checker} (${anomaly})${seed === KEPT ? '' : ` with seed ${seed}`}`;
  return `${status === 'missed' ? 'NOT FOUND' : 'BROKEN'}: ${anomaly}`;
}
