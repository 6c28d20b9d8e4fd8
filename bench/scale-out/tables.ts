// Formats the results as the sections of docs/benchmarks.md.

import { formatNumber, OURS } from '../measure/result-table.js';
import { captionOf, distinct, machine } from '../report/conditions.js';
import { table, times } from '../report/tables.js';
import { type Cost, PARTS, type Part, type Point, ROLES, select } from './results.js';
import { ROW_NAMES, type RowName, WORKLOADS } from './workloads.js';

const [SMALL, LARGE] = [3, 12];

export const sizesOf = (points: readonly Point[]): number[] =>
  distinct(select(points, {}).map(({ members }) => members));
export const serversOf = (points: readonly Point[]): string[] => distinct(points.map(({ server }) => server));

const titleOf = (row: RowName, server: string): string =>
  `${WORKLOADS[row].title}, ${WORKLOADS[row].client}${server === OURS ? '' : ` (${server})`}`;

function spread(point: Point | undefined, unit: number): string {
  if (point === undefined) return '–';
  const { value, values, refusal } = point;
  const [middle, least, most] = [value, Math.min(...values), Math.max(...values)].map((n) => formatNumber(n / unit));
  return `${middle}${values.length > 1 ? ` (${least}–${most})` : ''}${refusal === undefined ? '' : ' refused'}`;
}

/** The points of each workload, server and part, in the order of the tables. */
const seriesOf = (points: readonly Point[]): { row: RowName; server: string; part: Part; series: Point[] }[] =>
  ROW_NAMES.flatMap((row) =>
    serversOf(points).flatMap((server) =>
      PARTS.map((part) => ({ row, server, part, series: select(points, { row, server, part }) })),
    ),
  ).filter(({ series }) => series.length > 0);

const valueAt = (series: readonly Point[], members: number): number =>
  select(series, { members })[0]?.value ?? Number.NaN;

const ASPECTS = [({ run, method }: Point): string => `Measured ${machine(run)}: ${method}.`];

/** The rows of one workload are adjacent, so that its methods can be compared. */
function throughputSection(points: readonly Point[]): string {
  const sizes = sizesOf(points);
  const [first = SMALL, last = LARGE] = sizes.length > 1 ? [sizes[0], sizes.at(-1)] : [];
  const { text, marksOf } = captionOf(points, ASPECTS);
  const rows = seriesOf(points).map(({ row, server, part, series }) => [
    titleOf(row, server),
    `${part}${distinct(series.map(marksOf)).join('')}`,
    ...sizes.map((members) => spread(select(series, { members })[0], 1_000)),
    times(valueAt(series, last) / valueAt(series, first)),
  ]);
  const headings = ['workload, client', 'method', ...sizes.map((n) => `${n} members:`), `${last} against ${first}:`];
  return `Cells show thousands of requests per second, converted to a whole core.\n\n${table(headings, rows)}\n\n${text}`;
}

const percent = (fraction: number): string => `${Math.round(100 * fraction)}%`;

export function costsTable(points: readonly Point[]): string {
  const costCell = (cost: Cost | undefined): string => {
    if (cost === undefined) return '–';
    const traffic = [cost.frames.toFixed(3), Math.round(cost.bytes)];
    return [percent(cost.busy), formatNumber(cost.us), ...traffic].join(', ');
  };
  const rows = seriesOf(points).flatMap(({ row, server, series }) =>
    series.map(({ members, p50Ms, p99Ms, costs }, i) => [
      i === 0 ? titleOf(row, server) : '',
      String(members),
      `${formatNumber(p50Ms)}, ${formatNumber(p99Ms)}`,
      ...ROLES.map((role) => costCell(costs?.[role])),
    ]),
  );
  const headings = [
    'workload, client',
    'members:',
    'p50, p99 ms:',
    "sequencer's member:",
    'other leaders:',
    'followers:',
  ];
  return `Cells show the utilization of a member, its CPU µs, and frames and bytes sent to peers, for each request of the whole cluster.\n\n${table(headings, rows)}`;
}

function capacitySection(points: readonly Point[]): string {
  const { text, marksOf } = captionOf(points, ASPECTS);
  const lines = points.map(
    (point) =>
      `- ${point.members} members${point.server === OURS ? '' : ` of ${point.server}`} with ${point.partitions ?? '–'} partitions hold ${spread(point, 1)} times the quota of one.${marksOf(point)}`,
  );
  return `${lines.join('\n')}\n\n${text}`;
}

/** The conditions and the table of one part. */
export function partSection(all: readonly Point[], part: Part): string {
  const points = select(all, { part });
  if (points.length === 0) return 'Not measured.';
  return part === 'capacity' ? capacitySection(points) : throughputSection(points);
}

export const scaleOutSections = (points: readonly Point[]): Record<string, string> => ({
  throughput: throughputSection(points.filter(({ part }) => part !== 'capacity')),
  capacity: partSection(points, 'capacity'),
});
