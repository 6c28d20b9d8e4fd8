// Serves a partition's events to nodes that watch it without holding a replica. Each node long-polls for the events after
// its last revision, and gets a response as soon as there are any in its ranges. A busy leader refers it to a follower.

import {
  type FilterChange,
  Follow,
  FollowedRanges,
  type FollowedRangesInit,
  FollowRanges,
} from '../../../proto/gen/remote.js';
import { limits } from '../../limits.js';
import type { Stretch } from '../../mvcc/read/history.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Timer, Timers } from '../../runtime/ports.js';
import { Waiters } from '../../runtime/sleep.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import { EventFilter, type Selected } from './event-filter.js';
import { stretchOf, wireHistory } from './history-response.js';
import { KeptHistory } from './kept-history.js';
import type { ReadSharing } from './read-sharing.js';
import { RecentEvents } from './recent-events.js';
import { atLeader } from './replica-view.js';

export interface FollowServerOptions {
  readonly group: GroupHandle;
  readonly timers: Timers;
  readonly sharing: ReadSharing;
  /** Resolves to a revision, at least `revision`, at or below which this partition will apply no more writes. */
  readonly closedRevision: (revision: number) => Promise<number>;
}

/** What this replica holds for a feed, as of its latest poll. */
interface Feed {
  /** History after this revision must stay readable. Infinite if none must. */
  readonly neededAfter: number;
  readonly filter: EventFilter | undefined;
  /** Runs from the response until the feed's next poll. */
  expiry?: Timer;
}

type Filtered = Stretch & Selected;

const nothingUpTo = (covered: number): Filtered => ({ batches: [], covered, filteredUpTo: 0 });

export class FollowServer {
  /** The history that the feeds need despite compactions. */
  readonly kept: KeptHistory;
  readonly #feeds = new Map<number, Feed>();
  readonly #options: FollowServerOptions;
  /** The polls that wait for an event, by feed ID. A feed's next poll ends its last one. */
  readonly #polls = new Waiters<number>();
  readonly #recent: RecentEvents;

