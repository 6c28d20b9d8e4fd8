// Formats results as Markdown tables.

import { BLOCK_MS_MIN, type Cost } from '../measure/cost.js';
import { OTHER_CORES_MAX } from '../measure/measure.js';
import { formatNumber, type Measurement, OURS, PEER } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { isFailure } from '../operations/run-scenario.js';
import { figuresOf, type RowOutcomes } from './results.js';
import { growthOf, OPERATION_TARGETS, ROW_TARGETS, type Verdict, verdicts } from './targets.js';

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/** A heading that ends with a colon is aligned right. */
function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const head = headings.map((heading) => heading.replace(/:$/, ''));
  const rule = headings.map((heading) => (heading.endsWith(':') ? '---:' : '---'));
  return [head, rule, ...rows].map(line).join('\n');
}

type Outcomes = { readonly title: string; readonly outcomes: Record<string, object> };

/** Appends a list of the failures and their reasons. */
function withFailures(text: string, results: readonly Outcomes[]): string {
  const failures = results.flatMap(({ title, outcomes }) =>
    Object.entries(outcomes).flatMap(([column, outcome]) =>
      isFailure(outcome) ? [`- Failed: ${title} (${column}): \`${outcome.error.replaceAll('`', "'")}\``] : [],
    ),
  );
  return failures.length === 0 ? text : `${text}\n\n${failures.join('\n')}`;
}

/** Formats one figure of two outcomes as `first / second`. */
const pairOf =
  <T>(first: T | undefined, second: T | undefined) =>
  (format: (figures: T) => string): string =>
    [first, second].map((figures) => (figures === undefined ? 'failed' : format(figures))).join(' / ');

const times = (ratio: number): string => (Number.isFinite(ratio) ? `${ratio.toFixed(ratio < 10 ? 2 : 1)}×` : '–');
const seconds = (value: number): string => (value < 0.1 ? value.toFixed(3) : formatNumber(value));
const cpu = (cost: Cost): string => seconds(cost.cpuSeconds);
const wall = (cost: Cost): string => seconds(cost.wallSeconds);
const peak = (cost: Cost): string => Math.round(cost.peakBytes / 1e6).toLocaleString('en-US');

function block(cost: Cost | undefined): string {
  if (cost?.blockMs === undefined) return '–';
  return cost.blockMs < BLOCK_MS_MIN ? `< ${BLOCK_MS_MIN}` : cost.blockMs.toLocaleString('en-US');
}

const verdictWord = (isMet: boolean | undefined): string => {
  if (isMet === undefined) return 'unknown';
  return isMet ? 'met' : '**missed**';
};
const verdictCell = (all: readonly Verdict[]): string =>
  all.map(({ text, isMet }) => `${text}: ${verdictWord(isMet)}`).join('; ');

export const rowVerdicts = ({ name, outcomes }: RowOutcomes): Verdict[] =>
  verdicts(ROW_TARGETS[name], figuresOf(outcomes, OURS), figuresOf(outcomes, PEER));
export const operationVerdicts = ({ name, outcomes }: OperationResult): Verdict[] =>
  verdicts(OPERATION_TARGETS[name], figuresOf(outcomes, OURS), figuresOf(outcomes, PEER));

function titleOf({ title, outcomes }: RowOutcomes): string {
  const isNoisy = [OURS, PEER].some((server) => (figuresOf(outcomes, server)?.otherCores ?? 0) > OTHER_CORES_MAX);
  return isNoisy ? `${title} (noisy)` : title;
}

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

/** Throughput and latency; each cell has Hexkeep's figure and then etcd's. */
export function rowsTable(rows: readonly RowOutcomes[]): string {
  const lines = rows.map((row) => {
    const [ours, etcd] = [figuresOf(row.outcomes, OURS), figuresOf(row.outcomes, PEER)];
    const pair = pairOf(ours, etcd);
    return [
      titleOf(row),
      pair((m) => formatNumber(m.perSecond)),
      throughputRatio(ours, etcd),
      ...(['p50Ms', 'p99Ms', 'cpuUs', 'generatorUs'] as const).map((figure) => pair((m) => formatNumber(m[figure]))),
      verdictCell(rowVerdicts(row)),
    ];
  });
  const headings = ['work', 'ops/s:', 'ratio:', 'p50 ms:', 'p99 ms:', 'server CPU µs/op:', 'generator µs/op:'];
  return withFailures(table([...headings, 'target'], lines), rows);
}

/** One-shot operations; each cell has Hexkeep's figure and then etcd's. */
export function operationsTable(results: readonly OperationResult[]): string {
  const lines = results.map((result) => {
    const [ours, etcd] = [figuresOf(result.outcomes, OURS), figuresOf(result.outcomes, PEER)];
    const pair = pairOf(ours, etcd);
    const ratio = times((ours?.cpuSeconds ?? Number.NaN) / (etcd?.cpuSeconds ?? Number.NaN));
    return [
      result.title,
      pair(cpu),
      ratio,
      pair(wall),
      pair(peak),
      block(ours),
      verdictCell(operationVerdicts(result)),
    ];
  });
  const headings = ['operation', 'CPU s:', 'ratio:', 'wall s:', 'peak RSS MB:', 'longest block ms:', 'target'];
  return withFailures(table(headings, lines), results);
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

/** One line for each operation and server. */
export function costTable(results: readonly OperationResult[]): string {
  const lines = results.flatMap(({ title, outcomes }) =>
    Object.entries(outcomes).map(([server, cost]) =>
      isFailure(cost)
        ? [title, server, '**failed**', '–', '–', '–']
        : [title, server, cpu(cost), wall(cost), peak(cost), block(cost)],
    ),
  );
  const headings = ['operation', 'server', 'CPU s:', 'wall s:', 'peak RSS MB:', 'longest block ms:'];
  return withFailures(table(headings, lines), results);
}
