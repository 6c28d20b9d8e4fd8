// Searches the map from time to revision.

import type { TimeSample } from '../../../proto/gen/time.js';
import { firstIndex } from '../../collections.js';
import { timeLimits } from '../../constants/time.js';
import { errors } from '../../errors.js';

/** The first sample that includes `revision`; undefined if it has not been recorded yet. */
export const sampleOf = (samples: readonly TimeSample[], revision: number): TimeSample | undefined =>
  samples[firstIndex(0, samples.length, (at) => (samples[at] as TimeSample).revision >= revision)];

/**
 * Returns the index of each reading of a clock that may have been the last one by `timeMs`. `times` are in the order in
 * which they were read. There are several results only if the clock was set back.
 */
export function placesOf(times: readonly number[], timeMs: number): number[] {
  const at = (index: number): number => times[index] ?? Number.POSITIVE_INFINITY;
  const places: number[] = [];
  for (let i = 0; i < times.length; i++) {
    if (at(i) > timeMs || at(i + 1) <= timeMs) continue;
    let back = i + 2;
    while (back < times.length && at(back) >= at(back - 1)) back++;
    const isExcursion = at(back) >= at(i) && at(i + 1) - Math.max(timeMs, at(back)) > timeLimits.excursionMsMin;
    // A clock that jumped far ahead and returned says nothing about the time in between.
    if (!isExcursion) places.push(i);
    else if (timeMs < at(back)) places.push(i, back - 1);
  }
  return places;
}

/** See RevisionAtResponse in proto/time.proto. `newest` is the cluster's current revision. Throws ambiguousTime. */
export function revisionAt(
  samples: readonly TimeSample[],
  timeMs: number,
  newest: number,
): { readonly revision: number; readonly uncertaintyMs: number } {
  const places = placesOf(
    samples.map(({ latestMs }) => latestMs),
    timeMs,
  );
  const candidates = new Set(places.map((index) => (samples[index] as TimeSample).revision));
  if (candidates.size > 1) throw errors.ambiguousTime([...candidates]);
  const index = places.at(-1) ?? -1;
  const found = samples[index];
  if (found === undefined) return { revision: 0, uncertaintyMs: 0 };
  const completeMs = samples[index + 1]?.earliestMs ?? (newest > found.revision ? found.latestMs : timeMs);
  return { revision: found.revision, uncertaintyMs: Math.max(0, timeMs - completeMs) };
}
