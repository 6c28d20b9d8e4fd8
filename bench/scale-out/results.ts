// The results of the benchmark, as they are saved in JSON.

import { median } from '../measure/latencies.js';
import type { Run } from '../report/results.js';
import type { RowName } from './workloads.js';

export const PARTS = ['emulated', 'quotas', 'capacity'] as const;
export type Part = (typeof PARTS)[number];

/** The leader of the system group, the other leaders of partitions, and all other members. */
export const ROLES = ['sequencer', 'leader', 'follower'] as const;
export type Role = (typeof ROLES)[number];

/** What one member spends for each request of the whole cluster. */
export interface Cost {
  /** The fraction of its machine that it uses. */
  readonly busy: number;
  readonly us: number;
  readonly frames: number;
  readonly bytes: number;
}

/** One run. Rates and latencies are converted to members with a whole core. */
export interface Sample {
  /** Requests per second, or the stored data in quotas of one member. */
  readonly value: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  /** The mean of the members in each role. */
  readonly costs?: Partial<Record<Role, Cost>>;
  /** The partitions of a full cluster. */
  readonly partitions?: number;
  /** Why the run cannot be trusted. */
  readonly refusal?: string | undefined;
}

export interface Subject {
  readonly part: Part;
  readonly server: string;
  readonly members: number;
  readonly row: RowName | 'capacity';
}

/** The median run of a subject, and the values of all its runs. */
export interface Point extends Subject, Sample {
  readonly values: readonly number[];
  readonly run: Run;
  /** The settings, as a phrase for the page. */
  readonly method: string;
}

/** One refused run refuses the result. */
export function summarize(samples: readonly Sample[]): Sample & Pick<Point, 'values'> {
  const values = samples.map(({ value }) => value);
  const refusal = samples.find((sample) => sample.refusal !== undefined)?.refusal;
  return { ...(samples[values.indexOf(median(values))] as Sample), values, refusal };
}

/** Returns the points that have the given properties, ordered by the number of members. */
export const select = (points: readonly Point[], wanted: Partial<Subject>): Point[] =>
  points
    .filter((point) =>
      (['part', 'server', 'members', 'row'] as const).every((key) => (wanted[key] ?? point[key]) === point[key]),
    )
    .sort((a, b) => a.members - b.members);

const productOf = ({ server }: Subject): string => server.replace(/^etcd .*/, 'etcd');

/** Sizes that were measured under different conditions cannot be compared, so they must not share a line of the table. */
const replaces = (later: Point, earlier: Point): boolean =>
  (['part', 'row'] as const).every((key) => later[key] === earlier[key]) &&
  productOf(later) === productOf(earlier) &&
  (later.members === earlier.members ||
    later.server !== earlier.server ||
    (['build', 'node', 'cores'] as const).some((key) => later.run[key] !== earlier.run[key]));

/** Later points replace earlier ones. Refused points are left out. */
export function merge(earlier: readonly Point[], later: readonly Point[]): Point[] {
  const trusted = later.filter(({ refusal }) => refusal === undefined);
  return [...earlier.filter((point) => !trusted.some((one) => replaces(one, point))), ...trusted];
}
