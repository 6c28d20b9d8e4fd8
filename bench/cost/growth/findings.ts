// Decides whether the cost of a request has risen by more than its messages explain.

import { dearerFunctions, type FunctionChange, NOISE } from '../compare.js';
import { type Counts, METRICS, type Metric } from '../counts.js';

/** The requests that one point counts. The first is among them, so that a cache cannot hide its cost. */
export const REPETITIONS = 3;
/** Trees get deeper and caches miss, so a count may double from one size to the next. */
const FACTOR_MAX = 2;
/** A count may grow this much faster than what explains it, as sorting does. */
const GROWTH_FACTOR_MAX = 1.5;
/** A read takes whole blocks from the disk, so a few more cache misses multiply a small count. */
const RISE_MIN: Readonly<Record<Metric, number>> = { ...NOISE, buffers: 512 * 1024, io: 128 * 1024 };

/** Bytes from the disk, and their buffers, rise from almost nothing when a cache overflows. These counts do not. */
const WORK: readonly Metric[] = ['blocks', 'heap'];

export interface Point {
  readonly size: number;
  readonly counts: Counts;
  /** Bytes of the gRPC requests and responses. */
  readonly messageBytes: number;
}

/** The cost of one request at each size of one dimension. */
export interface Series {
  readonly dimension: string;
  readonly request: string;
  readonly points: readonly Point[];
  readonly knownCause: string | undefined;
  /** Why the request begins to read from disk at some size. */
  readonly cacheMiss?: string | undefined;
}

export interface Finding {
  readonly series: Series;
  /** After a jump the cost stays level. Growth lasts up to the largest size. */
  readonly kind: 'jump' | 'growth';
  readonly metric: Metric;
  readonly dearer: readonly FunctionChange[];
  /** Undefined if the series has no known cause, or if the rise is steeper than any cause explains. */
  readonly knownCause: string | undefined;
}

/** Whether a count has risen by more than it would if it followed something that has grown by the factor `growth`. */
function outgrows(metric: Metric, from: Point, to: Point, growth: number): boolean {
  const [before, after] = [from.counts[metric].total, to.counts[metric].total];
  return after > Math.max(FACTOR_MAX, GROWTH_FACTOR_MAX * growth) * before && after - before > RISE_MIN[metric];
}

const messageGrowth = (from: Point, to: Point): number => to.messageBytes / Math.max(1, from.messageBytes);

function lastRise(
  series: Series,
  metrics: readonly Metric[],
  growthOf: (from: Point, to: Point) => number,
): Finding | undefined {
  const { points } = series;
  for (let i = points.length - 1; i > 0; i--) {
    const [from, to] = [points[i - 1] as Point, points[i] as Point];
    const metric = metrics.find((one) => outgrows(one, from, to, growthOf(from, to)));
    if (metric === undefined) continue;
    const dearer = dearerFunctions(from.counts[metric], to.counts[metric], REPETITIONS);
    return { series, kind: i === points.length - 1 ? 'growth' : 'jump', metric, dearer, knownCause: undefined };
  }
  return undefined;
}

/**
 * Returns the last rise that the messages do not explain, if there is one. A known cause explains only work in proportion to
 * the dimension, so that it cannot hide a jump. A cache miss explains only the bytes that are read.
 */
export function findingOf(series: Series): Finding | undefined {
  const { knownCause, cacheMiss } = series;
  const rise = lastRise(series, METRICS, messageGrowth);
  const explainedGrowth = (from: Point, to: Point): number =>
    Math.max(messageGrowth(from, to), knownCause === undefined ? 0 : to.size / from.size);
  const unexplained = lastRise(series, cacheMiss === undefined ? METRICS : WORK, explainedGrowth);
  const causes = [knownCause, cacheMiss].filter((cause) => cause !== undefined);
  return unexplained ?? (rise && { ...rise, knownCause: causes.join(' ') });
}
