// Merges the events of several partitions into one sequence of revisions.
//
// Revision x is released to watchers once every partition has closed it, that is, guaranteed that it has no more writes
// at or below x (D2 of docs/design/rules.md). Until then its events are buffered here.
//
// The merge waits only for partitions that may produce events. A partition that is about to get keys is included as
// soon as this node learns of the change, before it has any (H8). A partition that has lost all its keys is excluded
// once its last events are released or in a gap.
//
// A gap is a range of revisions whose live events were missed: before the first watcher, when a snapshot replaced a
// partition's state, at a mass deletion, or when the buffer overflowed. Once all of a gap is closed, watchers read it from
// history.

import { MisledError } from '../errors/repair-errors.js';
import { invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { Interval } from '../mvcc/format/key-range.js';
import type { Stretch } from '../mvcc/read/history.js';
import type { WatchedKeys } from '../mvcc/read/watched-history.js';
import { byPlace, hasLostPrevious, type MvccEvent, type RevisionEvents } from '../mvcc/state-machine-types.js';
import type { Timer, Timers } from '../runtime/ports.js';
import type { FeedSource, SourceListener } from './feed-source.js';
import { mvccEventBytes } from './response.js';
import type { WatchedRanges } from './watched-ranges.js';

interface Part {
  readonly source: FeedSource;
  /**
   * Whether the merge waits for this partition. If not, all its events are already delivered or will be read from
   * history.
   */
  isIn: boolean;
  /** The last revision at which the partition may have events. */
  until: number;
  /**
   * The value of `until` when the partition was last excluded. Events up to it come from history, even if a lagging
   * replica applies them later.
   */
  left: number;
  /** Buffered events in revision order. Invariant: all are above `#gapEnd` and `#revision`. */
  waiting: RevisionEvents[];
}

/** Returns the last revision at which a partition may have events; infinity if it may still produce some. */
export type HeldUntil = (partition: FeedSource['id']) => number;

export class MergedSource implements FeedSource {
  readonly id = 'all';
  readonly ranges: WatchedRanges | undefined;
  readonly #parts: readonly Part[];
  readonly #timers: Timers;
  readonly #known: () => number;
  readonly #heldUntil: HeldUntil;
  /**
   * When `#revision` or `#gapEnd` reaches this revision, some partition has no more events and can be excluded from the
   * merge.
   */
  #leaveAt = Number.POSITIVE_INFINITY;
  /** Whether there are watchers. Without any, nothing is buffered or requested. */
  #open = false;
  /** The last revision delivered to the listener. Invariant: at most the revision of every included partition. */
  #revision: number;
  /**
   * Events above `#revision` and at or below this revision are only in history. Invariant: while open, every applied
   * event above both is buffered in its part.
   */
  #gapEnd: number;
  #waitingBytes = 0;
  /** The highest revision up to which all partitions must confirm that their events are complete. */
  #wanted = 0;
  #scheduled = false;
  /** Runs while revisions that were filtered out are not yet wanted. */
  #filteredTimer: Timer | undefined;
  #listener: SourceListener | undefined;

  /** `known` returns the newest revision that this node knows to be assigned. The sources share their `ranges`. */
  constructor(sources: readonly FeedSource[], timers: Timers, known: () => number, heldUntil: HeldUntil) {
    this.ranges = sources[0]?.ranges;
    this.#timers = timers;
    this.#known = known;
    this.#heldUntil = heldUntil;
    this.#parts = sources.map((source): Part => {
      const until = heldUntil(source.id);
      const part = { source, waiting: [], isIn: until === Number.POSITIVE_INFINITY, until, left: 0 };
      source.listen({
        events: (batch) => this.#applied(part, batch),
        advanced: () => this.#schedule(),
        compacted: () => this.#listener?.compacted(this.compactRevision),
        reset: (_, isKept) => this.#replaced(part, isKept),
        neededAfter: () => this.#listener?.neededAfter() ?? Number.POSITIVE_INFINITY,
      });
      return part;
    });
    this.#revision = this.#closed;
    this.#gapEnd = this.#revision;
    this.follow();
  }

  get revision(): number {
    return this.#revision;
  }

  get present(): number {
    return Math.max(this.#known(), this.#revision, this.compactRevision, this.#newest);
  }

  get compactRevision(): number {
    return Math.max(...this.#parts.map(({ source }) => source.compactRevision));
  }

  async history(from: number, to: number, eventsMax: number, keys: WatchedKeys): Promise<Stretch> {
    const relevant = this.#parts.filter(({ until }) => until >= from);
    let covered = to;
    const histories = await Promise.all(
      relevant.map(async ({ source, until }) => {
        const last = Math.min(to, until);
        const stretch = await source.history(from, last, eventsMax, keys);
        // If one partition's result was cut off at a limit, the merged result is complete only up to that point.
        if (stretch.covered < last || stretch.batches.at(-1)?.isOmitted) covered = Math.min(covered, stretch.covered);
        return stretch.batches;
      }),
    );
    // A revision that one partition omits is omitted as a whole.
    const omitted = histories
      .map((batches) => batches.at(-1))
      .find((last) => last?.isOmitted && last.revision === covered);
    const last = omitted === undefined ? covered : covered - 1;
    const whole = merged(histories.map((batches) => batches.filter(({ revision }) => revision <= last)));
    return { batches: omitted === undefined ? whole : [...whole, omitted], covered };
  }

  sweepAt(revision: number, keys: Interval): Promise<void> | undefined {
    for (const { source, until } of this.#parts) {
      const sweep = until >= revision ? source.sweepAt?.(revision, keys) : undefined;
      if (sweep !== undefined) return sweep;
    }
    return undefined;
  }

  async *pages(revision: number, keys: () => WatchedKeys): AsyncIterable<readonly MvccEvent[]> {
    for (const { source, until } of this.#parts) if (until >= revision) yield* source.pages(revision, keys);
  }

  listen(listener: SourceListener): void {
    this.#listener = listener;
  }

  begin(): void {
    this.follow();
    this.#open = true;
    for (const { source } of this.#included) source.begin();
    // Events applied while there were no watchers were not buffered.
    this.#openGap(this.#newest);
  }

  /**
   * H8: updates the included partitions. Call it in the event-loop tick in which this node learns of a routing change.
   */
  follow(): void {
    const covered = Math.max(this.#revision, this.#gapEnd);
    this.#leaveAt = Number.POSITIVE_INFINITY;
    for (const part of this.#parts) {
      const { source } = part;
      part.until = this.#heldUntil(source.id);
      const isIn = part.until > covered;
      if (!isIn) part.left = part.until;
      else if (part.until < Number.POSITIVE_INFINITY) {
        this.#leaveAt = Math.min(this.#leaveAt, part.until);
        // Request its last revision now, while the partition can still respond. Nothing else needs this partition any
        // more.
        this.demand(part.until);
      }
      if (isIn === part.isIn) continue;
      invariant(
        part.waiting.length === 0,
        `watch: partition ${source.id} has buffered events but no longer holds keys`,
      );
      part.isIn = isIn;
      if (!this.#open) continue;
      if (!isIn) {
        source.end();
        continue;
      }
      source.begin();
      // This node may have learned of the routing change from a snapshot, which also skipped the events after it.
      // Watchers read those from history.
      this.#openGap(source.revision);
    }
    this.#schedule();
  }

  get #included(): readonly Part[] {
    return this.#parts.filter(({ isIn }) => isIn);
  }

  end(): void {
    this.#open = false;
    this.#filteredTimer?.cancel();
    this.#filteredTimer = undefined;
    this.#wanted = 0;
    this.#waitingBytes = 0;
    for (const part of this.#parts) {
      part.waiting = [];
      part.source.end();
    }
  }

  demand(at: number): void {
    if (!this.#open || at <= this.#wanted) return;
    this.#wanted = at;
    this.#schedule();
  }

  get #closed(): number {
    return Math.min(...this.#included.map(({ source }) => source.revision));
  }

  /** An upper bound on the revisions that the included partitions have announced. */
  get #newest(): number {
    return Math.max(...this.#included.map(({ source }) => source.revision));
  }

  #applied(part: Part, batch: RevisionEvents): void {
    if (!this.#open) return;
    if (batch.revision <= part.left) return;
    invariant(part.isIn, `watch: partition ${part.source.id} has events but owns no keys`);
    if (batch.revision <= this.#revision)
      throw new MisledError(`watch: revision ${batch.revision} came after ${this.#revision}`);
    if (batch.revision > this.#gapEnd) {
      part.waiting.push(batch);
      for (const event of batch.events) this.#waitingBytes += mvccEventBytes(event);
      // The buffer is full because some partition has not advanced for too long. Drop it and let the watchers read from
      // history.
      if (this.#waitingBytes > limits.watchMergeBufferBytesMax) {
        // Rare branch: the buffer of merged watches overflows
        this.#openGap(this.#newest);
      }
    }
    this.demand(batch.revision);
    this.#schedule();
  }

  /** Handles a snapshot or a mass deletion in one partition, whose events were not announced. */
  #replaced(part: Part, isKept: boolean | undefined): void {
    if (this.#open && part.isIn) this.#openGap(part.source.revision);
    this.#listener?.reset(undefined, isKept);
  }

  #openGap(end: number): void {
    this.#gapEnd = Math.max(this.#gapEnd, end);
    this.#waitingBytes = 0;
    for (const part of this.#parts) {
      part.waiting = part.waiting.filter(({ revision }) => revision > this.#gapEnd);
      for (const { events } of part.waiting) for (const event of events) this.#waitingBytes += mvccEventBytes(event);
    }
    this.demand(this.#gapEnd);
    this.#schedule();
  }

  /**
   * Delivers buffered events once per event-loop tick. By then this node knows every revision applied in that tick, so
   * one progress request per partition covers them all.
   */
  #schedule(): void {
    if (this.#scheduled || !this.#open) return;
    this.#scheduled = true;
    this.#timers.defer(() => {
      this.#scheduled = false;
      if (this.#open) this.#release();
    });
  }

  #release(): void {
    this.#excludeFinished();
    const closed = this.#closed;
    if (this.#gapEnd > this.#revision && closed >= this.#gapEnd) {
      this.#revision = this.#gapEnd;
      this.#listener?.reset(undefined, true);
    }
    // Events after a gap (revisions to be read from history) cannot be delivered before the gap is. The reset above may
    // also have cancelled the last watcher as compacted.
    if (this.#open && closed > this.#revision && this.#gapEnd <= this.#revision) this.#releaseTo(closed);
    this.#excludeFinished();
    for (const { source } of this.#included) if (this.#wanted > source.revision) source.demand(this.#wanted);
    this.#followFiltered();
  }

  /** Events that were filtered out advance the merge too, though less often. Otherwise a gap could span a long history. */
  #followFiltered(): void {
    const { ranges } = this;
    if (ranges === undefined || !this.#open || ranges.filteredUpTo <= this.#wanted) return;
    this.#filteredTimer ??= this.#timers.after(limits.watchFilteredLagMs, () => {
      this.#filteredTimer = undefined;
      this.demand(ranges.filteredUpTo);
    });
  }

  #excludeFinished(): void {
    if (Math.max(this.#revision, this.#gapEnd) >= this.#leaveAt) this.follow();
  }

  #releaseTo(closed: number): void {
    const ready = this.#parts.map((part) => {
      const behind = part.waiting.findIndex(({ revision }) => revision > closed);
      return part.waiting.splice(0, behind < 0 ? part.waiting.length : behind);
    });
    if (ready.some((batches) => batches.some(hasLostPrevious))) return this.#openGap(closed);
    for (const batch of merged(ready)) {
      for (const event of batch.events) this.#waitingBytes -= mvccEventBytes(event);
      this.#revision = batch.revision;
      this.#listener?.events(batch);
    }
    this.#revision = closed;
    this.#listener?.advanced(closed);
  }
}

/**
 * Merges lists into one batch per revision, in revision order. A cross-partition transaction has events in several
 * lists; they are sorted in the order of its operations.
 */
function merged(lists: readonly (readonly RevisionEvents[])[]): RevisionEvents[] {
  const out: { revision: number; events: readonly MvccEvent[] }[] = [];
  const spread = new Set<(typeof out)[number]>();
  for (const { revision, events } of lists.flat().sort((a, b) => a.revision - b.revision)) {
    const last = out.at(-1);
    if (last?.revision === revision) {
      last.events = last.events.concat(events);
      spread.add(last);
    } else out.push({ revision, events });
  }
  for (const batch of spread) batch.events = batch.events.toSorted(byPlace);
  return out;
}
