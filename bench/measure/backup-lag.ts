// How long acknowledged writes were missing from a continuous backup.

/** The backup was seen to hold `revision` at `atMs`. */
export interface StoredSample {
  readonly revision: number;
  readonly atMs: number;
}

/**
 * Returns, for each write, the time from its acknowledgement to the first of `samples` that includes it, or Infinity.
 * This is an upper bound, which is too high by up to the interval of the samples.
 */
export const lagsOf = (
  writes: readonly { readonly revision: number; readonly acknowledgedMs: number }[],
  samples: readonly StoredSample[],
): number[] =>
  writes.map(({ revision, acknowledgedMs }) => {
    const storedMs = samples.find((sample) => sample.revision >= revision)?.atMs ?? Number.POSITIVE_INFINITY;
    return Math.max(0, storedMs - acknowledgedMs);
  });
