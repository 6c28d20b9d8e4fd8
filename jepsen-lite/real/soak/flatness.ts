// Judges whether the use of a resource is flat in the second half of a run. It compares the medians of the last two
// quarters, because garbage collection, compaction and restarts make single samples vary widely.

export interface Sample {
  readonly atMs: number;
  readonly value: number;
}

/** The larger of the two is allowed. */
export interface Allowance {
  /** A fraction of the third quarter's median. */
  readonly share: number;
  readonly amount: number;
}

export interface Flatness {
  /** `unknown` means that a quarter has too few samples. */
  readonly verdict: 'flat' | 'grows' | 'unknown';
  /** The medians of the third and the fourth quarter; NaN without samples. */
  readonly before: number;
  readonly after: number;
}

export const QUARTER_SAMPLES_MIN = 8;

function median(samples: readonly Sample[]): number {
  const sorted = samples.map(({ value }) => value).sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2;
}

/** The run lasts from 0 to the last sample. */
export function flatness(samples: readonly Sample[], { share, amount }: Allowance): Flatness {
  const quarterMs = (samples.at(-1)?.atMs ?? 0) / 4;
  const third = samples.filter(({ atMs }) => atMs > 2 * quarterMs && atMs <= 3 * quarterMs);
  const fourth = samples.filter(({ atMs }) => atMs > 3 * quarterMs);
  const [before, after] = [median(third), median(fourth)];
  if (Math.min(third.length, fourth.length) < QUARTER_SAMPLES_MIN) return { verdict: 'unknown', before, after };
  return { verdict: after - before > Math.max(amount, before * share) ? 'grows' : 'flat', before, after };
}
