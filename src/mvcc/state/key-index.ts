// Counts and names the keys that exist. These are the stored keys, except in the ranges that an unfinished
// mass deletion hides.

import {
  addInterval,
  divide,
  type Interval,
  type IntervalPart,
  isKeyWithin,
  mergeIntervals,
  NO_END,
} from '../format/key-range.js';
import { KeyBuckets } from './key-buckets.js';
import { KeyLog } from './key-log.js';
import { KeySet } from './key-set.js';
import { StoredKeys, type Tally } from './stored-keys.js';

/** Ranges are [from, end), and unbounded if `end` is undefined. */
export class KeyIndex {
  readonly stored: StoredKeys;
  /** The caller adds an entry to it for each key that a command creates or deletes. */
  readonly log = new KeyLog();
  /** Sorted and disjoint. They may include swept ranges, until all deletions of their revision are swept. */
  #hidden: Interval[] = [];
  /** Invariant: it holds exactly the keys that exist within `#hidden`. */
  readonly #putSince = new KeySet();

  /** Without `buckets`, the index knows nothing, and must not be used for ranges. */
  constructor(buckets = new KeyBuckets(Number.POSITIVE_INFINITY)) {
    this.stored = new StoredKeys(buckets);
  }

  /** Records that a key was created, deleted, or removed by a sweep. */
  changed(name: string, exists: boolean): void {
    this.stored.changed(name, exists);
    if (this.#hidden.length === 0) return;
    if (!exists) this.#putSince.delete(name);
    else if (isKeyWithin(this.#hidden, name)) this.#putSince.add(name);
  }

  /** Records that all keys of an interval were deleted, although they are still stored. */
  hide(interval: Interval): void {
    addInterval(this.#hidden, interval);
    this.#putSince.deleteRange(interval.start, interval.end);
    this.stored.evictWithin(interval);
  }

  /** Records that only these of the hidden intervals still have deleted keys stored. */
  keepHidden(intervals: readonly Interval[]): void {
    this.#hidden = mergeIntervals(intervals);
    for (const { start, end, isInside } of this.#parts('')) if (!isInside) this.#putSince.deleteRange(start, end);
  }

  /** Divides a range into the parts inside and outside the hidden intervals. */
  #parts(start: string, end = NO_END): IntervalPart[] {
    return divide({ start, end }, this.#hidden);
  }

  /** Sorted parts of a range that have all of its existing keys, and as few hidden ones as is known without a scan. */
  partsWithKeys(from: string, to: string | undefined): Interval[] {
    return this.#parts(from, to).flatMap((part) => {
      if (!part.isInside) return part;
      const count = this.#putSince.count(part.start, part.end);
      const nameAt = (position: number): string => this.#putSince.names(part.start, part.end, 1, position)[0] as string;
      return count === 0 ? [] : { start: nameAt(0), end: `${nameAt(count - 1)}\0` };
    });
  }

  /** Whether the key is known not to exist. */
  lacks(name: string): boolean {
    const isHidden = this.#hidden.length > 0 && isKeyWithin(this.#hidden, name);
    return isHidden ? !this.#putSince.has(name) : this.stored.lacks(name);
  }

  /** For the checking mode. */
  inspect(): ReturnType<StoredKeys['inspect']> & {
    readonly putSince: readonly string[];
    readonly hidden: readonly Interval[];
  } {
    const putSince = this.#putSince.names('', undefined, Number.POSITIVE_INFINITY);
    return { ...this.stored.inspect(), putSince, hidden: [...this.#hidden] };
  }

  /** Counts the keys of a range as far as that is possible without a scan. */
  tally(from: string, end: string | undefined): Tally {
    const tally: Tally = { known: 0, unknown: [], unknownMax: 0 };
    for (const part of this.#parts(from, end)) {
      if (part.isInside) tally.known += this.#putSince.count(part.start, part.end);
      else this.stored.tally(part, tally);
    }
    return tally;
  }

  /** Like `tally`. Undefined if a scan is needed. */
  count(from: string, end: string | undefined): number | undefined {
    const { known, unknown } = this.tally(from, end);
    return unknown.length === 0 ? known : undefined;
  }

  /** The first `max` names of a range, in order. Undefined unless all of them are cached. */
  names(from: string, end: string | undefined, max: number): string[] | undefined {
    const names: string[] = [];
    for (const part of this.#parts(from, end)) {
      if (part.isInside)
        for (const name of this.#putSince.names(part.start, part.end, max - names.length)) names.push(name);
      else if (this.stored.list(part, max, names) !== undefined) return undefined;
    }
    return names;
  }
}
