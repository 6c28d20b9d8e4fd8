// The table of all workloads with which docs/benchmarks.md begins, and the README's selection from it.

import type { Cost } from '../measure/cost.js';
import type { Spread } from '../measure/medians.js';
import { formatNumber, type Measurement, OURS, PEER } from '../measure/result-table.js';
import { DEFAULT_KEYS } from '../operations/operation.js';
import type { Failure } from '../operations/run-scenario.js';
import type { DiskUse } from '../parts/disk-use.js';
import { type Aspect, captionOf, count, measuredWith, runsOf } from './conditions.js';
import { type Comparison, type Conditions, figuresOf, hasFixedRate, type RowResults } from './results.js';
import { figure, megabytes, noise, pairOf, seconds, table, times, withFailures } from './tables.js';

/** How one kind of workload is shown and compared. */
interface Metric<T> {
  readonly format: (figures: T) => string;
  /** The figure that `cost` is computed from. */
  readonly name: keyof T & string;
  /** Less is better. */
  readonly cost: (figures: T) => number;
  readonly words?: readonly [better: string, worse: string];
  readonly cpu?: (figures: T) => number | undefined;
  readonly p99?: (figures: T) => string;
}

const LATENCY: Metric<Measurement> = {
  format: (m) => `${figure('p50Ms', formatNumber, ' ms')(m)}${noise(m)}`,
  name: 'p50Ms',
  cost: ({ p50Ms }) => p50Ms,
  cpu: ({ cpuUs }) => cpuUs,
  p99: ({ p99Ms }) => formatNumber(p99Ms),
};
const THROUGHPUT: Metric<Measurement> = {
  ...LATENCY,
  format: (m) => `${figure('perSecond', formatNumber, '/s')(m)}${noise(m)}`,
  name: 'perSecond',
  cost: ({ perSecond = Number.NaN }) => 1 / perSecond,
};
const ELAPSED: Metric<Cost> = {
  format: figure('wallSeconds', seconds, ' s'),
  name: 'wallSeconds',
  cost: ({ wallSeconds }) => wallSeconds,
  cpu: ({ cpuSeconds }) => cpuSeconds,
};
const size = (name: keyof DiskUse): Metric<DiskUse> => ({
  format: figure(name, megabytes, ' MB'),
  name,
  cost: (use) => use[name],
  words: ['smaller', 'larger'],
});

interface Result<T> {
  readonly name: string;
  readonly title: string;
  readonly outcomes: Record<string, T | Failure>;
}

interface Line extends Result<object> {
  readonly part: Conditions | RowResults;
  readonly cells: readonly string[];
}

const HEADINGS = ['workload', 'Hexkeep:', 'etcd:', 'Hexkeep is:', 'CPU ratio:', 'p99 ms:'];

/** The page tells its readers to ignore smaller differences. */
const SIGNIFICANT_RATIO = 1.2;

/** A single run has no range. */
function rangesOverlap(name: string, ours: Spread | undefined, etcd: Spread | undefined): boolean {
  const [a, b] = [ours?.ranges?.[name], etcd?.ranges?.[name]];
  return a !== undefined && b !== undefined && a[0] <= b[1] && b[0] <= a[1];
}

/** A gain is not a win if the ranges of the runs overlap. A loss needs only the medians. */
function verdict(
  costRatio: number,
  doRangesOverlap: boolean,
  [better, worse]: readonly [string, string] = ['faster', 'slower'],
): string {
  if (!Number.isFinite(costRatio) || costRatio === 0) return '–';
  if (Math.max(costRatio, 1 / costRatio) < SIGNIFICANT_RATIO) return 'about the same';
  if (costRatio > 1) return `**${times(costRatio)} ${worse}**`;
  return doRangesOverlap ? 'within the noise' : `${times(1 / costRatio)} ${better}`;
}

function lineOf<T extends object>(part: Line['part'], result: Result<T>, metric: Metric<T>): Line {
  const [ours, etcd] = [figuresOf(result.outcomes, OURS), figuresOf(result.outcomes, PEER)];
  const ratio = (of: Metric<T>['cpu']): number =>
    ((ours && of?.(ours)) ?? Number.NaN) / ((etcd && of?.(etcd)) ?? Number.NaN);
  const cells = [
    ...[ours, etcd].map((figures) => (figures === undefined ? '**failed**' : metric.format(figures))),
    verdict(ratio(metric.cost), rangesOverlap(metric.name, ours, etcd), metric.words),
    times(ratio(metric.cpu)),
    metric.p99 === undefined ? '–' : pairOf(ours, etcd)(metric.p99),
  ];
  return { ...result, part, cells };
}

