// Searches the map from time to revision.

import type { TimeSample } from '../../../proto/gen/time.js';

/** The index of the first sample that `isPast` accepts, which must accept all later ones too. */
function firstIndex(samples: readonly TimeSample[], isPast: (sample: TimeSample) => boolean): number {
  let [low, high] = [0, samples.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isPast(samples[middle] as TimeSample)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The first sample that includes `revision`; undefined if it has not been recorded yet. */
export const sampleOf = (samples: readonly TimeSample[], revision: number): TimeSample | undefined =>
  samples[firstIndex(samples, (sample) => sample.revision >= revision)];

/** See RevisionAtResponse in proto/time.proto. `newest` is the cluster's current revision. */
export function revisionAt(
  samples: readonly TimeSample[],
  timeMs: number,
  newest: number,
): { readonly revision: number; readonly uncertaintyMs: number } {
  const index = firstIndex(samples, ({ latestMs }) => latestMs > timeMs);
  const found = samples[index - 1];
  if (found === undefined) return { revision: 0, uncertaintyMs: 0 };
  const completeMs = samples[index]?.earliestMs ?? (newest > found.revision ? found.latestMs : timeMs);
  return { revision: found.revision, uncertaintyMs: Math.max(0, timeMs - completeMs) };
}
