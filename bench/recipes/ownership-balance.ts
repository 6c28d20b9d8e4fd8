// Prints how the ownership recipe balances a Zipf load whose peak moves, and what deploys move. It runs a deterministic
// model, so it needs no cluster and gives the same figures on every machine.

import { benchmark } from '../benchmarks.js';
import { atLeast, whole } from '../options.js';
import { BOUND, coldStart, deploy, movingPeak, type Setup } from './ownership-scenarios.js';

const STEADY_MS = 300_000;
const SHIFT_MS = 600_000;
const JOIN_DELAY_MS = 15_000;

const command = benchmark('ownership-balance')
  .option('--seed <n>', 'seed of the model', atLeast(0), 1)
  .option('--cells <n>', 'number of cells', whole, 10_000)
  .option('--workers <n>', 'number of workers', atLeast(2), 50)
  .option('--skew <n>', 'exponent of the Zipf distribution', Number, 1)
  .option('--rate <n>', 'requests per second', whole, 20_000)
  .parse();
const setup = command.opts<Setup>();
if (setup.cells < setup.workers) command.error('error: --cells must be at least --workers');
if (!(Number.isFinite(setup.skew) && setup.skew >= 0)) command.error('error: --skew must be a number of at least 0');

const row = (...cells: readonly string[]): boolean => process.stdout.write(`| ${cells.join(' | ')} |\n`);

row(
  'load',
  'busiest worker / mean',
  'worker of a hot cell / that cell',
  `above ${BOUND} until`,
  'cells moved per minute',
  'reports',
);
row('---', '---:', '---:', '---:', '---:', '---:');
for (const [name, period] of Object.entries(movingPeak(setup, STEADY_MS, SHIFT_MS))) {
  const { shared, alone, settledMs, movesPerMinute, reportedBytesPerSecond } = period;
  const costs = [`${(100 * movesPerMinute).toFixed(2)} %`, `${(reportedBytesPerSecond / 1_000).toFixed(0)} kB/s`];
  row(name, shared.toFixed(3), alone.toFixed(3), `${settledMs / 1_000} s`, ...costs);
}
process.stdout.write('\n');
row('event', 'moves per cell');
row('---', '---:');
row('cold start', coldStart(setup, 0).toFixed(2));
row('cold start with joinDelayMs', coldStart(setup, JOIN_DELAY_MS).toFixed(2));
row('rolling restart', deploy(setup, 'plain').toFixed(2));
row('rolling restart with restartDelayMs', deploy(setup, 'restart').toFixed(2));
row('rolling replacement with joinDelayMs', deploy(setup, 'surge').toFixed(2));
