// Which client watches lag, and for how long they have.

import type { SlowWatcher } from '../../../proto/gen/diagnostics.js';
import { rangeOf } from '../../mvcc/format/key-range.js';
import type { Clock } from '../../runtime/ports.js';
import type { WatchHub } from '../../watch/hub.js';
import type { Receiver, Watcher } from '../../watch/watcher.js';
import { shortened } from './range-readers.js';

const REPORTED_MAX = 20;

type Hub = Pick<WatchHub, 'laggingWatchers'>;

const behind = ({ feed, position }: Watcher): number => Math.max(0, feed.lastRevision + 1 - position);

export class SlowWatchers {
  readonly #hub: Hub;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The streams that had a lagging watch at every poll since the given time. */
  #sinceMs = new WeakMap<Receiver, number>();

  constructor(hub: Hub, clock: Pick<Clock, 'monotonicMs'>) {
    this.#hub = hub;
    this.#clock = clock;
  }

  /** The watch of each client stream that is furthest behind. All watches of a blocked stream lag for one reason. */
  #worstByStream(): Map<Receiver, Watcher> {
    const worst = new Map<Receiver, Watcher>();
    for (const watcher of this.#hub.laggingWatchers()) {
      if (watcher.receiver.client === undefined) continue;
      const other = worst.get(watcher.receiver);
      if (other === undefined || behind(watcher) > behind(other)) worst.set(watcher.receiver, watcher);
    }
    return worst;
  }

  poll(): void {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#sinceMs;
    this.#sinceMs = new WeakMap(
      Array.from(this.#worstByStream().keys(), (stream) => [stream, before.get(stream) ?? nowMs]),
    );
  }

  reports(): SlowWatcher[] {
    const nowMs = this.#clock.monotonicMs();
    const watchers = [...this.#worstByStream().values()].sort((a, b) => behind(b) - behind(a));
    return watchers.slice(0, REPORTED_MAX).map((watcher) => {
      const { receiver } = watcher;
      const { key, rangeEnd } = rangeOf(watcher);
      return {
        user: receiver.client?.user() ?? '',
        address: receiver.client?.peer ?? '',
        key: shortened(key),
        rangeEnd: shortened(rangeEnd),
        revisionsBehind: behind(watcher),
        isBlocked: !receiver.hasRoom,
        slowMs: Math.round(nowMs - (this.#sinceMs.get(receiver) ?? nowMs)),
      };
    });
  }
}
