// The events of a partition without a local replica, long-polled from a replica on another node
// (multiraft/remote/follow-server.ts).
//
// That replica sends only the events in the feed's ranges. A new range therefore replaces the poll in flight. If that happens
// twice in a row, the source asks for all events, so that a stream of new watchers cannot starve the others.

import { errors } from '../errors.js';
import { eventsOf, pageAtLeader, watchedHistoryAtLeader } from '../multiraft/remote/replica-reader.js';
import { pagesOf, type Stretch } from '../mvcc/read/history.js';
import type { WatchedKeys } from '../mvcc/read/watched-history.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import type { Random, Timers } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import type { FeedSource, SourceListener } from './feed-source.js';
import { type Polled, ReplicaPolls, type ReplicaPollsOptions } from './replica-polls.js';

export interface RemoteSourceOptions extends ReplicaPollsOptions {
  readonly timers: Timers;
  readonly random: Random;
  /** Returns the position in version order (see `rankOf`) of the newest routing table that this node knows. */
  readonly rulesRank: () => number;
}

/** The delay before polling again after a failure. */
const RETRY_MS = 30;

export class RemoteSource implements FeedSource {
  readonly #options: RemoteSourceOptions;
  readonly #replicas: ReplicaPolls;
  /** Identifies this source to the replicas. It must be unique in the cluster, because they store its filter under it. */
  readonly #feed: number;
  revision = 0;
  compactRevision = -1;
  /** The number of the current poll, or 0 if the source is closed. Responses to other polls are dropped. */
  #poll = 0;
  #polls = 0;
  #wanted = 0;
  /**
   * The revision up to which the current poll asks the leader to confirm all events; 0 if none, and the maximum integer
   * for the first poll.
   */
  #requested = 0;
  /** Whether the request in flight allows a filtered response. */
  #isFiltered = false;
  /** Whether a new range has replaced a poll since the last response. */
  #wasReplaced = false;
  /** Whether ranges are being added faster than polls return, so that the next poll must ask for all events. */
  #needsAll = false;
  #listener: SourceListener | undefined;

  constructor(options: RemoteSourceOptions) {
    this.#options = options;
    this.#feed = 1 + options.random.below(2 ** 52);
    this.#replicas = new ReplicaPolls(options);
    options.ranges.onAdded(() => this.#rangeAdded());
  }

  get id(): number {
    return this.#options.group.id;
  }

  get present(): number {
    return Math.max(this.#options.known(), this.revision);
  }

  history(from: number, to: number, eventsMax: number, keys: WatchedKeys): Promise<Stretch> {
    return watchedHistoryAtLeader(this.#options.group, from, to, eventsMax, keys);
  }

  pages(revision: number, keys: () => WatchedKeys): AsyncIterable<readonly MvccEvent[]> {
    return pagesOf((sub) => pageAtLeader(this.#options.group, revision, sub, keys()));
  }

  listen(listener: SourceListener): void {
    this.#listener = listener;
  }

  /** Starts polling at the current revision. Events from before that are available only from history. */
  begin(): void {
    void this.#follow(true);
  }

  /** Resumes polling after `revision`, up to which everything has been announced. */
  resume(revision: number): void {
    this.revision = revision;
    void this.#follow(false);
  }

  end(): void {
    this.#poll = 0;
    this.#isFiltered = false;
    this.#wanted = 0;
  }

  demand(at: number): void {
    if (at > this.#wanted) this.#wanted = at;
    // Replace only a poll that asks for no revision. Any other returns soon, and the next poll asks for the revision
    // wanted by then.
    if (this.#poll !== 0 && this.#requested === 0 && this.#wanted > this.revision) void this.#follow(false);
  }

  #rangeAdded(): void {
    if (!this.#isFiltered) return;
    this.#isFiltered = false;
    this.#needsAll = this.#wasReplaced;
    this.#wasReplaced = true;
    const poll = ++this.#polls;
    this.#poll = poll;
    // One poll carries all ranges that are added in this tick.
    this.#options.timers.defer(() => void (this.#poll === poll && this.#follow(false)));
  }

  /** Polls until the source is closed or a newer poll replaces this one. */
  async #follow(begin: boolean): Promise<void> {
    const { timers, ranges } = this.#options;
    const poll = ++this.#polls;
    this.#poll = poll;
    let begins = begin;
    while (this.#poll === poll) {
      this.#requested = begins ? Number.MAX_SAFE_INTEGER : this.#wanted > this.revision ? this.#wanted : 0;
      const want = begins ? 0 : this.#requested;
      const needed = this.#listener?.neededAfter() ?? Number.POSITIVE_INFINITY;
      const neededAfter = Number.isFinite(needed) ? Math.max(1, needed) : 0;
      const follow = { feed: this.#feed, from: this.revision, want, begin: begins, omitsLarge: true, neededAfter };
      const { additions } = ranges;
      this.#isFiltered = !begins && !this.#needsAll;
      try {
        const response = await this.#replicas.send(follow, this.#isFiltered);
        if (this.#poll !== poll) return;
        this.#isFiltered = false;
        this.#wasReplaced = false;
        this.#needsAll &&= ranges.additions > additions;
        if (response.rulesRank > this.#options.rulesRank()) {
          // H4: the leader has newer routing rules. Retry once this node has them too, so that watches of moved keys
          // switch feeds before they advance past the move.
          await sleep(timers, RETRY_MS);
          continue;
        }
        this.#take(response, begins);
        begins = false;
      } catch (error) {
        if (this.#poll !== poll) return;
        this.#isFiltered = false;
        // The next events were compacted before they could be fetched. Restart at the current revision; watchers read
        // the rest from history.
        if (errors.compacted.is(error)) begins = true;
        else await sleep(timers, RETRY_MS);
      }
    }
  }

  #take({ history, compactRevision, filteredUpTo }: Polled, begins: boolean): void {
    const { ranges } = this.#options;
    ranges.filteredUpTo = Math.max(ranges.filteredUpTo, filteredUpTo);
    for (const batch of (history?.revisions ?? []).map(eventsOf)) {
      this.revision = batch.revision;
      if (batch.isOmitted) this.#listener?.reset(undefined, true);
      else this.#listener?.events(batch);
    }
    const covered = Math.max(this.revision, history?.covered ?? 0);
    const moved = covered > this.revision;
    this.revision = covered;
    if (begins) this.#listener?.reset();
    else if (moved) this.#listener?.advanced(covered);
    if (compactRevision <= this.compactRevision) return;
    this.compactRevision = compactRevision;
    this.#listener?.compacted(compactRevision);
  }
}
