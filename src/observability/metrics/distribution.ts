// The counts of a histogram. Recording a value allocates nothing and looks up no label, unlike the metrics library.

const doubling = (first: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, i) => first * 2 ** i);

/** Upper bounds in seconds. Histograms that etcd also has include etcd's bounds, so that quantiles are comparable. */
export const BUCKETS = {
  /** Prometheus's defaults, which Go's gRPC interceptors use, and three more below 5 ms, where most requests are. */
  request: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
  disk: doubling(0.001, 14),
  roundTrip: doubling(0.0001, 16),
  /** Covers the default election timeout of one second. */
  eventLoop: doubling(0.001, 12),
  wait: [0.001, 0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300],
} as const satisfies Record<string, readonly number[]>;

/** Durations, recorded in milliseconds and reported in seconds. */
export class Distribution {
  /** Ascending upper bounds in seconds. */
  readonly bounds: readonly number[];
  /** Observations per bucket since the start. The last bucket has no upper bound. */
  readonly counts: Float64Array;
  /** In seconds. */
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Float64Array(bounds.length + 1);
  }

  get count(): number {
    return this.counts.reduce((total, count) => total + count, 0);
  }

  observeMs(ms: number): void {
    const seconds = ms / 1_000;
    const { bounds } = this;
    let i = 0;
    while (i < bounds.length && seconds > (bounds[i] as number)) i++;
    (this.counts[i] as number)++;
    this.sum += seconds;
  }

  copy(): Distribution {
    const copy = new Distribution(this.bounds);
    copy.counts.set(this.counts);
    copy.sum = this.sum;
    return copy;
  }

  /**
   * Estimates a quantile in seconds, as Prometheus's `histogram_quantile` does, of the observations made after the copy
   * `since`. Returns NaN if there are none.
   */
  quantile(q: number, since?: Distribution): number {
    const rank = q * (this.count - (since?.count ?? 0));
    let below = 0;
    for (const [i, total] of this.counts.entries()) {
      const count = total - (since?.counts[i] ?? 0);
      if (count > 0 && below + count >= rank) {
        const lower = this.bounds[i - 1] ?? 0;
        return lower + (((this.bounds[i] ?? lower) - lower) * (rank - below)) / count;
      }
      below += count;
    }
    return Number.NaN;
  }
}
