// The ranges that the watchers of one feed need. The replicas of partitions on other nodes hold copies, by which they
// filter events (multiraft/remote/event-filter.ts). Only the changes are sent to them.
//
// Invariant: a source announces a filtered response only if no range was added after it sent the request. A new range can
// therefore miss only events that were announced before, which are at or below `filteredUpTo`.

import type { FilterChangeInit, WatchedRangeInit } from '../../proto/gen/remote.js';
import { limits } from '../limits.js';
import { rangeBytes } from '../multiraft/remote/event-filter.js';
import { intervalOf, type KeySpan, rangeOf } from '../mvcc/format/key-range.js';

interface Wanted extends KeySpan {
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  completeAfter: number;
}

/** The part of a Watcher that matters here. */
interface RangeUser extends Wanted {
  readonly selection: string;
}

/** The watchers with the same `selection`. */
interface Range extends Wanted {
  /** The version that added the range. */
  readonly number: number;
  watchers: number;
}

export class WatchedRanges {
  /** The last revision from which a replica has removed anything. Sources raise it before they announce the rest. */
  filteredUpTo = 0;
  /** Counts the calls of the `onAdded` listeners. */
  additions = 0;
  readonly #watchers = new Set<RangeUser>();
  /** Whether the ranges are tracked. That begins with the first poll, so a feed of local replicas does not pay for it. */
  #isTracking = false;
  readonly #bySelection = new Map<string, Range>();
  readonly #byNumber = new Map<number, Range>();
  #bytes = 0;
  /** Each added or removed range makes a new version. Versions are never reused. */
  #version = 0;
  /** The numbers of the ranges that the latest versions added or removed. At most twice as many as there are ranges. */
  readonly #changes: number[] = [];
  readonly #listeners: (() => void)[] = [];

  /** Registers a listener for new ranges, which make the filtered polls in flight useless. */
  onAdded(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Also sets the watcher's `completeAfter`. */
  add(watcher: RangeUser): void {
    this.#watchers.add(watcher);
    watcher.completeAfter = this.#isTracking ? this.#track(watcher).completeAfter : this.filteredUpTo;
  }

  remove(watcher: RangeUser): void {
    if (!this.#watchers.delete(watcher) || !this.#isTracking) return;
    const { selection } = watcher;
    const range = this.#bySelection.get(selection) as Range;
    if (--range.watchers > 0) return;
    this.#bySelection.delete(selection);
    this.#byNumber.delete(range.number);
    this.#bytes -= rangeBytes(intervalOf(range));
    this.#changed(range.number);
    this.#isTracking = this.#watchers.size > 0;
  }

  /**
   * The change that updates a copy of version `base`, or of any later one. Returns undefined if the ranges are too large to
   * be sent.
   */
  changeSince(base: number): Required<FilterChangeInit> | undefined {
    if (!this.#isTracking) for (const watcher of this.#watchers) this.#track(watcher);
    this.#isTracking = this.#watchers.size > 0;
    if (!this.#isTracking || this.#bytes > limits.watchFilterBytesMax) return undefined;
    const version = this.#version;
    const first = this.#changes.length - (version - base);
    if (base === 0 || first < 0)
      return { base: 0, version, added: [...this.#byNumber.values()].map(wireOf), removedNumbers: [] };
    const added: WatchedRangeInit[] = [];
    const removedNumbers: number[] = [];
    for (const number of new Set(this.#changes.slice(first))) {
      const range = this.#byNumber.get(number);
      if (range === undefined) removedNumbers.push(number);
      else added.push(wireOf(range));
    }
    return { base, version, added, removedNumbers };
  }

  #track(watcher: RangeUser): Range {
    const { selection } = watcher;
    const range = this.#bySelection.get(selection) ?? this.#create(selection, watcher);
    range.watchers++;
    return range;
  }

  #create(selection: string, { key, end, prevKv, noPut, noDelete }: RangeUser): Range {
    const number = this.#version + 1;
    const range = { key, end, prevKv, noPut, noDelete, number, watchers: 0, completeAfter: this.filteredUpTo };
    this.#bySelection.set(selection, range);
    this.#byNumber.set(number, range);
    this.#bytes += rangeBytes(intervalOf(range));
    this.#changed(number);
    if (!this.#isTracking) return range;
    this.additions++;
    for (const listener of this.#listeners) listener();
    return range;
  }

  #changed(number: number): void {
    this.#version++;
    const { size } = this.#byNumber;
    // For a copy that is further behind, sending all ranges costs less than the changes did.
    if (this.#changes.push(number) > 2 * size) this.#changes.splice(0, this.#changes.length - size);
  }
}

function wireOf(range: Range): WatchedRangeInit {
  const { number, prevKv, noPut, noDelete } = range;
  return { number, ...rangeOf(range), prevKv, noPut, noDelete };
}
