// How long a view waits before it refreshes, so that an open dashboard does not load the cluster.

/** On average, a view stays below these rates however large the cluster's data is. */
const REQUESTS_PER_SECOND_MAX = 4;
const BYTES_PER_SECOND_MAX = 50_000;
/** A slow cluster is asked less often: the pause is at least this many times as long as the refresh. */
const PAUSE_FACTOR = 4;
const SLOW_PAUSE_MS_MAX = 30_000;

export const pauseMsAfter = (cost: {
  readonly requests: number;
  readonly bytes: number;
  readonly ms: number;
}): number =>
  Math.max(
    (1_000 * cost.requests) / REQUESTS_PER_SECOND_MAX,
    (1_000 * cost.bytes) / BYTES_PER_SECOND_MAX,
    Math.min(PAUSE_FACTOR * cost.ms, SLOW_PAUSE_MS_MAX),
  );