  constructor(options: FollowServerOptions) {
    const { group, timers, sharing } = options;
    this.#options = options;
    this.#recent = new RecentEvents(group.store.revision);
    this.kept = new KeptHistory(group.store, timers, () => this.#neededAfter);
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
    group.onLeadership(({ isLeader }) => void (isLeader || this.#dropFeeds()));
    group.onMoved(() => void (group.leadership.isLeader || this.#dropFeeds()));
    group.setLeaderHandler(
      PeerMethod.followRanges,
      async (body) => FollowedRanges.encode(await this.#poll(FollowRanges.decode(body))),
      (body) => group.isHere && FollowRanges.decode(body).isAtFollower && sharing.mayServe(),
    );
  }

  get #neededAfter(): number {
    return Math.min(...[...this.#feeds.values()].map(({ neededAfter }) => neededAfter));
  }

  #dropFeeds(): void {
    this.#recent.release(this.#options.group.store.revision);
    for (const id of this.#feeds.keys()) this.#setFeed(id, undefined);
    // End the waiting polls, so that their senders find the next leader.
    this.#polls.wakeAll();
  }

  #setFeed(id: number, feed: Feed | undefined): void {
    this.#feeds.get(id)?.expiry?.cancel();
    if (feed === undefined) {
      this.#feeds.delete(id);
      this.#recent.forget(id);
    } else this.#feeds.set(id, feed);
    if (this.#neededAfter === Number.POSITIVE_INFINITY) return this.kept.close();
    this.kept.open();
    this.kept.trim();
  }

  #poll(request: FollowRanges): Promise<FollowedRangesInit> {
    const { group, timers } = this.#options;
    const { follow = Follow.empty(), change } = request;
    const id = follow.feed;
    return atLeader(group, async () => {
      const neededAfter = follow.neededAfter > 0 ? follow.neededAfter : Number.POSITIVE_INFINITY;
      const feed: Feed = { neededAfter, filter: this.#changedFilter(id, change) };
      this.#setFeed(id, feed);
      this.#polls.wake(id);
      try {
        const toMemberId = request.acceptsFollower ? this.#refer(id) : undefined;
        const found = toMemberId === undefined ? await this.#follow(follow, request, feed) : nothingUpTo(follow.from);
        return { ...this.#response(found), version: feed.filter?.version, toMemberId };
      } finally {
        if (this.#feeds.get(id) === feed)
          feed.expiry = timers.after(limits.remoteFollowMs, () => this.#setFeed(id, undefined));
      }
    });
  }

  #changedFilter(id: number, change: FilterChange | undefined): EventFilter | undefined {
    const held = this.#feeds.get(id)?.filter;
    if (change === undefined) return held;
    let otherBytes = 0;
    for (const { filter } of this.#feeds.values()) if (filter !== held) otherBytes += filter?.bytes ?? 0;
    return EventFilter.changed(held, change, otherBytes);
  }

  /** Chooses a follower for a feed, if this leader is busy. */
  #refer(feed: number): NodeId | undefined {
    // A follower has not kept the compacted history for this feed.
    if (this.kept.isKeeping) return undefined;
    const followers = this.#options.sharing.followers();
    if (followers.length === 0) return undefined;
    this.#recent.forget(feed);
    return followers[[...this.#feeds.keys()].indexOf(feed) % followers.length];
  }

  async #follow(follow: Follow, { change, isAtFollower }: FollowRanges, { filter }: Feed): Promise<Filtered> {
    const { group, closedRevision } = this.#options;
    const { feed, from, want, begin } = follow;
    this.#recent.keepFor(feed, begin ? group.store.revision : from);
    if (begin) return nothingUpTo(await closedRevision(0));
    const { compactRevision } = group.store;
    const all = await this.#nextEvents(follow, isAtFollower);
    // If a later poll has changed the filter, the sender no longer waits for this response.
    if (filter === undefined || filter.version !== change?.version) return { ...all, filteredUpTo: 0 };
    const found = { ...filter.select(all.batches), covered: all.covered };
    // The sooner a poll with new ranges ends, the less likely it is that yet another range makes it useless.
    const isUrgent = want > from || change.added.length > 0;
    if (isUrgent || found.batches.length > 0 || found.filteredUpTo === 0) return found;
    return this.#awaitMatch(feed, filter, found, compactRevision);
  }

  /** Waits for events after `from`, or until `want` is closed. */
  async #nextEvents({ feed, from, want }: Follow, isAtFollower: boolean): Promise<Stretch> {
    const { group, closedRevision, timers } = this.#options;
    let closed = group.store.revision;
    if (closed <= from && want > from) closed = await closedRevision(want);
    if (closed <= from) {
      const waitMs = isAtFollower ? limits.watchFollowerLagMsMax / 2 : limits.remoteFollowMs;
      await this.#polls.wait(timers, this.kept.isKeeping ? limits.watchKeptHistoryCheckMs : waitMs, feed);
      closed = Math.max(from, group.store.revision);
    }
    const recent = this.#recent.between(from, closed);
    if (recent !== undefined) return { batches: recent, covered: closed };
    const read = { from: from + 1, to: closed, eventsMax: limits.watchCatchUpEvents, prevKv: true };
    return stretchOf(group, read, this.kept.pinFor(read.from));
  }

  /**
   * Delays a response without events until one passes the filter. The delay is short, because a feed that falls behind
   * needs history when its keys move or the leader changes, and a compaction could remove that.
   */
  async #awaitMatch(feed: number, filter: EventFilter, empty: Filtered, compactRevision: number): Promise<Filtered> {
    const { group, timers } = this.#options;
    const { store } = group;
    const { version } = filter;
    let found = empty;
    let isDue = false;
    const timer = timers.after(limits.watchFilteredLagMs, () => {
      isDue = true;
      this.#polls.wake(feed);
    });
    while (!isDue && found.batches.length === 0 && store.compactRevision === compactRevision) {
      if (store.revision <= found.covered) await this.#polls.wait(timers, limits.watchFilteredLagMs, feed);
      const more = store.revision > found.covered ? this.#recent.between(found.covered, store.revision) : undefined;
      if (more === undefined || filter.version !== version) break;
      const { batches, filteredUpTo } = filter.select(more);
      found = { batches, covered: store.revision, filteredUpTo: Math.max(filteredUpTo, found.filteredUpTo) };
    }
    timer.cancel();
    return found;
  }

  #response({ batches, covered, filteredUpTo }: Filtered): FollowedRangesInit {
    const { compactRevision, routing } = this.#options.group.store;
    const history = wireHistory(batches, covered);
    return {
      followed: { history, compactRevision: Math.max(0, compactRevision), rulesRank: rankOf(routing.table) },
      filteredUpTo: Math.min(filteredUpTo, history.covered ?? 0),
    };
  }
}
