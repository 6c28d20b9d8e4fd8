// The events of a partition without a local replica, long-polled from its leader (multiraft/remote/follow-server.ts).

import { Follow, Followed } from '../../proto/gen/remote.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { eventsOf, historyAtLeader, pageAtLeader } from '../multiraft/remote/replica-reader.js';
import { pagesOf } from '../mvcc/read/revision-page.js';
import type { MvccEvent, RevisionEvents } from '../mvcc/state-machine-types.js';
import type { Random, Timers } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import type { FeedSource, SourceListener } from './feed-source.js';

export interface RemoteSourceOptions {
  readonly group: GroupHandle;
  readonly timers: Timers;
  readonly random: Random;
  /** Returns the newest revision that this node knows to be assigned. */
  readonly known: () => number;
  /** Returns the position in version order (see `rankOf`) of the newest routing table that this node knows. */
  readonly rulesRank: () => number;
}

/** The delay before polling again after a failure. */
const RETRY_MS = 30;
/** Timeout of a poll: the time that the leader may wait for an event, plus a margin. */
const POLL_TIMEOUT_MS = limits.remoteFollowMs + 2_000;

export class RemoteSource implements FeedSource {
  readonly #options: RemoteSourceOptions;
  /** Identifies this source to the leader, so that a new poll ends the previous one. */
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
  #listener: SourceListener | undefined;

  constructor(options: RemoteSourceOptions) {
    this.#options = options;
    this.#feed = 1 + options.random.below(2 ** 31);
  }

  get id(): number {
    return this.#options.group.id;
  }

  get present(): number {
    return Math.max(this.#options.known(), this.revision);
  }

  history(from: number, to: number, eventsMax: number, prevKv: boolean): Promise<RevisionEvents[]> {
    return historyAtLeader(this.#options.group, from, to, eventsMax, prevKv);
  }

  pages(revision: number, prevKv: boolean): AsyncIterable<readonly MvccEvent[]> {
    return pagesOf((sub) => pageAtLeader(this.#options.group, revision, sub, prevKv));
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
    this.#wanted = 0;
  }

  demand(at: number): void {
    if (at > this.#wanted) this.#wanted = at;
    // Replace only a poll that asks for no revision. Any other returns soon, and the next poll asks for the revision
    // wanted by then.
    if (this.#poll !== 0 && this.#requested === 0 && this.#wanted > this.revision) void this.#follow(false);
  }

  /** Polls until the source is closed or a newer poll replaces this one. */
  async #follow(begin: boolean): Promise<void> {
    const { group, timers } = this.#options;
    const poll = ++this.#polls;
    this.#poll = poll;
    let begins = begin;
    while (this.#poll === poll) {
      this.#requested = begins ? Number.MAX_SAFE_INTEGER : this.#wanted > this.revision ? this.#wanted : 0;
      const want = begins ? 0 : this.#requested;
      const needed = this.#listener?.neededAfter() ?? Number.POSITIVE_INFINITY;
      const neededAfter = Number.isFinite(needed) ? Math.max(1, needed) : 0;
      const body = Follow.encode({
        feed: this.#feed,
        from: this.revision,
        want,
        begin: begins,
        omitsLarge: true,
        neededAfter,
      });
      try {
        const response = Followed.decode(await group.callLeader(PeerMethod.follow, body, POLL_TIMEOUT_MS));
        if (this.#poll !== poll) return;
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
        // The next events were compacted before they could be fetched. Restart at the current revision; watchers read
        // the rest from history.
        if (errors.compacted.is(error)) begins = true;
        else await sleep(timers, RETRY_MS);
      }
    }
  }

  #take({ history, compactRevision }: Followed, begins: boolean): void {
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
