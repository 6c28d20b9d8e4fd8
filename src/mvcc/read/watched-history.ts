// Reads the events of some keys from history. The changes of other keys are skipped without being decoded.

import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type Interval, isKeyWithin, isWithin, mergeIntervals, NO_END, overlapsAny } from '../format/key-range.js';
import type { ChangeFilter, HistoryReader } from '../history/history-types.js';
import { coveredBy, readHistory, type Stretch } from './history.js';

export interface WatchedInterval extends Interval {
  readonly prevKv: boolean;
}

/** The keys whose events a read must return. Both lists are sorted and disjoint. */
export class WatchedKeys {
  readonly all: readonly Interval[];
  /** The keys whose events need their previous versions. */
  readonly withPrevious: readonly Interval[];

  constructor(intervals: readonly WatchedInterval[]) {
    this.all = mergeIntervals(intervals);
    this.withPrevious = mergeIntervals(intervals.filter(({ prevKv }) => prevKv));
  }

  includes({ start, end, prevKv }: WatchedInterval): boolean {
    return isWithin(prevKv ? this.withPrevious : this.all, start, end);
  }
}

/** Ends a scan that has skipped `watchCatchUpSkippedBytes`, so that other watchers get their turn. */
class KeyFilter implements ChangeFilter {
  readonly #intervals: readonly Interval[];
  readonly #from: number;
  readonly #to: number;
  #skippedBytes = 0;
  skippedChanges = 0;
  /** Invariant: the scan has rejected no wanted change of [from, to] below this revision. */
  endedAt = Number.POSITIVE_INFINITY;

  constructor(intervals: readonly Interval[], from: number, to: number) {
    this.#intervals = intervals;
    this.#from = from;
    this.#to = to;
  }

  get hasEnded(): boolean {
    return this.endedAt !== Number.POSITIVE_INFINITY;
  }

  accepts(revision: number, name: string, bytes: number): boolean {
    if (revision < this.#from || !this.#continuesAt(revision)) return false;
    if (isKeyWithin(this.#intervals, name)) return true;
    this.#skippedBytes += bytes;
    this.skippedChanges++;
    return false;
  }

  mayAccept(revision: number, prefixes: readonly string[]): boolean {
    if (!this.#continuesAt(Math.max(revision, this.#from))) return false;
    if (prefixes.some((start) => overlapsAny(this.#intervals, { start, end: start + NO_END }))) return true;
    // Checking the prefixes costs less than scanning one block.
    this.#skippedBytes += limits.segmentBlockBytes;
    return false;
  }

  #continuesAt(revision: number): boolean {
    if (revision > this.#to || this.#skippedBytes > limits.watchCatchUpSkippedBytes)
      this.endedAt = Math.min(this.endedAt, revision);
    return !this.hasEnded;
  }
}

/** Like `readHistory` with `omitsLarge`, for the events of `keys`. The result covers at least revision `from`. */
export async function readWatchedHistory(
  history: HistoryReader,
  from: number,
  to: number,
  eventsMax: number,
  keys: WatchedKeys,
  prevFrom: number,
  totals: { skippedChanges: number },
): Promise<Stretch> {
  const filter = new KeyFilter(keys.all, from, to);
  const prevKv = (key: Uint8Array): boolean => isKeyWithin(keys.withPrevious, toName(key));
  const found = await readHistory(history, from, to, eventsMax, prevKv, prevFrom, true, filter);
  totals.skippedChanges += filter.skippedChanges;
  if (filter.endedAt === from && from <= to) {
    // Rare branch: one revision has more changes of other keys than a read may skip
    return { batches: [{ revision: from, events: [], isOmitted: true }], covered: from };
  }
  const covered = Math.min(coveredBy(found, to, eventsMax), filter.endedAt - 1);
  return { batches: found.filter(({ revision }) => revision <= covered), covered };
}
