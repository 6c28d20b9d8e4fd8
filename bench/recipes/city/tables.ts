// The Markdown tables of the benchmark of the city.

import { percentiles } from '../../measure/latencies.js';
import { failuresOf, type Tally } from './tally.js';

/** A stretch of the run. Its lists have an entry for each process. */
export interface Period {
  readonly tally: Tally;
  readonly seconds: number;
  readonly cpuUs: readonly number[];
  /** The CPU time of everything else on the machine. */
  readonly otherUs: number;
  readonly compactions: number;
}

/** The state at the end of a period. */
export interface Levels {
  readonly busyShare: number;
  readonly residentBytes: readonly number[];
  /** The most that counts against the quota of a member. */
  readonly usedBytes: number;
  /** The folders of all members. */
  readonly diskBytes: number;
}

const row = (cells: readonly (string | number)[]): string => `| ${cells.join(' | ')} |`;
const head = (titles: readonly string[]): string =>
  `${row(titles)}\n${row(titles.map((_, i) => (i ? '---:' : '---')))}`;
const mib = (bytes: number): number => Math.round(bytes / 2 ** 20);
const cores = (us: number, { seconds }: Period): string => (us / 1e6 / seconds).toFixed(2);

function spread(values: number[]): string {
  const { p50, p99 } = percentiles(values);
  return values.length === 0 ? '' : `${p50.toFixed(0)}, ${p99.toFixed(0)}`;
}

export const progressHead = (processes: readonly string[]): string =>
  head([
    'until second',
    'failed',
    'offer p50, p99 ms',
    'timer p50, p99 ms',
    'busy drivers',
    ...processes.map((name) => `${name}: cores, MiB`),
    'compactions',
    'quota used, MiB',
    'disk MiB',
  ]);

export const progressRow = (title: string, period: Period, levels: Levels): string =>
  row([
    title,
    failuresOf(period.tally),
    spread(period.tally.offerMs),
    spread(period.tally.timerLateMs),
    `${Math.round(100 * levels.busyShare)}%`,
    ...period.cpuUs.map((us, i) => `${cores(us, period)}, ${mib(levels.residentBytes[i] ?? 0)}`),
    period.compactions,
    mib(levels.usedBytes),
    mib(levels.diskBytes),
  ]);

export function summary(processes: readonly string[], warmUp: Period, run: Period): string {
  const line = (title: string, figure: (period: Period) => string | number): string =>
    row([title, figure(warmUp), figure(run)]);
  const count = (title: string, name: keyof Tally['counts']): string => line(title, ({ tally }) => tally.counts[name]);
  const failures = new Set([warmUp, run].flatMap(({ tally }) => Object.keys(tally.failures)));
  return [
    head(['', 'warm-up', 'run']),
    line('seconds', ({ seconds }) => Math.round(seconds)),
    line('failed calls, sends and timers', ({ tally }) => failuresOf(tally)),
    line('from a request to its offer: p50, p99 ms', ({ tally }) => spread(tally.offerMs)),
    line('compactions before the quota', ({ compactions }) => compactions),
    line('lateness of timers: p50, p99 ms', ({ tally }) => spread(tally.timerLateMs)),
    line('timers whose lateness was measured', ({ tally }) => tally.timerLateMs.length),
    count('timers run', 'timersRun'),
    count('reports sent', 'reportsSent'),
    count('reports run', 'sendsRun'),
    count('repeated runs of methods', 'repeatedRuns'),
    count('rides requested', 'requests'),
    count('rides finished', 'finished'),
    count('rides cancelled', 'cancelled'),
    count('offers left to expire', 'ignoredOffers'),
    count('drivers who fell silent', 'silences'),
    ...processes.map((name, i) => line(`cores of ${name}`, (period) => cores(period.cpuUs[i] ?? 0, period))),
    line('cores of other processes', (period) => cores(Math.max(0, period.otherUs), period)),
    ...[...failures].map((description) => line(description, ({ tally }) => tally.failures[description] ?? 0)),
  ].join('\n');
}
