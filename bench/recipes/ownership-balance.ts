// Prints how the ownership recipe balances a Zipf load whose peak moves, and what deploys move. It runs a deterministic
// model, so it needs no cluster and gives the same figures on every machine.

import { parseArgs } from 'node:util';
import { BOUND, coldStart, deploy, movingPeak, type Setup } from './ownership-scenarios.js';

const STEADY_MS = 300_000;
const SHIFT_MS = 600_000;
const JOIN_DELAY_MS = 15_000;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    cells: { type: 'string', default: '10000' },
    workers: { type: 'string', default: '50' },
    skew: { type: 'string', default: '1' },
    rate: { type: 'string', default: '20000' },
  },
});

function numberOf(name: keyof Setup, least: number): number {
  const value = Number(values[name]);
  const isWhole = name !== 'skew';
  if (value >= least && (isWhole ? Number.isInteger(value) : Number.isFinite(value))) return value;
  throw new RangeError(`--${name} takes a ${isWhole ? 'whole ' : ''}number of at least ${least}`);
}

const workers = numberOf('workers', 2);
const setup: Setup = {
  seed: numberOf('seed', 0),
  workers,
  cells: numberOf('cells', workers),
  skew: numberOf('skew', 0),
  rate: numberOf('rate', 1),
};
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
