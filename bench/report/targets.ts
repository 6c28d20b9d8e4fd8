// The performance targets, and whether a run meets them.

import type { Cost } from '../measure/cost.js';
import type { Measurement } from '../measure/result-table.js';
import type { OperationResult } from '../operations/measure-operations.js';
import { figuresOf } from './results.js';

export interface Target<T> {
  readonly text: string;
  readonly isMet: (ours: T, etcd: T) => boolean;
}

const throughput = (times: number): Target<Measurement> => ({
  text: `${times}× ops/s`,
  isMet: (ours, etcd) => (ours.perSecond ?? 0) >= times * (etcd.perSecond ?? Number.NaN),
});
const HALF_CPU: Target<Measurement> = {
  text: 'half the CPU',
  isMet: (ours, etcd) => (ours.cpuUs ?? Number.NaN) <= (etcd.cpuUs ?? 0) / 2,
};
const MEDIAN: Target<Measurement> = { text: 'p50 no higher', isMet: (ours, etcd) => ours.p50Ms <= etcd.p50Ms };
const TAIL: Target<Measurement> = { text: 'p99 no higher', isMet: (ours, etcd) => ours.p99Ms <= etcd.p99Ms };

export const ROW_TARGETS: Readonly<Record<string, readonly Target<Measurement>[]>> = {
  put1: [throughput(1.1)],
  put64: [throughput(2), HALF_CPU],
  put1000: [throughput(2.5)],
  kubernetes: [throughput(2), TAIL],
  watch: [MEDIAN, TAIL],
};

const cpu = (times: number): Target<Cost> => ({
  text: times === 1 ? 'no more CPU' : `at most ${times}× CPU`,
  isMet: (ours, etcd) => ours.cpuSeconds <= times * etcd.cpuSeconds,
});
const BLOCK_MS_MAX = 50;
const REMOVAL: readonly Target<Cost>[] = [
  cpu(3),
  { text: `no block over ${BLOCK_MS_MAX} ms`, isMet: (ours) => (ours.blockMs ?? Number.NaN) <= BLOCK_MS_MAX },
];

export const OPERATION_TARGETS: Readonly<Record<string, readonly Target<Cost>[]>> = {
  fill: [cpu(1)],
  list: [cpu(1)],
  'catch-up': [cpu(1)],
  'catch-up-large': [cpu(1)],
  'old-read': [cpu(1)],
  compact: REMOVAL,
  'compact-range': REMOVAL,
  delete: REMOVAL,
  revoke: REMOVAL,
};

export interface Verdict {
  readonly text: string;
  /** Undefined if etcd's measurement failed, so that there is nothing to compare with. */
  readonly isMet: boolean | undefined;
}

/** A target is missed if Hexkeep's measurement failed. */
export const verdicts = <T>(targets: readonly Target<T>[] = [], ours?: T, etcd?: T): Verdict[] =>
  targets.map(({ text, isMet }) => {
    if (ours === undefined) return { text, isMet: false };
    return { text, isMet: etcd === undefined ? undefined : isMet(ours, etcd) };
  });

export const SCALING_FACTOR = 10;
export const GROWTH_MAX = 13;
/** A smaller cost counts as this much. One garbage collection or heartbeat would otherwise decide the ratio. */
export const CPU_SECONDS_MIN = 0.02;

/** The ratio of the CPU times at the two sizes; undefined if a measurement failed. */
export function growthOf({ outcomes }: OperationResult): { ratio: number | undefined; isMet: boolean } {
  const [small, large] = [figuresOf(outcomes, 'small'), figuresOf(outcomes, 'large')];
  if (small === undefined || large === undefined) return { ratio: undefined, isMet: false };
  const ratio = Math.max(CPU_SECONDS_MIN, large.cpuSeconds) / Math.max(CPU_SECONDS_MIN, small.cpuSeconds);
  return { ratio, isMet: ratio <= GROWTH_MAX };
}
