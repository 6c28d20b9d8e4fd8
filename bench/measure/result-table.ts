// Formats results as a Markdown table, for both the terminal and the documentation.

import { medians, type Spread } from './medians.js';

export interface Measurement extends Spread {
  readonly perSecond: number | undefined;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cpuUs: number | undefined;
  /** CPU time per operation of the busiest member, and of the busiest thread of any member. */
  readonly memberUs?: number | undefined;
  readonly threadUs?: number | undefined;
  /** CPU time of the load generator per operation. */
  readonly generatorUs?: number | undefined;
  readonly otherCores: number;
}

export const OURS = 'hexkeep';
export const PEER = 'etcd';
export const OURS_ENCRYPTED = `${OURS}, encrypted disk`;
/** Table name of the Hexkeep build that `--against` selects. */
export const OTHER_BUILD = 'the other build';

export interface RowResult {
  readonly title: string;
  /** Measurements by server name, Hexkeep first. The reference server's name is `etcd`. */
  readonly results: ReadonlyMap<string, readonly Measurement[]>;
}

/** The medians of several measurements, and the worst disturbance among them. */
export const middle = (all: readonly Measurement[]): Measurement => ({
  ...medians(all),
  otherCores: Math.max(...all.map((m) => m.otherCores)),
});

const NOISE = 0.3;

export function formatNumber(value: number | undefined): string {
  if (value === undefined || Number.isNaN(value)) return '–';
  if (value >= 100) return Math.round(value).toLocaleString('en-US');
  return value >= 10 ? value.toFixed(1) : value.toFixed(2);
}

/** One line of progress. */
export function describeMeasurement(m: Measurement): string {
  const [ops, p50, p99, cpu, own] = [m.perSecond, m.p50Ms, m.p99Ms, m.cpuUs, m.generatorUs].map(formatNumber);
  const others = m.otherCores.toFixed(2);
  return `${ops} ops/s, p50 ${p50} ms, p99 ${p99} ms, ${cpu} µs CPU/op, generator ${own} µs/op, others ${others} cores`;
}

/**
 * Compares throughput, or latency if the row has no throughput; above 1 Hexkeep is faster. Appends the ratio of CPU per
 * operation.
 */
function ratio(ours: Measurement | undefined, theirs: Measurement | undefined): string {
  if (ours === undefined || theirs === undefined) return '–';
  const speed =
    ours.perSecond !== undefined && theirs.perSecond !== undefined
      ? `${(ours.perSecond / theirs.perSecond).toFixed(2)}× ops`
      : `${(theirs.p50Ms / ours.p50Ms).toFixed(2)}× sooner`;
  if (ours.cpuUs === undefined || theirs.cpuUs === undefined) return speed;
  return `${speed}, ${(ours.cpuUs / theirs.cpuUs).toFixed(2)}× CPU`;
}

/**
 * The last column compares each server with etcd. If no row has etcd results, it compares with the build from
 * `--against`.
 */
export function formatTable(rows: readonly RowResult[]): string {
  const isPeerThere = rows.some(({ results }) => results.has(PEER));
  const base = isPeerThere || !rows.some(({ results }) => results.has(OTHER_BUILD)) ? PEER : OTHER_BUILD;
  const lines = [
    `| work | server | ops/s | p50 ms | p99 ms | server CPU µs/op | generator µs/op | hexkeep : ${base} |`,
    '| --- | --- | ---: | ---: | ---: | ---: | ---: | --- |',
  ];
  for (const { title, results } of rows) {
    const of = new Map([...results].flatMap(([server, all]) => (all.length > 0 ? [[server, middle(all)]] : [])));
    for (const [server, m] of of) {
      const noisy = m.otherCores > NOISE ? ` (noisy: ${m.otherCores.toFixed(1)} cores)` : '';
      const last = server === base ? '' : ratio(m, of.get(base));
      const figures = [m.perSecond, m.p50Ms, m.p99Ms, m.cpuUs, m.generatorUs].map(formatNumber).join(' | ');
      lines.push(`| ${title} | ${server}${noisy} | ${figures} | ${last} |`);
    }
  }
  return lines.join('\n');
}
