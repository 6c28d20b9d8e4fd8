// Formats results as Markdown tables.

import { OTHER_CORES_MAX } from '../measure/measure.js';
import type { Spread } from '../measure/medians.js';
import { formatNumber, type Measurement, OURS, PEER } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { type Failure, isFailure } from '../operations/run-scenario.js';
import type { DiskUse } from '../parts/disk-use.js';
import { figuresOf, type RowOutcomes } from './results.js';

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/** A heading that ends with a colon is aligned right. */
export function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const head = headings.map((heading) => heading.replace(/:$/, ''));
  const rule = headings.map((heading) => (heading.endsWith(':') ? '---:' : '---'));
  return [head, rule, ...rows].map(line).join('\n');
}

type Outcomes = { readonly title: string; readonly outcomes: Record<string, object> };

/** Starts the line that a table adds for each failed measurement. */
export const FAILURE_PREFIX = '- Failed: ';

/** Appends a list of the failures and their reasons. */
export function withFailures(text: string, results: readonly Outcomes[]): string {
  const failures = results.flatMap(({ title, outcomes }) =>
    Object.entries(outcomes).flatMap(([column, outcome]) =>
      isFailure(outcome) ? [`${FAILURE_PREFIX}${title} (${column}): \`${outcome.error.replaceAll('`', "'")}\``] : [],
    ),
  );
  return failures.length === 0 ? text : `${text}\n\n${failures.join('\n')}`;
}

/** Formats one figure of two outcomes as `first / second`. */
export const pairOf =
  <T>(first: T | undefined, second: T | undefined) =>
  (format: (figures: T) => string): string =>
    [first, second].map((figures) => (figures === undefined ? 'failed' : format(figures))).join(' / ');

export const times = (ratio: number): string =>
  Number.isFinite(ratio) ? `${ratio.toFixed(ratio < 10 ? 2 : 1)}×` : '–';
export const seconds = (value: number): string => (value < 0.1 ? value.toFixed(3) : formatNumber(value));
export const megabytes = (bytes: number): string => Math.round(bytes / 1e6).toLocaleString('en-US');

/** Returns a function that formats one figure, followed by the range of its runs. */
export const figure =
  <Name extends string>(name: Name, format: (value: number) => string = formatNumber, unit = '') =>
  (figures: { readonly [N in Name]?: number | undefined } & Spread): string => {
    const value: number | undefined = figures[name];
    if (value === undefined) return '–';
    const [least, most] = figures.ranges?.[name]?.map(format) ?? [];
    return `${format(value)}${unit}${least === most ? '' : ` (${least}–${most})`}`;
  };

const cpu = figure('cpuSeconds', seconds);

export const noise = ({ otherCores }: Measurement): string => (otherCores > OTHER_CORES_MAX ? ' (noisy)' : '');
const throughput = (m: Measurement): string => `${figure('perSecond')(m)}${noise(m)}`;

/** A heading, and the function that formats its cells. */
type Column<T> = readonly [heading: string, format: (figures: T) => string];

const cellsOf = <T extends object>(outcome: T | Failure, columns: readonly Column<T>[]): string[] =>
  columns.map(([, format], i) => (isFailure(outcome) ? (i === 0 ? '**failed**' : '–') : format(outcome)));

/** One line for each result and server. */
function longTable<T extends object>(
  heading: string,
  results: readonly { readonly title: string; readonly outcomes: Record<string, T | Failure> }[],
  columns: readonly Column<T>[],
): string {
  const lines = results.flatMap(({ title, outcomes }) =>
    Object.entries(outcomes).map(([server, outcome], i) => [
      i === 0 ? title : '',
      server,
      ...cellsOf(outcome, columns),
    ]),
  );
  return withFailures(table([heading, 'server', ...columns.map(([name]) => `${name}:`)], lines), results);
}

/** One line for each server. Columns without a figure are left out. */
function serversTable<T extends object>(outcomes: Record<string, T | Failure>, all: readonly Column<T>[]): string {
  const columns = all.filter(([, format]) =>
    Object.values(outcomes).some((one) => isFailure(one) || format(one) !== '–'),
  );
  const lines = Object.entries(outcomes).map(([name, outcome]) => [name, ...cellsOf(outcome, columns)]);
  return withFailures(table(['server', ...columns.map(([name]) => `${name}:`)], lines), [
    { title: 'server', outcomes },
  ]);
}

/** Throughput, latency and CPU time. */
export const rowsTable = (rows: readonly RowOutcomes[]): string =>
  longTable<Measurement>('workload', rows, [
    ['requests/s', throughput],
    ['p50 ms', figure('p50Ms')],
    ['p99 ms', figure('p99Ms')],
    ['server CPU µs/request', figure('cpuUs')],
  ]);

export const diskTable = (outcomes: Record<string, DiskUse | Failure>): string =>
  serversTable<DiskUse>(outcomes, [
    ['data MB', figure('liveBytes', megabytes)],
    ['after the fill MB', figure('filledBytes', megabytes)],
    ['after the updates MB', figure('updatedBytes', megabytes)],
    ['whole directory MB', figure('totalBytes', megabytes)],
  ]);

const LARGE_SERVER_CORES = 8;

/** The throughput at which a member with eight cores would run out of CPU, in requests per second. */
function ceiling({ threadUs, memberUs }: Measurement, server: string): number | undefined {
  if (threadUs === undefined || memberUs === undefined) return undefined;
  // Go runs a goroutine on any thread, so the busiest thread of etcd is no limit.
  const us = Math.max(memberUs / LARGE_SERVER_CORES, server === PEER ? 0 : threadUs);
  return Number((1e6 / us).toPrecision(2));
}

/** The busiest thread and member; each cell has Hexkeep's figure and then etcd's. */
export function coresTable(rows: readonly RowOutcomes[]): string {
  const lines = rows.map(({ title, outcomes }) => {
    const [ours, etcd] = [figuresOf(outcomes, OURS), figuresOf(outcomes, PEER)];
    const pair = pairOf(ours, etcd);
    return [
      title,
      pair((m) => formatNumber(m.threadUs)),
      pair((m) => formatNumber(m.memberUs)),
      pairOf(ours && ceiling(ours, OURS), etcd && ceiling(etcd, PEER))(formatNumber),
    ];
  });
  const bound = `upper bound with ${LARGE_SERVER_CORES} cores, requests/s:`;
  return table(['workload', 'busiest thread µs/request:', 'busiest member µs/request:', bound], lines);
}

/** The same bounds as a list. */
export const boundsList = (rows: readonly RowOutcomes[]): string =>
  rows
    .map(({ title, outcomes }) => {
      const [ours, etcd] = [OURS, PEER].map((server) => {
        const figures = figuresOf(outcomes, server);
        return formatNumber(figures && ceiling(figures, server));
      });
      return `- ${title}: ${ours}/s for Hexkeep, and ${etcd}/s for etcd`;
    })
    .join('\n');

/** One line for each operation and build of Hexkeep, with etcd's figures beside its own. */
export function ratioTable(results: readonly OperationResult[]): string {
  const lines = results.flatMap(({ title, outcomes }) =>
    Object.keys(outcomes)
      .filter((server) => server !== PEER)
      .map((server) => {
        const [ours, etcd] = [figuresOf(outcomes, server), figuresOf(outcomes, PEER)];
        const pair = pairOf(ours, etcd);
        const ratio = (name: 'cpuSeconds' | 'wallSeconds'): string =>
          times((ours?.[name] ?? Number.NaN) / (etcd?.[name] ?? Number.NaN));
        return [
          server === OURS ? title : `the same with ${server}`,
          pair(cpu),
          ratio('cpuSeconds'),
          pair(({ wallSeconds }) => seconds(wallSeconds)),
          ratio('wallSeconds'),
          pair(({ peakBytes }) => megabytes(peakBytes)),
        ];
      }),
  );
  return withFailures(
    table(['workload', 'server CPU s:', 'ratio:', 'wall s:', 'ratio:', 'peak RSS MB:'], lines),
    results,
  );
}
