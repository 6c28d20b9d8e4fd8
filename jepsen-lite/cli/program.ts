import { Command, CommanderError } from 'commander';
import { VERSION } from '../../src/version.js';
import { addMutants } from './mutants.js';
import { CannotRun } from './options.js';
import { addPower } from './power.js';
import { addReplay } from './replay.js';
import { addReport } from './report.js';
import { addRestores } from './restores.js';
import { addRun } from './run.js';
import { addSearch } from './search.js';
import { addSim } from './sim.js';
import { addSoak } from './soak.js';
import { addSyscalls } from './syscalls.js';

const ABOUT =
  'Tries to break Hexkeep: injects faults into clusters under client load, records every request and response, and checks the history for consistency violations.';

const AFTER = `
Examples:
  npx jepsen-lite sim --seeds 20        twenty simulated clusters, in less than a minute
  npx jepsen-lite replay 7 --html page.html
                                        one seed, step by step, with an HTML report
  npx jepsen-lite run --seconds 30      real processes

Exit codes: 0 no anomalies, 1 anomalies found, 2 could not run.
See docs/jepsen-lite.md for how it works. Run "jepsen-lite COMMAND --help" for a command's options.`;

export async function main(argv: readonly string[]): Promise<void> {
  const program = new Command('jepsen-lite')
    .description(ABOUT)
    .addHelpText('after', AFTER)
    .version(VERSION)
    .exitOverride()
    .showHelpAfterError('(use --help to list the commands)');
  for (const add of [
    addSim,
    addSearch,
    addRun,
    addSoak,
    addPower,
    addSyscalls,
    addRestores,
    addReplay,
    addMutants,
    addReport,
  ])
    add(program);
  for (const command of program.commands) command.exitOverride().showHelpAfterError('(use --help for usage)');
  try {
    await program.parseAsync([...argv]);
  } catch (error) {
    process.exitCode = exitCode(error);
  }
}

function exitCode(error: unknown): number {
  // Commander has already printed the error. Asking for help is not an error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  const text = error instanceof CannotRun ? error.message : ((error as Error).stack ?? String(error));
  process.stderr.write(`jepsen-lite: ${text}\n`);
  return 2;
}
