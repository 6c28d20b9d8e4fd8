import type { Command } from 'commander';
import { losePower, type PowerRound } from '../real/power.js';
import { counted, duration } from '../report/format.js';
import { CannotRun, whole } from './options.js';

interface PowerFlags {
  readonly rounds: number;
  readonly seed: number;
  readonly switches?: boolean;
}

export function addPower(program: Command): void {
  program
    .command('power')
    .summary('test real processes under power loss')
    .description(
      'Starts three kvd processes under write load, then simulates a power failure of all three, which discards unsynced\nwrites. After each round the members restart; they must agree and hold every acknowledged write. The load overwrites\nand compacts, so that failures hit garbage collection. Every third round hits the conversion to segments. Other failures\nhappen just after LevelDB switches to a new log, and lose the tail of the old log while keeping the new one.',
    )
    .option('--rounds <number>', 'number of power failures', whole(1), 10)
    .option('--seed <number>', 'seed for the timing of the failures', whole(0), 1)
    .option('--switches', 'always fail just after a log switch')
    .addHelpText(
      'after',
      `
To test another build of the server, set HEXKEEP_KVD to its dist/cli/kvd.cjs.

Examples:
  npx jepsen-lite power --rounds 100
  npx jepsen-lite power --rounds 3 --switches`,
    )
    .action(async (flags: PowerFlags) => {
      if (!(await run(flags))) process.exitCode = 1;
    });
}

async function run({ rounds, seed, switches = false }: PowerFlags): Promise<boolean> {
  const done: PowerRound[] = [];
  const begin = performance.now();
  const onRound = (round: PowerRound): void => {
    done.push(round);
    process.stdout.write(
      `round ${round.round + 1}: ${counted(round.writes, 'write')}, cut ${round.cut}: ${round.lost.join('; ')}\n`,
    );
    if (round.anomaly !== undefined) process.stdout.write(`ANOMALY: ${round.anomaly}\n`);
  };
  await losePower({ rounds, seed, onlySwitches: switches, onRound }).catch((error: Error) => {
    throw new CannotRun(error.message);
  });
  const bad = done.filter(({ anomaly }) => anomaly !== undefined).length;
  const writes = done.reduce((sum, round) => sum + round.writes, 0);
  const atSwitch = done.filter((round) => round.atSwitch).length;
  process.stdout.write(
    `\n${counted(done.length, 'round')}, ${atSwitch} of them after a log switch, ${bad} with anomalies, ` +
      `${counted(writes, 'acknowledged write')}, ${duration(performance.now() - begin)}\n`,
  );
  return bad === 0;
}
