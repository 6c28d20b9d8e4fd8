// Reads the events of some keys from history. The changes of other keys are skipped without being decoded.

import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type Interval, isKeyWithin, isWithin, mergeIntervals, NO_END, overlapsAny } from '../format/key-range.js';
import { type ChangeFilter, type HistoryReader, isBefore, type Position } from '../history/history-types.js';
import { type CutStretch, coveredBy, omitIfCut, readHistory } from './history.js';

export interface WatchedInterval extends Interval {
  readonly prevKv: boolean;
}

/** The keys whose events a read must return. Both lists are sorted and disjoint. */
export class WatchedKeys {
  static everything = (prevKv: boolean): WatchedKeys => new WatchedKeys([{ start: '', end: NO_END, prevKv }]);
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
  readonly #from: Position;
  readonly #to: number;
  #skippedBytes = 0;
  skippedChanges = 0;
  /** Invariant: it is after `from`, and the scan has rejected no wanted change between the two. */
  endedAt: Position | undefined;

  constructor(intervals: readonly Interval[], from: Position, to: number) {
    this.#intervals = intervals;
    this.#from = from;
    this.#to = to;
  }

  get hasEnded(): boolean {
    return this.endedAt !== undefined;
  }

  accepts(at: Position, name: string, bytes: number): boolean {
    if (isBefore(at, this.#from) || !this.#continuesAt(at)) return false;
    if (isKeyWithin(this.#intervals, name)) return true;
    this.#skippedBytes += bytes;
    this.skippedChanges++;
    return false;
  }

  mayAccept(first: Position, prefixes: readonly string[]): boolean {
    if (!this.#continuesAt(first)) return false;
    if (prefixes.some((start) => overlapsAny(this.#intervals, { start, end: start + NO_END }))) return true;
    // Checking the prefixes costs less than scanning one block.
    this.#skippedBytes += limits.segmentBlockBytes;
    return false;
  }

  #continuesAt(at: Position): boolean {
    const isOver = at.revision > this.#to || this.#skippedBytes > limits.watchCatchUpSkippedBytes;
    if (isOver && isBefore(this.#from, at)) this.endedAt ??= at;
    return !this.hasEnded;
  }
}

/** Like `readHistory` with `cutsLarge`, for the events of `keys`. The result has at least a part of the first revision. */
export async function readWatchedHistory(
  history: HistoryReader,
  from: Position,
  to: number,
  eventsMax: number,
  keys: WatchedKeys,
  prevFrom: number,
  totals: { skippedChanges: number },
): Promise<CutStretch> {
  const filter = new KeyFilter(keys.all, from, to);
  const prevKv = (key: Uint8Array): boolean => isKeyWithin(keys.withPrevious, toName(key));
  const found = await readHistory(history, { from, to, eventsMax, prevKv, prevFrom, cutsLarge: true, filter });
  totals.skippedChanges += filter.skippedChanges;
  const { revision, sub } = filter.endedAt ?? { revision: to + 1, sub: 0 };
  if (revision === from.revision && revision <= to) {
    // Rare branch: one revision has more changes of other keys than a read may skip
    return { batches: [{ revision, events: [], nextSub: sub, ...found[0] }], covered: revision };
  }
  const covered = Math.min(coveredBy(found.map(omitIfCut), to, eventsMax), revision - 1);
  return { batches: found.filter((batch) => batch.revision <= covered), covered };
}
