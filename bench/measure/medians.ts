// Combines several runs of one measurement.

import { median } from './latencies.js';

export interface Spread {
  /** The lowest and highest value of each figure. A single run has none. */
  readonly ranges?: Readonly<Record<string, readonly [least: number, most: number]>>;
}

/** The median and the range of each numeric field, computed separately. */
export function medians<T extends object>(runs: readonly T[]): T & Spread {
  const samples = new Map<string, number[]>();
  for (const [name, value] of runs.flatMap((run) => Object.entries(run)))
    if (typeof value === 'number') samples.set(name, [...(samples.get(name) ?? []), value]);
  const each = (of: (values: number[]) => unknown): object =>
    Object.fromEntries([...samples].map(([name, values]) => [name, of(values)]));
  const ranges = each((values) => [Math.min(...values), Math.max(...values)]);
  return { ...each(median), ...(runs.length > 1 && { ranges }) } as T & Spread;
}
