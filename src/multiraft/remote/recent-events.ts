// The events that a replica keeps in memory until the nodes without a replica have fetched them. Reading them from the
// history instead takes several disk reads for each event.

import { limits } from '../../limits.js';
import { hasLostPrevious, type RevisionEvents } from '../../mvcc/state-machine-types.js';
import { bytesOf } from './history-response.js';

export class RecentEvents {
  /** Invariant: holds every revision above `#from`, in order. */
  #batches: RevisionEvents[] = [];
  #from: number;
  #bytes = 0;
  /** For each feed, the revision after which it needs events. */
  readonly #positions = new Map<number, number>();

  constructor(revision: number) {
    this.#from = revision;
  }

  /** Keeps the events after `revision` for `feed`, as far as they are still here, and releases those before. */
  keepFor(feed: number, revision: number): void {
    this.#positions.set(feed, revision);
    const needed = Math.min(...this.#positions.values());
    this.#dropWhile((batch) => batch.revision <= needed);
  }

  /** Stops keeping events for `feed`. They are dropped with the next event or poll. */
  forget(feed: number): void {
    this.#positions.delete(feed);
  }

  add(batch: RevisionEvents): void {
    if (this.#positions.size === 0) return this.clear(batch.revision);
    this.#batches.push(batch);
    this.#bytes += bytesOf(batch);
    if (this.#bytes <= limits.remoteFollowBytesMax) return;
    // The slowest feed has ended, or must read the history.
    const slowest = Math.min(...this.#positions.values());
    for (const [feed, position] of this.#positions) if (position === slowest) this.#positions.delete(feed);
    const needed = Math.min(...this.#positions.values());
    this.#dropWhile(({ revision }) => revision <= needed || this.#bytes > limits.remoteFollowBytesMax);
  }

  /** The events in (from, to]; undefined if some of them are no longer here. */
  between(from: number, to: number): RevisionEvents[] | undefined {
    if (from < this.#from) return undefined;
    // Search from the end, so that the events that are kept for a slower feed cost nothing.
    const first = this.#batches.findLastIndex(({ revision }) => revision <= from) + 1;
    const batches = this.#batches.slice(first).filter(({ revision }) => revision <= to);
    return batches.some(hasLostPrevious) ? undefined : batches;
  }

  /** Forgets all feeds, and drops their events. The next event will be above `revision`. */
  release(revision: number): void {
    this.#positions.clear();
    this.clear(revision);
  }

  /** Drops all events. The next one will be above `revision`. */
  clear(revision: number): void {
    this.#batches.length = 0;
    this.#bytes = 0;
    this.#from = revision;
  }

  #dropWhile(isUnneeded: (batch: RevisionEvents) => boolean): void {
    let count = 0;
    for (const batch of this.#batches) {
      if (!isUnneeded(batch)) break;
      this.#bytes -= bytesOf(batch);
      this.#from = batch.revision;
      count++;
    }
    this.#batches.splice(0, count);
  }
}
