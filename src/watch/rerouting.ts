// Keeps each watch on the feed of its keys when routing rules move them (H4 and H6 of docs/design/rules.md).
//
// A watch whose keys are in one partition follows that partition. As soon as this node learns of a change that would
// move any of the keys, the watch switches to the merged feed. That happens before its partition applies the change, so
// no write to another partition can be below its position. Once its position is past all events under the former rules,
// it switches to the partition that now holds its keys. In the same way, a watch of several partitions switches between
// the merged feeds with and without the partitions of placement rules.

import { limits } from '../limits.js';
import { rangeOf } from '../mvcc/format/key-range.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { Timer, Timers } from '../runtime/ports.js';
import type { Feed, Watcher } from './watcher.js';

/** What rerouting needs from the hub. */
export interface ReroutingHost {
  allWatchers(): Iterable<Watcher>;
  feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number, without?: readonly number[]): Feed;
}

export class WatchRerouting {
  readonly #host: ReroutingHost;
  readonly #timers: Pick<Timers, 'after'>;
  #routes: Routes | undefined;
  /** Watchers that are temporarily on a feed other than their final one. */
  #away = new Set<Watcher>();
  #timer: Timer | undefined;

  constructor(host: ReroutingHost, timers: Pick<Timers, 'after'>) {
    this.#host = host;
    this.#timers = timers;
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Call in the event-loop tick in which this node learns of a step of a routing change. */
  follow(routes: Routes): void {
    if (routes === this.#routes) return;
    this.#routes = routes;
    this.#reroute(this.#host.allWatchers());
  }

  /**
   * Tracks a new watch that starts at a past revision, when its keys were in other partitions, and so must switch feeds
   * later.
   */
  added(watcher: Watcher): void {
    if (this.#isAway(watcher)) this.#note(watcher);
  }

  #isAway(watcher: Watcher): boolean {
    const { key, rangeEnd } = rangeOf(watcher);
    return (
      watcher.state !== 'closed' && watcher.feed !== this.#host.feedFor(key, rangeEnd, 0, watcher.receiver.without)
    );
  }

  #note(watcher: Watcher): void {
    this.#away.add(watcher);
    this.#timer ??= this.#timers.after(limits.watchReplayCheckMs, () => {
      this.#timer = undefined;
      const away = this.#away;
      this.#away = new Set();
      this.#reroute(away);
    });
  }

  #reroute(watchers: Iterable<Watcher>): void {
    for (const watcher of watchers) {
      if (watcher.state === 'closed') continue;
      const { key, rangeEnd } = rangeOf(watcher);
      const feed = this.#host.feedFor(key, rangeEnd, watcher.position, watcher.receiver.without);
      if (feed !== watcher.feed) watcher.moveTo(feed);
      if (!this.#isAway(watcher)) continue;
      // An idle feed does not advance by itself.
      feed.source.demand(feed.present);
      this.#note(watcher);
    }
  }
}
