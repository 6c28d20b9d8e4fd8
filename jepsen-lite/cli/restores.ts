import type { Command } from 'commander';
import { counted, duration } from '../report/format.js';
import { whole } from './options.js';

interface RestoresFlags {
  readonly first: number;
  readonly seeds: number;
  readonly restores: number;
  readonly real?: boolean;
}

export function addRestores(program: Command): void {
  program
    .command('restores')
    .summary('test clients that keep running across restores')
    .description(
      'Keeps owners, locks, queues, caches and watches running while the cluster is restored from its continuous backup to\nrandom earlier points. No stale write may be accepted, no token may go back, and all work must resume.',
    )
    .option('--first <number>', 'the first seed', whole(0), 1)
    .option('--seeds <number>', 'number of seeds', whole(1), 1)
    .option('--restores <number>', 'number of restores for each seed', whole(1), 2)
    .option('--real', 'use real kvd and kvctl processes instead of the simulator')
    .addHelpText(
      'after',
      `
Examples:
  npx jepsen-lite restores --seeds 500
  npx jepsen-lite restores --real`,
    )
    .action(async (flags: RestoresFlags) => {
      if (!(await run(flags))) process.exitCode = 1;
    });
}

async function run({ first, seeds, restores, real = false }: RestoresFlags): Promise<boolean> {
  const runSeed = real
    ? (await import('../restores/real.js')).restoreRealCluster
    : (await import('../restores/simulated.js')).simulateRestores;
  const totals = new Map<string, number>();
  const begin = performance.now();
  let failed = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const problems = await runSeed(seed, restores).then(
      ({ anomalies, stats }) => {
        for (const [name, count] of Object.entries(stats)) totals.set(name, (totals.get(name) ?? 0) + count);
        return anomalies.map(({ name, message }) => `${name}: ${message}`);
      },
      (error: Error) => [error.message],
    );
    for (const problem of problems) process.stdout.write(`seed ${seed}: ${problem}\n`);
    if (problems.length > 0) failed++;
  }
  process.stdout.write(
    `${[...totals].map(([name, count]) => `${name} ${count}`).join(', ')}\n` +
      `${counted(seeds, 'seed')}, ${failed} failed, ${duration(performance.now() - begin)}\n`,
  );
  return failed === 0;
}
