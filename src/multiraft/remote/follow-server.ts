// Serves a partition's events, at its leader, to nodes that watch it without holding a replica. Each node long-polls
// for the events after its last revision, and gets a response as soon as there are any.

import { Follow, Followed, type FollowedInit, type HistoryInit } from '../../../proto/gen/remote.js';
import { limits } from '../../limits.js';
import type { RevisionEvents } from '../../mvcc/state-machine-types.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import type { Timers } from '../../runtime/ports.js';
import { Waiters } from '../../runtime/sleep.js';
import { type GroupHandle, PeerMethod } from '../group-handle.js';
import { historyOf, wireHistory } from './history-response.js';
import { RecentEvents } from './recent-events.js';
import { atLeader } from './replica-view.js';

export interface FollowServerOptions {
  readonly group: GroupHandle;
  readonly timers: Timers;
  /** Resolves to a revision, at least `revision`, at or below which this partition will apply no more writes. */
  readonly closedRevision: (revision: number) => Promise<number>;
}

export class FollowServer {
  readonly #options: FollowServerOptions;
  /** The polls that wait for an event, by feed ID. A feed's next poll ends its last one. */
  readonly #polls = new Waiters<number>();
  readonly #recent: RecentEvents;

  constructor(options: FollowServerOptions) {
    const { group } = options;
    this.#options = options;
    this.#recent = new RecentEvents(group.store.revision);
    group.store.onEvents((batch) => {
      if (batch.isPart) return;
      this.#recent.add(batch);
      this.#polls.wakeAll();
    });
    group.store.onMassDeletion(() => {
      this.#recent.clear(group.store.revision);
      this.#polls.wakeAll();
    });
    group.store.onReset(() => this.#recent.clear(group.store.revision));
    group.onLeadership(({ isLeader }) => {
      if (isLeader) return;
      this.#recent.release(group.store.revision);
      // End the waiting polls, so that their senders find the next leader.
      this.#polls.wakeAll();
    });
    group.setLeaderHandler(PeerMethod.follow, async (body) =>
      Followed.encode(await atLeader(group, () => this.#follow(Follow.decode(body)))),
    );
  }

  async #follow({ feed, from, want, begin, omitsLarge }: Follow): Promise<FollowedInit> {
    const { group, closedRevision, timers } = this.#options;
    this.#recent.keepFor(feed, begin ? group.store.revision : from);
    this.#polls.wake(feed);
    if (begin) return this.#responseWith(await closedRevision(0), []);
    let closed = group.store.revision;
    if (closed <= from && want > from) closed = await closedRevision(want);
    if (closed <= from) {
      await this.#polls.wait(timers, limits.remoteFollowMs, feed);
      closed = Math.max(from, group.store.revision);
    }
    const recent = this.#recent.between(from, closed);
    if (recent !== undefined) return this.#responseWith(closed, recent);
    return this.#response(await historyOf(group, from + 1, closed, limits.watchCatchUpEvents, true, omitsLarge));
  }

  #responseWith(covered: number, batches: readonly RevisionEvents[]): FollowedInit {
    return this.#response(wireHistory(batches, covered));
  }

  #response(history: HistoryInit): FollowedInit {
    const { compactRevision, routing } = this.#options.group.store;
    return { history, compactRevision: Math.max(0, compactRevision), rulesRank: rankOf(routing.table) };
  }
}
