// Puts the samples of all members on one time axis. Members sample at different moments, and not while they are down.

import { type Numeric, num } from './format.js';

interface Interval {
  readonly time_ms?: Numeric;
  readonly duration_ms?: Numeric;
}

/** The multiples of `intervalMs` in the `spanMs` up to `endMs`. */
export function timeGrid(endMs: number, spanMs: number, intervalMs: number): number[] {
  const lastMs = Math.floor(endMs / intervalMs) * intervalMs;
  const count = Math.floor(spanMs / intervalMs) + 1;
  return Array.from({ length: count }, (_, i) => lastMs - (count - 1 - i) * intervalMs);
}

/** Timers are not exact, so consecutive intervals may be this far apart without a gap in the chart. */
const JITTER_MS = 1_000;

/** For each time of `grid`, the sample whose interval contains it. `samples` are oldest first. */
export function align<Sample extends Interval>(
  grid: readonly number[],
  samples: readonly Sample[],
): (Sample | undefined)[] {
  let at = 0;
  return grid.map((timeMs) => {
    while (at < samples.length && num(samples[at]?.time_ms) < timeMs) at++;
    const sample = samples[at];
    return sample !== undefined && num(sample.time_ms) - num(sample.duration_ms) - JITTER_MS <= timeMs
      ? sample
      : undefined;
  });
}