const rowLines = (part: RowResults): Line[] =>
  part.rows.map((row) => lineOf(part, row, hasFixedRate(row) ? LATENCY : THROUGHPUT));

const DISK_ROWS = [
  ['filledBytes', 'data after the fill'],
  ['updatedBytes', 'data after updates and a compaction'],
  ['totalBytes', 'whole directory, with the Raft log'],
] as const;

type Group = readonly [heading: string, lines: readonly Line[]];

/** The parts of the default report. */
function groupsOf({ small, production, 'hard-cases': hard, failover, disk }: Comparison): Group[] {
  const group = <P>(
    name: string,
    part: P | undefined,
    about: (part: P) => string,
    lines: (part: P) => Line[],
  ): Group => (part === undefined ? [`**${name}**: not measured`, []] : [`**${name}**${about(part)}`, lines(part)]);
  return [
    group('Main workloads', small, ({ keys }) => `: ${count(keys)} keys`, rowLines),
    group(
      'TLS and authentication',
      production,
      (p) => `: ${count(p.keys)} keys, ${count(p.connections)} connections`,
      rowLines,
    ),
    group(
      'Hard cases',
      hard,
      ({ keys }) => (keys === DEFAULT_KEYS ? '' : `: ${keys / DEFAULT_KEYS} times the stated sizes`),
      (part) => part.operations.map((operation) => lineOf(part, operation, ELAPSED)),
    ),
    group('Failover', failover, () => '', rowLines),
    group(
      'Disk use',
      disk,
      ({ keys }) => `: ${count(keys)} pods`,
      (part) => DISK_ROWS.map(([name, title]) => lineOf(part, { name, title, outcomes: part.outcomes }, size(name))),
    ),
  ];
}

/** The failover has rounds of its own, so the number and length of runs do not apply to it. */
const aspectsOf = ({ failover, production }: Comparison): Aspect<Line>[] => [
  ({ part }) => measuredWith(part),
  ({ part }) => (part === failover ? undefined : `${runsOf(part)}.`),
  ({ part }) =>
    part !== failover && 'warmUp' in part
      ? `Steady loads run for ${part.seconds} s after ${part.warmUp} s of warm-up.`
      : undefined,
  ({ part }) => (part === production ? `The Go client is ${production.client}.` : undefined),
];

export function overview(comparison: Comparison): string {
  const groups = groupsOf(comparison);
  const all = groups.flatMap(([, lines]) => lines);
  const { text, marksOf } = captionOf(all, aspectsOf(comparison));
  const rows = groups.flatMap(([heading, lines]) => [
    HEADINGS.map((_, i) => (i === 0 ? heading : '')),
    ...lines.map((line) => [`${line.title}${marksOf(line)}`, ...line.cells]),
  ]);
  return `${withFailures(table(HEADINGS, rows), all)}\n\n${text}`;
}

/** The rows of the README, with their titles there. */
const HEADLINES: Readonly<Record<string, string>> = {
  put64: 'puts',
  get64: 'linearizable gets',
  'go-put': "puts with TLS, authentication and etcd's Go client",
  'go-first-puts': "the same in a new cluster's first seconds",
  'cold-mix': 'a Kubernetes-shaped mix, first 9,000 requests',
  'warm-mix': 'its next 9,000 requests',
  fill: 'a bulk fill',
  gap: 'time without writes after `kill -9` of the leader',
};
const HEADLINE_COLUMNS = 4;

export function headlines(comparison: Comparison): string {
  const all = groupsOf(comparison).flatMap(([, lines]) => lines);
  const lines = Object.keys(HEADLINES).flatMap((name) => all.filter((line) => line.name === name));
  const { text, marksOf } = captionOf(lines, [({ part }) => measuredWith(part)]);
  const rows = lines.map((line) =>
    [`${HEADLINES[line.name]}${marksOf(line)}`, ...line.cells].slice(0, HEADLINE_COLUMNS),
  );
  return `${table(HEADINGS.slice(0, HEADLINE_COLUMNS), rows)}\n\n${text}`;
}
