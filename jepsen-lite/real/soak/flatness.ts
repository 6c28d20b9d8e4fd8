// Judges whether a figure has grown by the end of a run. It compares the medians of quarters, because garbage
// collection, compaction and restarts make single samples vary widely.

export interface Sample {
  readonly atMs: number;
  readonly value: number;
}

/** The larger of `share` and `amount` is allowed. */
export interface Allowance {
  /** The first quarter in which the figure should be steady. The baseline is the lowest median from there to the third. */
  readonly fromQuarter: 1 | 2 | 3;
  /** A fraction of the baseline. */
  readonly share: number;
  readonly amount: number;
  /** The figure rises for one round after some faults, so the lower of each sample and the one before it counts. */
  readonly hasPeaks?: boolean;
}

export interface Flatness {
  /** `unknown` means that a quarter has too few samples. */
  readonly verdict: 'flat' | 'grows' | 'unknown';
  /** The medians of the four quarters; NaN without samples. */
  readonly medians: readonly number[];
  /** The most that the last median may be. */
  readonly bound: number;
}

export const QUARTER_SAMPLES_MIN = 8;

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2;
}

const withoutPeaks = (samples: readonly Sample[]): Sample[] =>
  samples.map(({ atMs, value }, i) => ({ atMs, value: Math.min(value, samples[i - 1]?.value ?? value) }));

/** The run lasts from 0 to the last sample. */
export function flatness(all: readonly Sample[], { fromQuarter, share, amount, hasPeaks }: Allowance): Flatness {
  const samples = hasPeaks === true ? withoutPeaks(all) : all;
  const quarterMs = (samples.at(-1)?.atMs ?? 0) / 4;
  const quarters = [1, 2, 3, 4].map((quarter) =>
    samples.filter(({ atMs }) => Math.ceil(atMs / quarterMs) === quarter).map(({ value }) => value),
  );
  const medians = quarters.map(median);
  const baseline = Math.min(...medians.slice(fromQuarter - 1, 3));
  const bound = baseline + Math.max(amount, baseline * share);
  if (quarters.slice(fromQuarter - 1).some(({ length }) => length < QUARTER_SAMPLES_MIN))
    return { verdict: 'unknown', medians, bound };
  return { verdict: (medians[3] as number) <= bound ? 'flat' : 'grows', medians, bound };
}
