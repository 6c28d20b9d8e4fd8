// What a partition's leader tells nodes that hold no replica of it and whose clients watch it. Each asks again and again for
// what happened behind the revision that it has come to, and is answered as soon as there is something.

import { Follow, Followed, type FollowedInit, type HistoryInit } from '../../../proto/gen/remote.js';
import { limits } from '../../limits.js';
import { rankOf } from '../../mvcc/routing-record.js';
import type { RevisionEvents } from '../../mvcc/types.js';
import type { Timers } from '../../runtime/ports.js';
import { type GroupHandle, PeerMethod } from '../types.js';
import { historyOf, wireHistory } from './read-server.js';
import { atLeader } from './replica-view.js';

export interface FollowServerOptions {
  readonly group: GroupHandle;
  readonly timers: Timers;
  /** Resolves to a revision, at least `revision`, at or below which nothing is still to come here. */
  readonly closedRevision: (revision: number) => Promise<number>;
}

export class FollowServer {
  readonly #options: FollowServerOptions;
  /** By feed: ends its waiting. */
  readonly #waiting = new Map<number, () => void>();
  /** The newest revisions. Invariant: nothing between `#recentFrom` and the newest is missing. */
  #recent: RevisionEvents[] = [];
  #recentFrom: number;
  #recentEvents = 0;
  /** Nobody has asked since the last look. */
  #idle = true;

  constructor(options: FollowServerOptions) {
    const { group } = options;
    this.#options = options;
    this.#recentFrom = group.store.revision;
    group.store.onEvents((batch) => this.#applied(batch));
    group.store.onReset(() => this.#forget());
    group.onLeadership(({ isLeader }) => {
      // Who waits finds the next leader.
      if (!isLeader) this.#wakeAll();
    });
    group.setLeaderHandler(PeerMethod.follow, async (body) =>
      Followed.encode(await atLeader(group, () => this.#follow(Follow.decode(body)))),
    );
  }

  async #follow({ feed, from, want, begin }: Follow): Promise<FollowedInit> {
    const { group, closedRevision } = this.#options;
    this.#idle = false;
    this.#waiting.get(feed)?.();
    if (begin) return this.#answer(await closedRevision(0), []);
    let closed = group.store.revision;
    if (closed <= from && want > from) closed = await closedRevision(want);
    if (closed <= from) {
      await this.#change(feed);
      closed = Math.max(from, group.store.revision);
    }
    if (from >= this.#recentFrom) {
      return this.#answer(
        closed,
        this.#recent.filter(({ revision }) => revision > from && revision <= closed),
      );
    }
    return this.#told(await historyOf(group, from + 1, closed, limits.watchCatchUpEvents, true));
  }

  #answer(covered: number, batches: readonly RevisionEvents[]): FollowedInit {
    return this.#told(wireHistory(batches, covered));
  }

  #told(history: HistoryInit): FollowedInit {
    const { compactRevision, routing } = this.#options.group.store;
    return { history, compactRevision: Math.max(0, compactRevision), rulesRank: rankOf(routing.table) };
  }

  /** Resolves when something has happened, or for long nothing, or the same feed asks anew. */
  #change(feed: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.timers.after(limits.remoteFollowMs, () => end());
      const end = (): void => {
        timer.cancel();
        if (this.#waiting.get(feed) === end) this.#waiting.delete(feed);
        resolve();
      };
      this.#waiting.set(feed, end);
    });
  }

  #wakeAll(): void {
    for (const end of [...this.#waiting.values()]) end();
  }

  #applied(batch: RevisionEvents): void {
    if (this.#idle && this.#waiting.size === 0) {
      // Nobody follows.
      this.#forget();
      return;
    }
    this.#recent.push(batch);
    this.#recentEvents += batch.events.length;
    if (this.#recentEvents > limits.watchCatchUpEvents) {
      this.#forget();
      this.#idle = true;
    }
    this.#wakeAll();
  }

  #forget(): void {
    this.#recent = [];
    this.#recentEvents = 0;
    this.#recentFrom = this.#options.group.store.revision;
  }
}
