// Percentiles of measured times.

export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
}

/** Nearest-rank percentiles; NaN if `values` is empty. Sorts `values` in place. */
export function percentiles(values: number[] | Float64Array): Percentiles {
  // A typed array sorts numerically by itself, which is several times faster.
  if (values instanceof Float64Array) values.sort();
  else values.sort((a, b) => a - b);
  const at = (q: number): number => values[Math.max(0, Math.ceil(values.length * q) - 1)] ?? Number.NaN;
  return { p50: at(0.5), p99: at(0.99) };
}

export function median(values: readonly number[]): number {
  return percentiles([...values]).p50;
}
