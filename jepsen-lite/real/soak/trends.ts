// The figures that a soak test samples after each round, and how much each may grow.

import { limits } from '../../../src/limits.js';
import { ratio } from '../../report/format.js';
import { type Allowance, type Flatness, flatness, type Sample } from './flatness.js';

const ALLOWANCES = {
  'memory (MiB)': { fromQuarter: 3, share: 0.1, amount: 8 },
  // Key moves add about 25 files for one round. Each start adds a short history segment for each partition, until
  // garbage collection merges them. The amount is a margin from samples, which varied by 18 between key moves.
  'data files': { fromQuarter: 3, share: 0, amount: 16, hasPeaks: true },
  // A member keeps the tables that LevelDB has deleted open until it has verified them.
  'replaced tables': { fromQuarter: 1, share: 0, amount: limits.replacedTablesMax },
  'other descriptors': { fromQuarter: 1, share: 0, amount: 8 },
  // Two segments of the Raft log. Moved keys take space twice until the next round.
  'disk (MiB)': { fromQuarter: 3, share: 0.1, amount: 16, hasPeaks: true },
  // The number of full snapshots in the backup depends on how many gaps the faults have caused.
  'size (MiB)': { fromQuarter: 3, share: 0.5, amount: 8 },
  // Costs depend on where the faults have left the leaders and the keys.
  'CPU (relative)': { fromQuarter: 1, share: 0.5, amount: 0 },
  'I/O (bytes)': { fromQuarter: 1, share: 0.5, amount: 1_024 },
} as const satisfies Readonly<Record<string, Allowance>>;

type Kind = keyof typeof ALLOWANCES;

/** By kind, the value of each member or request. */
export type Figures = Partial<Record<Kind, Readonly<Record<string, number>>>>;

export interface Trend extends Flatness {
  /** Such as `n1 disk (MiB)`. */
  readonly name: string;
}

interface Series {
  readonly allowance: Allowance;
  readonly samples: Sample[];
}

export class Trends {
  readonly #series = new Map<string, Series>();

  add(atMs: number, figures: Figures): void {
    for (const [kind, values] of Object.entries(figures)) {
      for (const [owner, value] of Object.entries(values)) {
        const name = `${owner} ${kind}`;
        const series: Series = this.#series.get(name) ?? { allowance: ALLOWANCES[kind as Kind], samples: [] };
        this.#series.set(name, series);
        series.samples.push({ atMs, value });
      }
    }
  }

  judge(): { readonly trends: readonly Trend[]; readonly violations: readonly string[] } {
    const trends = [...this.#series].map(([name, { allowance, samples }]) => ({
      name,
      ...flatness(samples, allowance),
    }));
    const violations = trends
      .filter(({ verdict }) => verdict === 'grows')
      .map(
        ({ name, medians, bound }) =>
          `${name} grows: its quarters have ${medians.map(ratio).join(', ')}; the bound is ${ratio(bound)}`,
      );
    return { trends, violations };
  }
}
