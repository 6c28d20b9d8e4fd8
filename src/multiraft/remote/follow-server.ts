// Serves a partition's events, at its leader, to nodes that watch it without holding a replica. Each node long-polls
// for the events after its last revision, and gets a response as soon as there are any.

import { Follow, Followed, type FollowedInit, type HistoryInit } from '../../../proto/gen/remote.js';
import { limits } from '../../limits.js';
import type { RevisionEvents } from '../../mvcc/state-machine-types.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { Timer, Timers } from '../../runtime/ports.js';
import { Waiters } from '../../runtime/sleep.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import { historyOf, wireHistory } from './history-response.js';
import { KeptHistory } from './kept-history.js';
import { RecentEvents } from './recent-events.js';
import { atLeader } from './replica-view.js';

export interface FollowServerOptions {
  readonly group: GroupHandle;
  readonly timers: Timers;
  /** Resolves to a revision, at least `revision`, at or below which this partition will apply no more writes. */
  readonly closedRevision: (revision: number) => Promise<number>;
}

/** What a feed's latest poll has asked to be kept. */
interface Need {
  readonly after: number;
  /** Runs from the response until the feed's next poll. */
  expiry?: Timer;
}

export class FollowServer {
  /** The history that the feeds need despite compactions. */
  readonly kept: KeptHistory;
  readonly #needs = new Map<number, Need>();
  readonly #options: FollowServerOptions;
  /** The polls that wait for an event, by feed ID. A feed's next poll ends its last one. */
  readonly #polls = new Waiters<number>();
  readonly #recent: RecentEvents;

  constructor(options: FollowServerOptions) {
    const { group, timers } = options;
    this.#options = options;
    this.#recent = new RecentEvents(group.store.revision);
    this.kept = new KeptHistory(group.store, timers, () =>
      Math.min(...[...this.#needs.values()].map(({ after }) => after)),
    );
    // The next polls say how much of the compacted history is still needed.
    group.store.onCompact(() => {
      if (this.kept.isKeeping) this.#polls.wakeAll();
    });
    group.store.onEvents((batch) => {
      if (batch.isPart) return;
      this.#recent.add(batch);
      this.#polls.wakeAll();
    });
    group.store.onMassDeletion(() => {
      // The feeds learn of it at once, although reading it must wait until its keys are removed.
      this.#recent.add({ revision: group.store.revision, events: [], isOmitted: true });
      this.#polls.wakeAll();
    });
    group.store.onReset(() => this.#recent.clear(group.store.revision));
    group.onLeadership(({ isLeader }) => {
      if (isLeader) return;
      this.#recent.release(group.store.revision);
      for (const feed of this.#needs.keys()) this.#setNeed(feed, undefined);
      // End the waiting polls, so that their senders find the next leader.
      this.#polls.wakeAll();
    });
    group.setLeaderHandler(PeerMethod.follow, async (body) =>
      Followed.encode(await atLeader(group, () => this.#poll(Follow.decode(body)))),
    );
  }

  async #poll(request: Follow): Promise<FollowedInit> {
    const { feed, neededAfter } = request;
    const need: Need | undefined = neededAfter > 0 ? { after: neededAfter } : undefined;
    this.#setNeed(feed, need);
    try {
      return await this.#follow(request);
    } finally {
      if (need !== undefined && this.#needs.get(feed) === need)
        need.expiry = this.#options.timers.after(limits.remoteFollowMs, () => this.#setNeed(feed, undefined));
    }
  }

  #setNeed(feed: number, need: Need | undefined): void {
    this.#needs.get(feed)?.expiry?.cancel();
    if (need === undefined) this.#needs.delete(feed);
    else this.#needs.set(feed, need);
    if (this.#needs.size === 0) return this.kept.close();
    this.kept.open();
    this.kept.trim();
  }

  async #follow({ feed, from, want, begin, omitsLarge }: Follow): Promise<FollowedInit> {
    const { group, closedRevision, timers } = this.#options;
    this.#recent.keepFor(feed, begin ? group.store.revision : from);
    this.#polls.wake(feed);
    if (begin) return this.#responseWith(await closedRevision(0), []);
    let closed = group.store.revision;
    if (closed <= from && want > from) closed = await closedRevision(want);
    if (closed <= from) {
      await this.#polls.wait(
        timers,
        this.kept.isKeeping ? limits.watchKeptHistoryCheckMs : limits.remoteFollowMs,
        feed,
      );
      closed = Math.max(from, group.store.revision);
    }
    const recent = this.#recent.between(from, closed);
    if (recent !== undefined && (omitsLarge || !recent.some(({ isOmitted }) => isOmitted)))
      return this.#responseWith(closed, recent);
    const read = { from: from + 1, to: closed, eventsMax: limits.watchCatchUpEvents, prevKv: true, omitsLarge };
    return this.#response(await historyOf(group, read, this.kept.pinFor(read.from)));
  }

  #responseWith(covered: number, batches: readonly RevisionEvents[]): FollowedInit {
    return this.#response(wireHistory(batches, covered));
  }

  #response(history: HistoryInit): FollowedInit {
    const { compactRevision, routing } = this.#options.group.store;
    return { history, compactRevision: Math.max(0, compactRevision), rulesRank: rankOf(routing.table) };
  }
}
