// Formats the results as the sections of docs/benchmarks.md.

import { formatNumber, OURS } from '../measure/result-table.js';
import { machine } from '../report/sections.js';
import { table, times } from '../report/tables.js';
import { type Cost, type Part, type Point, ROLES, select } from './results.js';
import { ROW_NAMES, type RowName, WORKLOADS } from './workloads.js';

/** The page shows the costs of these cluster sizes. */
const [SMALL, LARGE] = [3, 12];

const distinct = <T>(values: readonly T[]): T[] => [...new Set(values)];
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

/** The points of each workload and server, in the order of the tables. */
const seriesOf = (points: readonly Point[]): { row: RowName; server: string; series: Point[] }[] =>
  ROW_NAMES.flatMap((row) =>
    serversOf(points).map((server) => ({ row, server, series: select(points, { row, server }) })),
  ).filter(({ series }) => series.length > 0);

const valueAt = (series: readonly Point[], members: number): number =>
  select(series, { members })[0]?.value ?? Number.NaN;

function throughputTable(all: readonly Point[], part: Part): string {
  const points = select(all, { part });
  const sizes = sizesOf(points);
  const [first = SMALL, last = LARGE] = sizes.length > 1 ? [sizes[0], sizes.at(-1)] : [];
  const gainOf = (series: readonly Point[]): string => times(valueAt(series, last) / valueAt(series, first));
  return table(
    ['workload, client', ...sizes.map((n) => `${n} members:`), `${last} against ${first}:`],
    seriesOf(points).map(({ row, server, series }) => [
      titleOf(row, server),
      ...sizes.map((members) => spread(select(series, { members })[0], 1_000)),
      gainOf(series),
    ]),
  );
}

const percent = (fraction: number): string => `${Math.round(100 * fraction)}%`;

/** `withTraffic` adds what each member sends to its peers. */
export function costsTable(points: readonly Point[], withTraffic = true): string {
  const costCell = (cost: Cost | undefined): string => {
    if (cost === undefined) return '–';
    const traffic = withTraffic ? [cost.frames.toFixed(3), Math.round(cost.bytes)] : [];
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
  const traffic = withTraffic ? ', and frames and bytes sent to peers,' : '';
  return `Cells show the utilization of a member's event loop, and its CPU µs${traffic} for each request of the whole cluster.\n\n${table(headings, rows)}`;
}

const capacityTable = (points: readonly Point[]): string =>
  table(
    ['server', 'members:', 'partitions:', 'data, in quotas of one member:'],
    points.map((point) => [point.server, String(point.members), String(point.partitions ?? '–'), spread(point, 1)]),
  );

/** The conditions and the table of one part. */
export function partSection(all: readonly Point[], part: Part): string {
  const points = select(all, { part });
  if (points.length === 0) return 'Not measured.';
  const conditions = distinct(points.map(({ run, method }) => `Measured ${machine(run)}: ${method}.`)).join('\n');
  if (part === 'capacity') return `${conditions}\n\n${capacityTable(points)}`;
  return `${conditions}\nCells show thousands of requests per second, converted to a whole core.\n\n${throughputTable(all, part)}`;
}

export const scaleOutSections = (points: readonly Point[]): Record<string, string> => ({
  emulated: partSection(points, 'emulated'),
  'member-costs': costsTable(
    [SMALL, LARGE].flatMap((members) => select(points, { part: 'emulated', server: OURS, members })),
    false,
  ),
  quotas: partSection(points, 'quotas'),
  capacity: partSection(points, 'capacity'),
});
