// Searches the map from time to revision.

import type { TimeSample } from '../../../proto/gen/time.js';
import { firstIndex } from '../../collections.js';

/** The first sample that includes `revision`; undefined if it has not been recorded yet. */
export const sampleOf = (samples: readonly TimeSample[], revision: number): TimeSample | undefined =>
  samples[firstIndex(0, samples.length, (at) => (samples[at] as TimeSample).revision >= revision)];

/** See RevisionAtResponse in proto/time.proto. `newest` is the cluster's current revision. */
export function revisionAt(
  samples: readonly TimeSample[],
  timeMs: number,
  newest: number,
): { readonly revision: number; readonly uncertaintyMs: number } {
  const index = firstIndex(0, samples.length, (at) => (samples[at] as TimeSample).latestMs > timeMs);
  const found = samples[index - 1];
  if (found === undefined) return { revision: 0, uncertaintyMs: 0 };
  const completeMs = samples[index]?.earliestMs ?? (newest > found.revision ? found.latestMs : timeMs);
  return { revision: found.revision, uncertaintyMs: Math.max(0, timeMs - completeMs) };
}
