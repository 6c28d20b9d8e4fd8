// Formats results as Markdown tables.

import { BLOCK_MS_MIN, type Cost } from '../measure/cost.js';
import { OTHER_CORES_MAX } from '../measure/measure.js';
import { formatNumber, type Measurement, OURS, PEER } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { type Failure, isFailure } from '../operations/run-scenario.js';
import { figuresOf, type RowOutcomes } from './results.js';
import { growthOf, type Verdict } from './targets.js';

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
function withFailures(text: string, results: readonly Outcomes[]): string {
  const failures = results.flatMap(({ title, outcomes }) =>
    Object.entries(outcomes).flatMap(([column, outcome]) =>
      isFailure(outcome) ? [`${FAILURE_PREFIX}${title} (${column}): \`${outcome.error.replaceAll('`', "'")}\``] : [],
    ),
  );
  return failures.length === 0 ? text : `${text}\n\n${failures.join('\n')}`;
}

/** Formats one figure of two outcomes as `first / second`. */
const pairOf =
  <T>(first: T | undefined, second: T | undefined) =>
  (format: (figures: T) => string): string =>
    [first, second].map((figures) => (figures === undefined ? 'failed' : format(figures))).join(' / ');

export const times = (ratio: number): string =>
  Number.isFinite(ratio) ? `${ratio.toFixed(ratio < 10 ? 2 : 1)}×` : '–';
const seconds = (value: number): string => (value < 0.1 ? value.toFixed(3) : formatNumber(value));
const cpu = (cost: Cost): string => seconds(cost.cpuSeconds);
const wall = (cost: Cost): string => seconds(cost.wallSeconds);
export const megabytes = (bytes: number): string => Math.round(bytes / 1e6).toLocaleString('en-US');
const peak = (cost: Cost): string => megabytes(cost.peakBytes);

function block(cost: Cost | undefined): string {
  if (cost?.blockMs === undefined) return '–';
  return cost.blockMs < BLOCK_MS_MIN ? `< ${BLOCK_MS_MIN}` : cost.blockMs.toLocaleString('en-US');
}

const verdictWord = (isMet: boolean | undefined): string => {
  if (isMet === undefined) return 'unknown';
  return isMet ? 'met' : '**missed**';
};

export function targetsTable(all: readonly Verdict[]): string {
  const lines = all.map(({ work, target, measured, unit, isMet }) => [
    work,
    target,
    measured === undefined ? '–' : `${formatNumber(measured)}${unit}`,
    verdictWord(isMet),
  ]);
  return table(['workload', 'target', 'measured:', 'result'], lines);
}

const isNoisy = (outcomes: RowOutcomes['outcomes'], server: string): boolean =>
  (figuresOf(outcomes, server)?.otherCores ?? 0) > OTHER_CORES_MAX;

const titleOf = ({ title, outcomes }: RowOutcomes): string =>
  [OURS, PEER].some((server) => isNoisy(outcomes, server)) ? `${title} (noisy)` : title;

const throughputRatio = (ours: Measurement | undefined, etcd: Measurement | undefined): string =>
  times((ours?.perSecond ?? Number.NaN) / (etcd?.perSecond ?? Number.NaN));

/** The README's table; each cell has Hexkeep's figure and then etcd's. */
export function headlineTable(rows: readonly RowOutcomes[]): string {
  const lines = rows.map((row) => {
    const [ours, etcd] = [figuresOf(row.outcomes, OURS), figuresOf(row.outcomes, PEER)];
    const cell = (figure: keyof Measurement): string =>
      (ours ?? etcd) !== undefined && (ours ?? etcd)?.[figure] === undefined
        ? '–'
        : pairOf(ours, etcd)((m) => formatNumber(m[figure]));
    return [titleOf(row), cell('perSecond'), throughputRatio(ours, etcd), cell('p50Ms'), cell('p99Ms'), cell('cpuUs')];
  });
  return table(['workload', 'requests/s:', 'ratio:', 'p50 ms:', 'p99 ms:', 'server CPU µs/request:'], lines);
}

/** A heading, and the function that formats its cells. */
export type Column<T> = readonly [heading: string, format: (figures: T) => string];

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

/** One line for each outcome. `heading` says what their names are. */
export function outcomesTable<T extends object>(
  heading: string,
  outcomes: Record<string, T | Failure>,
  columns: readonly Column<T>[],
): string {
  const lines = Object.entries(outcomes).map(([name, outcome]) => [name, ...cellsOf(outcome, columns)]);
  return withFailures(table([heading, ...columns.map(([name]) => `${name}:`)], lines), [{ title: heading, outcomes }]);
}

/** Throughput, latency and CPU time. */
export const rowsTable = (rows: readonly RowOutcomes[]): string =>
  longTable<Measurement>('workload', rows, [
    ['requests/s', (m) => `${formatNumber(m.perSecond)}${m.otherCores > OTHER_CORES_MAX ? ' (noisy)' : ''}`],
    ['p50 ms', (m) => formatNumber(m.p50Ms)],
    ['p99 ms', (m) => formatNumber(m.p99Ms)],
    ['server CPU µs/request', (m) => formatNumber(m.cpuUs)],
    ['generator µs/request', (m) => formatNumber(m.generatorUs)],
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

/** Operations at two sizes; each cell has the figure for the smaller size and then for the larger. */
export function scalingTable(results: readonly OperationResult[]): string {
  const lines = results.map((result) => {
    const pair = pairOf(figuresOf(result.outcomes, 'small'), figuresOf(result.outcomes, 'large'));
    const { ratio = Number.NaN, isMet } = growthOf(result);
    return [result.title, pair(cpu), times(ratio), pair(wall), pair(peak), pair(block), verdictWord(isMet)];
  });
  const headings = ['operation', 'CPU s:', 'growth:', 'wall s:', 'peak RSS MB:', 'longest block ms:', 'target'];
  return withFailures(table(headings, lines), results);
}

export const costTable = (results: readonly OperationResult[]): string =>
  longTable<Cost>('operation', results, [
    ['CPU s', cpu],
    ['wall s', wall],
    ['peak RSS MB', peak],
    ['longest block ms', block],
  ]);
