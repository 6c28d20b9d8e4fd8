// Finds a time in a change log whose clock has stepped.

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { timeLimits } from '../../constants/time.js';
import { ConfigError } from '../../errors.js';
import { placesOf } from '../../kv/time/lookup.js';
import { timeText } from '../time-text.js';
import type { Slice } from './catalog.js';
import { timesOf } from './log-times.js';

/** The last batch up to a time. */
export interface Place {
  /** The index of its slice, and its sequence number. */
  readonly index: number;
  readonly seq: number;
  readonly revision: number;
  /** The index of the slice which shows that no other batch precedes the time. */
  readonly reaches: number;
  /** Whether the stream had caught up with its source. */
  readonly wasCurrent: boolean;
}

type Read = (slices: readonly Slice[]) => AsyncIterable<ChangeBatch>;

/** Resolves to undefined if no step affects `timeMs`. Rejects with ConfigError if the time has several revisions. */
export async function placeAmongSteps(log: readonly Slice[], timeMs: number, read: Read): Promise<Place | undefined> {
  const times = timesOf(log);
  const indexes = placesOf(times, timeMs);
  const [first] = indexes;
  if (first === undefined) return undefined;
  const runAt = (at: number): string | undefined => log[at >> 1]?.object.run.id;
  const isJump =
    runAt(first) === runAt(first + 1) && (times[first + 1] ?? 0) - (times[first] ?? 0) > timeLimits.excursionMsMin;
  if (!isJump && times.every((ms, i) => ms >= (times[i - 1] ?? 0))) return undefined;
  const places: Place[] = [];
  for (const at of indexes) {
    // An even index is the beginning of a slice, and an odd one its end.
    const isInside = at % 2 === 0;
    const place = await lastBatch(log, at >> 1, isInside ? timeMs : Number.POSITIVE_INFINITY, read);
    places.push(isInside || times[at] === timeMs ? place : { ...place, reaches: place.index + 1 });
  }
  const revisions = new Set(places.map(({ revision }) => revision));
  // A stream that has caught up sends a batch every few seconds, so its clock has skipped the time.
  if (isJump && places.length === 1 && places[0]?.wasCurrent && times[first] !== timeMs)
    revisions.add(log.findLast(({ object }) => object.run.id === runAt(first))?.object.revision ?? 0);
  if (revisions.size === 1) return places[0];
  throw new ConfigError(
    `${timeText(timeMs)} is ambiguous, because the cluster's clock has stepped: choose revision ${[...revisions].join(' or ')}, or one in between`,
  );
}

async function lastBatch(log: readonly Slice[], index: number, timeMs: number, read: Read): Promise<Place> {
  const slice = log[index] as Slice;
  let place = { index, seq: slice.from - 1, revision: slice.object.after, reaches: index, wasCurrent: false };
  for await (const { revision, sourceRevision, timeMs: batchMs } of read([slice])) {
    if (batchMs > timeMs) break;
    place = { ...place, seq: place.seq + 1, revision, wasCurrent: revision >= sourceRevision };
  }
  return place;
}
